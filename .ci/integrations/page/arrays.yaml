# The pipelines for the topics of arrays.py.
pipelines:
  mirror:
    source: {topics: "mirror.*", format: json, time: stamp, fields: ["*", "*[:]"]}
    window: {size: 1s, grace: 1s}
    operations: [min, mean, max]
    idle: 1s
    sink: {topic: "stats.{topic}", format: avro, partitions: 1}
  lines:
    source: {topics: mirror.surface, format: json, time: stamp, fields: ["height[:]"]}
    window: {size: 1s, grace: 1s}
    operations: [min, mean, max]
    idle: 1s
    sink: {topic: lines, format: influx, partitions: 1}
