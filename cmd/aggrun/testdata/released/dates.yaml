# The values that eb6776d8 has begun to accept. dates.json says how it is read.
kafka: {brokers: localhost:9092}
pipelines:
  date: {source: a, start: 2026-01-31, window: 1h, operations: mean}
  local-date: {source: b, start: 2026-01-31, window: {size: 1d, timezone: Europe/Berlin}, operations: mean}
  local-minute: {source: c, start: 2026-01-31T06:30, window: {size: 1d, timezone: Europe/Berlin}, operations: mean}
  local-second: {source: d, start: 2026-07-31 06:30:15.5, window: {size: 1d, timezone: Europe/Berlin}, operations: mean}
  limits:
    source: {topics: readings, format: json, lookup: {limit: {file: limits.json, key: sensor}}}
    group_by: sensor
    window: 1h
    aggregates: {inside: count_if(v > limit.low && v < limit.high), offsets: count(limit.offset)}
tests:
  a table with NaN and Infinity:
    pipeline: limits
    records:
      - {topic: readings, time: 1m, value: {sensor: a, v: 500}}
      - {topic: readings, time: 2m, value: {sensor: b, v: 500}}
    results: [{sensor: a, inside: 1, offsets: 0}, {sensor: b, inside: 0, offsets: 1}]
