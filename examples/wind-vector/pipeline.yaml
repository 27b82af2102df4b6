# You cannot average directions as numbers, because 350 and 10 degrees would give 180.
# Instead, this pipeline averages vectors and converts the mean to a speed and a direction.
pipelines:
  wind:
    description: mean wind of ten seconds
    source:
      topics: [wind]
      where: speed >= 0                       # A faulty sensor reports -99.
      derive:
        east: speed * sin(rad(direction))     # This is missing if the direction is missing.
        north: speed * cos(rad(direction))
    window: 10s
    aggregates:
      speed: hypot(mean(east), mean(north))
      direction: (deg(atan2(mean(east), mean(north))) + 360) % 360
      steadiness: hypot(mean(east), mean(north)) / mean(hypot(east, north))
      gust: max(speed)
