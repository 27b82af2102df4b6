# This pipeline writes one result per vehicle and trip. In each result, window_start and
# window_end are the times of the first and last report, and window_size is the
# duration of the trip.
pipelines:
  trips:
    source:
      topics: vehicle-reports
      format: json
      fields: [speed]
    group_by: vehicle
    window:
      session: 5m   # A pause of this length ends a trip.
      max: 12h      # Write a result even if a vehicle never stops.
    operations: [mean, max]
    aggregates:
      km: last(odometer) - first(odometer)
    sink: vehicle-trips
