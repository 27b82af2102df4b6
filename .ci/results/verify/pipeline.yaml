# The history that this reads is older than a broker's default retention, which would delete the results within minutes.
pipelines:
  verify:
    source: "example-*"
    window: 1s
    operations: [min, q1, mean, median, stdev, q3, max]
    sink: {config: {retention.ms: "-1"}}
