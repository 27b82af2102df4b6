# These pipelines build an alert and a ranking from each truck's mean speed over ten minutes.
pipelines:
  standing:
    source: {topics: positions, format: json}
    group_by: truck
    # An alert should not wait the default two minutes for delayed records.
    window: {size: 10m, grace: 5s}
    idle: 10s
    aggregates:
      speed: mean(velocity)
    having: speed < 1          # Only write results for stationary trucks.
    sink: standing-trucks
  fastest:
    source: {topics: positions, format: json}
    group_by: truck
    window: 10m
    aggregates:
      speed: mean(velocity)
    having: speed >= 1
    top: {n: 2, by: speed}     # Keep the two fastest of the moving trucks.
    sink: fastest-trucks
