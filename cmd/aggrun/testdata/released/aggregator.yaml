# A configuration of kafka-aggregator, for aggrun import.
aggregated_topics:
  - name: Dome.10s
    window_aggregation:
      window_size_seconds: 10
      window_expiration_seconds: 5
      min_sample_size: 3
      operations: [mean, stdev, mean]
    filter:
      source_topics:
        - {name: dome, fields: [temp, "on"], map: {temp: inside}}
