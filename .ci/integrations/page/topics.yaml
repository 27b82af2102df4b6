# The pipeline for the 100 different topics of topics.py.
pipelines:
  observatory:
    source:
      topics: "observatory.summit.*"
      time: {field: stamp, unit: s}
      fields: ["*", "*[0:4]", enabled]
    window: {size: 1s, grace: 1s}
    operations: [min, mean, max]
    idle: 1s
    sink: {topic: "stats.{topic}", partitions: 1}
