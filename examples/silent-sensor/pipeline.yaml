# Without empty windows, a dead sensor would just stop producing results, which is hard to alert on.
pipelines:
  sensors:
    source: {topics: temperatures, format: json}
    group_by: sensor
    # An alert should not wait the default two minutes for delayed records.
    window: {size: 1m, empty: true, grace: 5s}
    idle: 10s
    max_gap: 3m                 # Keep reporting a silent sensor for this long. The default is a day.
    aggregates:
      celsius: mean(celsius)
      silent: count() == 0
    sink: sensors-1m
