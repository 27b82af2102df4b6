# The meters number their readings, and resend any that are not acknowledged.
pipelines:
  water:
    source:
      topics: readings
      format: json
      time: at
      unique: [meter, seq]
    group_by: meter
    window: 1h
    aggregates:
      litres: sum(litres)
    sink: water-1h
