pipelines:
  wind:
    description: the wind of each minute, for each mast
    source:
      topics: weather-wind
      format: json
      time: {field: ts, unit: ms}
      fields: speed
    group_by: mast
    window: 1m
    operations: [mean, max]
    aggregates:
      gust: max(speed) - mean(speed)
    sink: weather-wind-1m

  wind-hours:
    description: the strongest wind of each hour, from the minutes
    source:
      topics: weather-wind-1m
      format: json
    group_by: mast
    window: 1h
    aggregates:
      peak: max(max_speed)
    sink: weather-wind-1h
