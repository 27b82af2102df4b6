# The fields and functions that 40d32352 has added. expect.json says how it is read.
kafka: {brokers: localhost:9092}
pipelines:
  one:
    source: {topics: events, format: json, expect: tokens >= 0, dismiss: events/2/12150}
    group_by: customer
    window: 1h
    aggregates: {total: sum(tokens)}
  several:
    source: {topics: orders, format: json, expect: [qty > 0, qty < 100], dismiss: [orders/0/7, orders/1/0]}
    window: 1h
    aggregates: {bill: "round(sum(qty * 0.015), 2)"}
  none: {source: {topics: clicks, expect: [], dismiss: []}, window: 1h, aggregates: {clicks: count()}}
  lines:
    source:
      topics: log
      format: json
      derive:
        request: word(line, 1)
        cell: csv(row, -1)
        other_cell: csv(row, 0, ";")
        took: duration(logfmt(line, "took"))
        price: number(json(body, "items[0].price"))
        sent: epoch(word(line, 0), "%d.%m.%Y %H:%M:%S")
    window: 1h
    aggregates: {a: first(request), b: first(cell), c: first(other_cell), d: max(took), e: max(price), f: max(sent)}
tests:
  one condition:
    pipeline: one
    records:
      - {topic: events, time: 1m, value: {customer: a, tokens: 5}}
      - {topic: events, time: 2m, value: {customer: b, tokens: -1}}
    results: [{customer: a, total: 5, $warnings: []}, {customer: b, total: -1, $warnings: [unexpected-values]}]
  several conditions and a half cent:
    pipeline: several
    records:
      - {topic: orders, time: 1m, value: {qty: 11}}
      - {topic: orders, time: 61m, value: {qty: 100}}
    results: [{bill: 0.17, $warnings: []}, {bill: 1.5, $warnings: [unexpected-values]}]
  parts of text:
    pipeline: lines
    records:
      - {topic: log, time: 1m, value: {line: '[02.01.1970 00:00:01] "GET /" took=250ms', row: 'x;y,"z,1"', body: '{"items": [{"price": 2.5}]}'}}
    results: [{a: GET /, b: "z,1", c: x, d: 0.25, e: 2.5, f: 86401}]
