# The fields and choices that 1531f0f6 has added. lookups.json says how it is read.
kafka: {brokers: localhost:9092}
pipelines:
  priced:
    source:
      topics: usage
      format: json
      derive: {site: meter.site, plan: meter.plan}
      lookup:
        meter: {file: meters.csv, key: device}
        tariff: {file: tariffs.jsonl, key: {plan: meter.plan}, since: valid_from}
        deal: {file: discounts.json, key: [site, plan]}
    group_by: site
    window: 1d
    aggregates: {cost: "sum(kwh * tariff.price - (deal.discount ?? 0))"}
    sink: {format: json, time: middle}
  ranked:
    source: {topics: orders, format: json}
    group_by: shop
    window: 1h
    aggregates: {total: sum(x)}
    having: total < 100
    top: {n: 1, by: total}
    sink: {format: json, time: start}
  other-forms: {source: bids, group_by: auction, window: 1m, aggregates: {bids: count()}, top: {n: "3", by: -bids}}
  restarts: {source: jobs, window: 1m, aggregates: {done: 'increase(items, "any_drop")', speed: 'rate(items, "any_drop")', good: 'increase_if(items, ok, "any_drop")'}}
  start-times: {source: {topics: otel, format: {type: otlp, start_times: true}}, window: 1m, operations: increase}
  no-start-times: {source: {topics: otel-lifetimes, format: {type: otlp, start_times: false}}, window: 1m, operations: increase}
tests:
  # lookups.json has only a digest of each table. The business price rises on the second day.
  lookups:
    pipeline: priced
    records:
      - {topic: usage, time: 1h, value: {device: "007", kwh: 10}}
      - {topic: usage, time: 2h, value: {device: "008", kwh: 5}}
      - {topic: usage, time: 25h, value: {device: 120, kwh: 10}}
    results: [{site: bakery, cost: 24}, {site: office, cost: 26}]
  having and top:
    pipeline: ranked
    records:
      - {topic: orders, time: 1m, value: {shop: a, x: 10}}
      - {topic: orders, time: 2m, value: {shop: b, x: 20}}
      - {topic: orders, time: 3m, value: {shop: c, x: 500}}
    results: [{time: 1767225600, shop: b, total: 20}]
