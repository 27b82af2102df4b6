# Values that are sent only when they change. Each holds until the next one.
pipelines:
  energy:
    source: {topics: plugs, format: json}
    group_by: plug
    window: {size: 1h, empty: true}   # an hour without a change has used energy, too
    max_gap: 7d                       # after that, a plug counts as gone
    aggregates:
      kwh: integral(watts) / 3600 / 1000
      mean_watts: time_weighted_mean(watts)
      minutes_on: integral(watts > 0) / 60
    sink: energy-1h
