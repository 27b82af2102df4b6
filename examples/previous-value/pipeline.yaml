pipelines:
  levels:
    source: {topics: tanks, format: json}
    group_by: tank
    window: {size: 1h, empty: true}
    max_gap: 1d
    aggregates:
      level: last(level) ?? time_weighted_mean(level)
    sink: levels-1h
