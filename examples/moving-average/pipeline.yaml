pipelines:
  days:
    source: {topics: sales, format: json}
    group_by: shop
    window: 1d
    aggregates: {revenue: sum(amount)}
    sink: sales-1d
  three-days:
    source: {topics: sales-1d, format: json}
    group_by: shop
    window: {size: 3d, advance: 1d}
    aggregates: {days: count(revenue), average: mean(revenue)}
    sink: {topic: sales-average, time: end}
