# One-second statistics of every field of every example topic.
pipelines:
  example:
    source: "example-*"
    window: 1s
    operations: [mean, stdev, min, max, median, q1, q3]
