# One result for each trip of each vehicle. Results have window_start and
# window_end, the times of the trip's first and last report, and window_size,
# its duration.
pipelines:
  trips:
    source:
      topics: vehicle-reports
      format: json
      fields: [speed]
    group_by: vehicle
    window:
      session: 5m   # the pause that ends a trip
      max: 12h      # a vehicle that never pauses gets results all the same
      grace: 10s    # how far reports of one partition can be out of order
    operations: [mean, max]
    aggregates:
      km: last(odometer) - first(odometer)
    sink: vehicle-trips
