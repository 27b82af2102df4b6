# Every field that a spec could have in the release, and every choice, in long and short forms. spec.json says how
# it is read.
kafka:
  brokers: ["localhost:9092", "[::1]:9093"]
  tls: {ca: ca.pem, cert: cert.pem, key: key.pem, password: {env: KEY_PASSWORD}, server_name: kafka.example.org}
  sasl: {mechanism: SCRAM-SHA-512, username: reader, password: {file: password}}
registries:
  source: {url: "https://registry.example.org/path", username: {env: NAME}, password: {env: PASSWORD}}
  sink: http://localhost:28081
  other: {url: "https://other.example.org", token: {file: token}, tls: {ca: ca.pem, server_name: other}}
  cloud: {url: "https://cloud.example.org", token: {env: TOKEN}, logical_cluster: lsrc-abc123, identity_pool: pool-Ab1}
pipelines:
  smallest: {source: topic, window: 1s, operations: [mean]}
  several-topics: {source: [one, two-*, "three-[a-z]?"], window: 1.5h, operations: [count, min, q1, mean, median, stdev, q3, max]}
  everything:
    description: a text
    source:
      topics: ["dome-*"]
      exclude: [dome-test, "*-old"]
      where: value0 > 1 and site != "test"
      fields: ["value*", "wave[3]", a.b]
      exclude_fields: [value9]
      map: {value0: first, a.b: ab}
      derive: {norm: "hypot(value1, value2)"}
      time: {field: at, unit: ms}
      registry: other
    start: 2026-01-31T12:00:00Z
    group_by: [first, norm, $key, $topic, $partition]
    window: {size: 1d, advance: 12h, grace: 10s, offset: 500ms, timezone: UTC}
    operations: [mean]
    aggregates: {spread: max(first) - min(first)}
    min_sample_size: 3
    small_sample: first_value
    idle: 30s
    max_future: 1m
    max_replay: 1000000
    max_groups: 100
    max_samples: 1000000
    late: drop
    on_error: dead_letter
    shard: sink
    sink:
      topic: "all-{topic}"
      partitions: 8
      replication: 3
      config: {retention.ms: 86400000, cleanup.policy: delete, message.downconversion.enable: true}
      create: true
      namespace: org.example.telemetry
      nulls: union
      include: []
  other-choices:
    source: {regex: "(.*)-([0-9]+)", time: at}
    start: latest
    group_by: [$key, $topic]
    window: 10s
    aggregates: {n: count()}
    small_sample: "null"
    idle: off
    max_future: 0s
    late: dead_letter
    on_error: skip
    shard: partition
    partitioner: murmur2
    sink: {topic: "{1}-{2}-out", replication: -1, create: false, nulls: nan}
  more-choices:
    sources: [{topics: [a], time: {field: at, unit: s}}, {topics: [b], time: {field: at, unit: us}}, {topics: [c], time: {field: at, unit: ns}}]
    start: -1h
    group_by: $key
    window: 100us
    operations: [max]
    on_error: fail
    sink: name
  last-choices: {source: {topics: [x]}, start: earliest, window: 7d, operations: [max], group_by: [$partition], shard: partition, partitioner: crc32}
  with-json:
    source: {topics: j, exclude: j-old, format: json, within: payload.after, fields: "wave[0:4]", exclude_fields: "wave[3]", time: $record.ts_ms}
    start: 2026-01-31 12:00:00+0100
    group_by: $key.id
    window: 1m
    operations: mean
    max_groups: "100"
    dead_letter_topic: letters
    sink: {topic: j-out, format: json, partitions: "2", replication: "1", config: {retention.ms: 7d}}
  with-names:
    description: null
    source: {topics: [k], format: avro}
    window: 1m
    operations: [sum, rms, stddev_samp, stddev_pop, var_samp, var_pop, range, count_distinct, mode, first, last, first_time, last_time]
    sink: {format: avro, name: wind_speed}
