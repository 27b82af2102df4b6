# Each record is one sale. Days and months follow the shops' time zone.
pipelines:
  totals:
    source: {topics: sales, format: json}
    group_by: shop
    window: {size: 1d, timezone: Europe/Berlin}
    rollups: [1mo]
    aggregates:
      revenue: sum(amount)
      largest: max(amount)
    sink: "sales-{size}"   # This creates sales-1d and sales-1mo.
