pipelines:
  wind:
    source: {topics: mast, format: json}
    window: 1m
    operations: [mean, max]
