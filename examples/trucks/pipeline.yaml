# An alert and a ranking, both from the mean speed of each truck in ten minutes.
pipelines:
  standing:
    source: {topics: positions, format: json}
    group_by: truck
    window: 10m
    aggregates:
      speed: mean(velocity)
    having: speed < 1          # write only these results
    sink: standing-trucks
  fastest:
    source: {topics: positions, format: json}
    group_by: truck
    window: 10m
    aggregates:
      speed: mean(velocity)
    having: speed >= 1
    top: {n: 2, by: speed}     # of the trucks that move, the two fastest
    sink: fastest-trucks
