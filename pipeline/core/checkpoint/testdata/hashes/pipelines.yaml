# Between them, these pipelines set every field that is in a stored hash.
pipelines:
  least: {source: a, window: 10s, operations: [mean]}
  hopping:
    source: {topics: [b, a, "c*"], exclude: [cy, cx], fields: [v, w], exclude_fields: [x], map: {w: u, site: place}, key: int64}
    start: -1h
    window: {size: 1h, advance: 10m, offset: 1m, grace: 5s}
    group_by: [place, $key]
    operations: [max, min]
    min_sample_size: 3
    small_sample: "null"
    idle: 1m
    max_future: 1h
    max_groups: 7
    max_samples: 9
    late: dead_letter
    on_error: skip
    dead_letter_topic: bad
    sink: {topic: out, format: avro, name: R, namespace: n, nulls: nan}
  derived:
    source: {topics: a, format: json, within: in, where: v > 0, derive: {at: t * 2, d: v + 1}, time: {field: at, unit: ms}}
    start: "2026-01-01T00:00:00Z"
    window: 1m
    aggregates: {top: max(d), middle: median(v)}
  calendar:
    id: older
    source: a
    start: latest
    window: {size: 1d, timezone: Europe/Berlin, empty: true}
    rollups: [1w, 1mo]
    group_by: [site]
    series: [meter]
    max_gap: 2h
    aggregates: {used: increase(v)}
    sink: {topic: "out-{size}", format: influx}
  captures:
    source: {regex: "(.*)-raw", format: influx}
    window: 1m
    operations: [mean]
    sink: {topic: "{1}-minutes"}
  several:
    sources: [{topics: a, where: v > 1}, {topics: b, registry: sink, time: {field: t}}]
    window: 1m
    operations: [count]
  partitions: {source: a, window: 1m, group_by: [$key], shard: partition, partitioner: crc32, operations: [mean]}
  sessions: {source: a, window: {session: 1m, max: 1h}, group_by: [user], aggregates: {n: sum(v)}}
  files:
    source: {topics: a, format: {type: protobuf, schema: m.proto, message: B}}
    window:
      from: {topic: s, format: {type: protobuf, schema: m.proto, message: A}}
      start: {field: from}
      end: {field: to}
    operations: [mean]
  spans:
    source: a
    window:
      from: {topic: s, where: ok, derive: {until: to + 1}, map: {id: run}, within: in}
      start: {field: from, unit: ms}
      end: {field: until}
      keep: [run]
      scale: tai
      wait: 2h
      overlap: true
    operations: [mean]
