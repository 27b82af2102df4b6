# Several sensors share this topic and are identified by salIndex. Each sensor gets one
# result per window, and records without an index form a null group.
pipelines:
  sensors:
    description: one-second statistics of every environmental sensor
    source: {topics: [ess], fields: [temperature]}
    group_by: [salIndex]
    window: 1s
    operations: [mean, min, max]
    aggregates:
      n: count(temperature)
      freezing: count_if(temperature < 0)
      names: count_distinct(sensorName)
