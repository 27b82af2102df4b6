# The fields, choices and functions that 9d30ba08 has added. arrays.json says how it is read.
kafka: {brokers: localhost:9092}
pipelines:
  arrays:
    source: {topics: waves, format: json, fields: ["*", "*[:]", "accel*[*]"], exclude_fields: ["wave[2]"], map: {wave: w}, booleans: true}
    window: 1h
    operations: mean
  everywhere:
    source: {topics: loggers, format: json, booleans: false, missing: [-9999, 9.9e37, "inf", -.inf]}
    window: 1h
    operations: mean
  one: {source: {topics: meters, missing: -1}, window: 1h, operations: mean}
  percentiles:
    source: {topics: requests, format: json}
    window: 1h
    operations: [p1, p50, p99, p999]
    aggregates: {slow: p95(took)}
  per-field:
    source: {topics: weather, format: json, missing: {"temp*": [-999], pressure: 65535}}
    window: 1h
    operations: mean
tests:
  each position, all elements and a boolean:
    pipeline: arrays
    records:
      - {topic: waves, time: 1m, value: {wave: [1, 10, 7], accel_x: [1, 2], open: true}}
      - {topic: waves, time: 2m, value: {wave: [3, 20, 7], accel_x: [3, 6], open: false}}
    results: [{mean_w_each: [2, 15, null], mean_accel_x_all: 3, mean_open: 0.5}]
  a number that is missing in every field:
    pipeline: everywhere
    records:
      - {topic: loggers, time: 1m, value: {v: 10}}
      - {topic: loggers, time: 2m, value: {v: -9999}}
      - {topic: loggers, time: 3m, value: {v: 20}}
    results: [{count: 3, mean_v: 15}]
  numbers that are missing in some fields:
    pipeline: per-field
    records:
      - {topic: weather, time: 1m, value: {temp_in: 10, pressure: 65535, level: -999}}
      - {topic: weather, time: 2m, value: {temp_in: -999, pressure: 700, level: 1}}
    results: [{mean_temp_in: 10, mean_pressure: 700, mean_level: -499}]
  percentiles:
    pipeline: percentiles
    records:
      - {topic: requests, time: 1m, value: {took: 0}}
      - {topic: requests, time: 2m, value: {took: 1000}}
    results: [{p1_took: 10, p50_took: 500, p99_took: 990, p999_took: 999, slow: 950}]
