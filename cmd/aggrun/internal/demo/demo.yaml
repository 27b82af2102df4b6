pipelines:
  observatory:
    source: {topics: "telemetry.*", time: time,
             fields: ["*", "*[:]"], booleans: true}
    window: {size: 1s, grace: 1s}  # Short waits give results at once.
    idle: 10s                      # Omit both to count delayed records.
    operations: [mean, min, max]
