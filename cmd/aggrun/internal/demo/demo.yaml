pipelines:
  observatory:
    source: {topics: "telemetry.*", time: time,
             fields: ["*", "*[:]"], booleans: true}
    window: 1s
    operations: [mean, min, max]
