# These tests check the numbers behind the exceptions and the surprising defaults in docs/concepts/guarantees.md,
# both with and without the remedies that the manual gives.
pipelines:
  middle:
    source: {topics: dated, format: json}
    window: 1d
    operations: sum
  start:
    source: {topics: dated, format: json}
    window: 1d
    operations: sum
    sink: {topic: dated-start, time: start}
  single:
    source: {topics: single, format: json}
    window: 1m
    operations: [mean, stdev]
    aggregates: {deviation: stdev(x)}
  single-by-formula:
    source: {topics: single, format: json}
    window: 1m
    operations: [mean, stdev]
    min_sample_size: 1
    sink: single-by-formula
  quantiles:
    source: {topics: quantiles, format: json}
    window: 1m
    aggregates:
      r6: quantile(ms[*], 0.95)
      r7: quantile(ms[*], 0.95, "r7")
      lower: q1(pair[*])
  fields:
    source: {topics: fields, format: json}
    window: 1m
    operations: [mean, count]
  fields-listed:
    source: {topics: fields, format: json, fields: ["*", w, motor.rpm]}
    window: 1m
    operations: mean
    sink: fields-listed
  where:
    source: {topics: where, format: json, where: site != "test"}
    window: 1m
    operations: sum
  where-with-default:
    source: {topics: where, format: json, where: '(site ?? "") != "test"'}
    window: 1m
    operations: sum
    sink: where-with-default
  samples:
    source: {topics: samples, format: json}
    window: 1h
    aggregates:
      plain: mean(watts)
      weighted: time_weighted_mean(watts)
      added: sum(kwh)
      used: increase(kwh)
  drops:
    source: {topics: drops, format: json}
    window: 1m
    aggregates:
      corrected: increase(x)
      restarted: increase(x, "any_drop")
  doubles:
    source: {topics: doubles, format: json}
    window: 1m
    operations: sum
  late:
    source: {topics: late, format: json}
    window: 1d
    rollups: [1mo]
    operations: sum
  gaps:
    source: {topics: gaps, format: json}
    window: 1m
    operations: sum
  gaps-filled:
    source: {topics: gaps, format: json}
    window: {size: 1m, empty: true}
    operations: sum
    sink: gaps-filled
  days-berlin:
    source: {topics: days, format: json}
    window: {size: 1d, timezone: Europe/Berlin}
    operations: sum
    sink: days-berlin
  days-utc:
    source: {topics: days, format: json}
    window: 1d
    operations: sum
    sink: days-utc
  pauses-default:
    source: {topics: pauses, format: json}
    window: 10s
    operations: sum
    sink: pauses-default
  pauses-patient:
    source: {topics: pauses, format: json}
    window: 10s
    operations: sum
    idle: 5m
    sink: pauses-patient
  groups-limited:
    source: {topics: groups, format: json}
    window: 1m
    operations: sum
    group_by: id
    max_groups: 1
    sink: groups-limited

tests:
  time-is-the-middle-and-comes-from-the-kafka-timestamp:
    records:
      - {topic: dated, time: 1h, value: {time: 1700000000, x: 1}}
    results:
      - {$topic: dated-aggregated, time: 1767268800}
      - {$topic: dated-start, time: 1767225600}
  stdev-of-one-value:
    records:
      - {topic: single, value: {x: 21.5}}
    results:
      - {$topic: single-aggregated, mean_x: 21.5, stdev_x: null, deviation: null}
      - {$topic: single-by-formula, mean_x: 21.5, stdev_x: null}
  quantile-methods:
    records:
      - topic: quantiles
        value:
          ms: [100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 100, 5000]
          pair: [10, 20]
    results:
      - {r6: 4755, r7: 345, lower: 10}
  only-plain-numbers-are-selected:
    records:
      - {topic: fields, value: {w: 10, motor: {rpm: 900}}}
      - {topic: fields, value: {w: "30"}}
    results:
      - {$topic: fields-aggregated, count: 2, count_w: 2, mean_w: 20}
      - {$topic: fields-listed, mean_w: 20, mean_motor_rpm: 900}
  where-drops-missing-values:
    records:
      - {topic: where, value: {site: north, x: 1}}
      - {topic: where, value: {x: 1}}
    results:
      - {$topic: where-aggregated, count: 1}
      - {$topic: where-with-default, count: 2}
  samples-are-not-weighted:
    tolerance: 0.001
    records:
      - {topic: samples, time: 0s, value: {watts: 0, kwh: 100}}
      - {topic: samples, time: 10m, value: {watts: 2000, kwh: 101}}
      - {topic: samples, time: 13m, value: {watts: 0, kwh: 103}}
    results:
      - {plain: 667, weighted: 100, added: 304, used: 3}
  small-drops-are-corrections:
    records:
      - {topic: drops, time: 0s, value: {x: 5}}
      - {topic: drops, time: 1s, value: {x: 10}}
      - {topic: drops, time: 2s, value: {x: 7}}
    results:
      - {corrected: 2, restarted: 12}
  numbers-are-doubles:
    tolerance: 0
    records:
      - {topic: doubles, value: {x: 0.1}}
      - {topic: doubles, value: {x: 0.2}}
    results:
      - {sum_x: 0.30000000000000004}
  a-record-is-late-for-its-day-but-not-its-month:
    records:
      - {topic: late, time: 1h, value: {x: 10}}
      - {topic: late, time: 2h, arrives: 1d1h, value: {x: 5}}
    late: 1
    results:
      - {$topic: late-aggregated, sum_x: 10}
      - {$topic: late-aggregated-1mo, sum_x: 15}
  repeats-count-and-empty-windows-have-no-result:
    records:
      - {topic: gaps, time: 0s, value: {x: 1}}
      - {topic: gaps, time: 0s, value: {x: 1}}
      - {topic: gaps, time: 2m, value: {x: 1}}
    results:
      - {$topic: gaps-aggregated, count: 2}
      - {$topic: gaps-aggregated, count: 1}
      - {$topic: gaps-filled, count: 2}
      - {$topic: gaps-filled, count: 0}
      - {$topic: gaps-filled, count: 1}
  days-start-at-midnight-utc:
    records:
      - {topic: days, time: 12h, value: {x: 1}}
      - {topic: days, time: 23h30m, value: {x: 2}}
    results:
      - {$topic: days-berlin, sum_x: 1}
      - {$topic: days-berlin, sum_x: 2}
      - {$topic: days-utc, sum_x: 3}
  windows-wait-for-a-partition-that-pauses:
    records:
      - {topic: pauses, partition: 0, time: 1s, value: {x: 1}}
      - {topic: pauses, partition: 1, time: 2s, value: {x: 1}}
      - {topic: pauses, partition: 0, time: 30s, value: {x: 1}}
      - {topic: pauses, partition: 1, time: 3s, arrives: 2m, value: {x: 1}}
    results:
      - {$topic: pauses-default, count: 3}
      - {$topic: pauses-default, count: 1}
      - {$topic: pauses-patient, count: 3}
      - {$topic: pauses-patient, count: 1}
  windows-wait-only-two-minutes-for-a-silent-partition:
    records:
      - {topic: pauses, partition: 0, time: 1s, value: {x: 1}}
      - {topic: pauses, partition: 1, time: 2s, value: {x: 1}}
      - {topic: pauses, partition: 0, time: 30s, value: {x: 1}}
      - {topic: pauses, partition: 1, time: 3s, arrives: 3m, value: {x: 1}}
    late: 1
    results:
      - {$topic: pauses-default, count: 2}
      - {$topic: pauses-default, count: 1}
      - {$topic: pauses-patient, count: 3}
      - {$topic: pauses-patient, count: 1}
  further-groups-are-bad-records:
    records:
      - {topic: groups, value: {id: a, x: 1}}
      - {topic: groups, value: {id: b, x: 1}}
    bad: 1
    results:
      - {id: a}
