# Without empty, a sensor that dies only stops having results, which is hard to alert on.
pipelines:
  sensors:
    source: {topics: temperatures, format: json}
    group_by: sensor
    window: {size: 1m, empty: true}
    max_gap: 3m                 # how long a silent sensor has results; the default is a day
    aggregates:
      celsius: mean(celsius)
      silent: count() == 0
    sink: sensors-1m
