# The fields and choices that 6f69b2dc has added, and further forms of earlier fields. updates.json says how it is read.
kafka: {brokers: localhost:9092}
registries:
  source: {url: "https://registry.example.org", username: reader, password: {env: PASSWORD}}
pipelines:
  revised:
    source: {topics: receipts, format: json, unique: {by: [till, $time], within: 3d}, time: {field: at, timezone: Europe/Berlin}}
    window: {size: 1d, timezone: Europe/Berlin}
    rollups: 1mo
    aggregates: {evening: "count_if(hour($time) >= 18)"}
    updates: {every: 1m, revise: 2d, topic: "{sink}-latest"}
  only-revised: {source: {topics: orders, unique: {by: $header.message-id}}, window: 1h, operations: sum, updates: {revise: 1d}}
  only-partial: {source: {topics: clicks, unique: $key}, window: 1h, operations: sum, updates: 1m}
  jobs:
    source: {topics: jobs, unique: [job, seq]}
    window: 1m
    baseline: zero
    aggregates: {done: "increase(items, 100)", at_night: "increase_if(items, hour($time) < 6, 100)", speed: "rate(items, 100)"}
  trips: {source: trips, window: {session: 30s}, series: meter, operations: [increase, integral]}
  downsampled:
    source: {topics: telegraf, format: {type: influx}}
    without: tags.pod
    window: 1m
    rollups: 1h
    operations: mean
    sink: {format: influx, name: "{measurement}_{size}", fields: "{field}"}
  histograms:
    source: {topics: otel, format: {type: otlp, histograms: true}}
    without: [resource.*, attributes.pod]
    window: 1m
    baseline: first
    operations: [increase, rate]
    sink: {format: influx, name: "{name}", fields: "{field}_{operation}"}
  no-histograms: {source: {topics: otel-gauges, format: {type: otlp, histograms: false}}, window: 1m, operations: mean}
  local-spans:
    source: ovens
    group_by: oven
    window: {from: {topic: batches, format: json}, start: {field: begin, timezone: Europe/Berlin}, end: {field: end, timezone: Europe/Berlin}, keep: oven}
    operations: mean
  line-spans: {source: presses, window: {from: {topic: strokes, format: influx}, start: {field: begin, unit: s}, end: {field: end, unit: s}}, operations: mean}
  metric-spans: {source: pumps, window: {from: {topic: cycles, format: otlp}, start: {field: begin, unit: s}, end: {field: end, unit: s}}, operations: mean}
  other-forms:
    sources: [left, right]
    window: 1m
    operations: mean
    min_sample_size: "3"
    small_sample: first_value
    max_replay: "1000"
    max_samples: "1000"
    sink: {topic: both, replication: "-1", config: {preallocate: false}}
  tested:
    source: {topics: tested, format: json, unique: seq}
    window: {size: 1d, grace: 0s}
    aggregates: {total: sum(x)}
    updates: {every: 1m, revise: 2d}
    sink: {format: json}
tests:
  updates and duplicates:
    description: null
    pipeline: tested
    records:
      - {topic: tested, time: 0, arrives: 0, headers: {attempt: 1, resent: false, urgent: true, site: null}, value: {seq: 1, x: 10}}
      - {topic: tested, time: 0, arrives: 10h, value: {seq: 1, x: 10}}
      - {topic: tested, time: 23h, arrives: 1d8h, value: {seq: 2, x: 5}}
    results: [{total: 10}]
    updates: [{window_status: partial, total: 10}, {window_status: final, total: 10}, {window_status: revised, total: 15}]
    late: 1
    duplicate: 1
  # updates.json cannot show time zones. The day begins at 23:00 UTC, and one receipt is from its evening.
  local time:
    pipeline: revised
    records:
      - {topic: receipts, time: 20h, value: {till: 1, at: "2026-01-01 17:30:00"}}
      - {topic: receipts, time: 20h, value: {till: 1, at: "2026-01-01 18:30:00"}}
    results: [{time: 1767265200, evening: 1}, {evening: 1}]
