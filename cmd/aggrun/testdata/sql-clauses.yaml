# Pipelines for the clauses in "Coming from SQL" in docs/recipes.md that the page names but does not show.
# TestSQLClauses runs them. Order 2 appears twice, because its producer retried.
pipelines:
  moving-average:
    source: {topics: orders, format: json, time: ts}
    group_by: shop
    window: {size: 2m, advance: 1m, grace: 5s}
    aggregates:
      average: mean(amount)
    sink: {topic: moving-average, time: start}
  bursts:
    source: {topics: orders, format: json, time: ts}
    group_by: shop
    window: {session: 30s, grace: 5s}
    aggregates:
      revenue: sum(amount)
    sink: {topic: bursts, time: start}
  best-shop:
    source: {topics: orders, format: json, time: ts}
    group_by: shop
    window: {size: 1m, grace: 5s}
    aggregates:
      revenue: sum(amount)
    having: revenue > 25
    top: {n: 1, by: revenue, ties: break}
    sink: {topic: best-shop, time: start}
  deduplicated:
    source: {topics: orders, format: json, time: ts, unique: id}
    group_by: shop
    window: {size: 1m, grace: 5s}
    aggregates:
      revenue: sum(amount)
    sink: {topic: deduplicated, time: start}

tests:
  HOP:
    pipeline: moving-average
    records: &orders
      - {topic: orders, value: {"ts":"2026-01-01 12:00:05","id":1,"shop":"north","amount":10}}
      - {topic: orders, value: {"ts":"2026-01-01 12:00:20","id":2,"shop":"north","amount":40}}
      - {topic: orders, value: {"ts":"2026-01-01 12:00:20","id":2,"shop":"north","amount":40}}
      - {topic: orders, value: {"ts":"2026-01-01 12:00:40","id":3,"shop":"south","amount":5}}
      - {topic: orders, value: {"ts":"2026-01-01 12:01:10","id":4,"shop":"north","amount":20}}
    results:
      - {"time":1767268740,"window_size":120,"count":3,"shop":"north","average":30}
      - {"time":1767268740,"window_size":120,"count":1,"shop":"south","average":5}
      - {"time":1767268800,"window_size":120,"count":4,"shop":"north","average":27.5}
      - {"time":1767268800,"window_size":120,"count":1,"shop":"south","average":5}
      - {"time":1767268860,"window_size":120,"count":1,"shop":"north","average":20}
  SESSION:
    pipeline: bursts
    records: *orders
    results:
      - {"time":1767268805,"window_size":15,"count":3,"shop":"north","window_start":1767268805,"window_end":1767268820,"revenue":90}
      - {"time":1767268840,"window_size":0,"count":1,"shop":"south","window_start":1767268840,"window_end":1767268840,"revenue":5}
      - {"time":1767268870,"window_size":0,"count":1,"shop":"north","window_start":1767268870,"window_end":1767268870,"revenue":20}
  HAVING and Top-N:
    pipeline: best-shop
    records: *orders
    results:
      - {"time":1767268800,"window_size":60,"count":3,"shop":"north","revenue":90}
  deduplication:
    pipeline: deduplicated
    records: *orders
    duplicate: 1
    results:
      - {"time":1767268800,"window_size":60,"count":2,"shop":"north","revenue":50}
      - {"time":1767268800,"window_size":60,"count":1,"shop":"south","revenue":5}
      - {"time":1767268860,"window_size":60,"count":1,"shop":"north","revenue":20}
