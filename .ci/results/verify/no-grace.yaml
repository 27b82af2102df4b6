# This is pipeline.yaml without a grace period, so that each window closes as soon as the source has passed its end.
pipelines:
  no-grace:
    source: "recent-*"
    window: {size: 1s, grace: 0s}
    operations: [min, q1, mean, median, stdev, q3, max]
    sink: {config: {retention.ms: "-1"}}
