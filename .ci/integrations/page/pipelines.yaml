# What .ci/integrations/page/run shows: a pipeline whose windows wait for a silent partition, one that keeps up, and one whose
# topic does not exist.
pipelines:
  all:
    description: all examples together
    source: "example-*"
    window: {size: 2s, grace: 1s}
    operations: [mean, min, max]
    sink: together
    idle: 10m
  each:
    source: "example-*"
    window: {size: 1s, grace: 1s}
    operations: [min, q1, mean, median, stdev, q3, max]
    idle: 2s
  groups:
    source: {topics: ["example-*"], derive: {side: 'value0 > 0 ? "up" : "down"'}}
    group_by: [$topic, side]
    window: {size: 1s, grace: 1s}
    aggregates: {spread: max(value1) - min(value1)}
    sink: sides
    idle: 2s
  nothing:
    source: "missing-*"
    window: 1m
    operations: [mean]
