# The fields and choices that 6e330b6d has added. kinds.json says how it is read.
kafka:
  brokers: localhost:9092
  group: aggrun-prod
  client_id: aggrun-east
  rack: east-1
  tls: {}
  sasl:
    mechanism: OAUTHBEARER
    oauth: {token_url: "https://login.example.org/token", client_id: aggrun, client_secret: {env: SECRET}, scope: read write, audience: kafka, ca: ca.pem}
registries:
  source: {url: "https://registry.example.org", oauth: {token_url: "https://login.example.org/token", client_id: {env: ID}, client_secret: {file: secret}}}
  other: http://localhost:8081
pipelines:
  counters:
    id: former-name
    source: {topics: meters, format: json, key: int32, time: $header.sent}
    group_by: [tags.*, $header.site]
    series: [port, $topic]
    max_gap: 7d
    window: {size: 1d, timezone: Europe/Berlin, offset: 6h, empty: true}
    rollups: [1w, 1mo]
    operations: [approx_count_distinct, slope, increase, rate, delta, integral, time_weighted_mean]
    sink: {topic: "{topic}-{size}", format: influx, name: power}
  months:
    source: {topics: orders, format: {type: avro, schema: reading.avsc}, key: int64}
    group_by: []
    series: $key
    window: 1mo
    rollups: 3mo
    aggregates: {used: increase(x), all: "mean(wave[*])"}
  sessions:
    source: {topics: trips, format: {type: protobuf, schema: reading.proto, message: Reading}}
    window: {session: 30s, max: 6h, grace: 5s}
    operations: max
  spans:
    source: {topics: oven, format: {type: json}, within: readings}
    window:
      from: {topic: reports, where: status == "done", derive: {until: begin + seconds}, map: {id: batch}, format: avro, within: payload, registry: other}
      start: {field: begin, unit: s}
      end: until
      keep: [batch, product]
      scale: tai
      wait: 2h
      overlap: true
      empty: true
    operations: mean
  short-spans:
    source: {topics: dome, format: json}
    window: {from: exposures, start: {field: begin, unit: ms}, end: {field: end, unit: us}, keep: id, scale: utc, overlap: false, empty: false}
    operations: mean
  other-spans:
    source: mount
    window: {from: {topic: slews, format: {type: protobuf, schema: reading.proto}}, start: x, end: {field: end, unit: ns}}
    operations: mean
  lines: {source: {topics: telegraf, format: influx, time: {unit: ms}}, window: 1w, operations: mean}
  metrics: {source: {topics: otel, format: otlp}, window: 1m, operations: mean}
  tested: {source: {topics: tested, format: json}, window: {size: 1m, grace: 0s}, operations: max, sink: {format: json}}
tests:
  every field:
    description: a text
    pipeline: tested
    records:
      - {topic: tested, partition: 0, time: 0, key: a, headers: {site: north}, value: {x: 1}}
      - {topic: tested, time: 10s, raw: "{"}
      - {topic: tested, time: "2026-01-01T00:01:30Z", value: {x: 3.0001}}
      - {topic: tested, time: 20s, arrives: 2m, value: {x: 9}}
      - {topic: tested, timestamp: 1767225740000, value: null}
    results: [{max_x: 1}, {max_x: 3}]
    late: 1
    bad: 1
    tolerance: 0.001
  files: {pipeline: tested, records: records.jsonl, results: results.jsonl}
