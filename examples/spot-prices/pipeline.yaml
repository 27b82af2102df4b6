# The meters report a running total, and the price changes every hour.
pipelines:
  hourly:                      # The first stage finds how much each meter used in each hour.
    source: {topics: meters, format: json, time: at}
    group_by: meter
    window:
      size: 1h
      offset: 1m               # The reading at 09:00 belongs to the hour that has just ended.
    aggregates:
      kwh: increase(total)
    sink: {topic: usage-1h, format: json}
  bill:                        # The second stage looks up the price at the middle of each hour.
    source:
      topics: usage-1h
      format: json
      lookup:
        spot: {file: prices.csv, since: from}
    group_by: meter
    window: {size: 1d, timezone: Europe/Berlin, offset: 1m}
    aggregates:
      kwh: sum(kwh)
      cost: sum(kwh * spot.price)
    sink: {topic: bills-1d, format: json}
