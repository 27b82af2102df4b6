pipelines:
  observatory:
    source: {topics: "telemetry.*", time: time}
    window: 1s
    operations: [mean, min, max]
