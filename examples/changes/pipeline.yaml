pipelines:
  hours:
    source: {topics: sales, format: json}
    group_by: shop
    window: 1h
    aggregates: {revenue: sum(amount)}
    sink: sales-1h
  since-previous:
    source: {topics: sales-1h, format: json}
    group_by: shop
    window: 1h
    aggregates:
      revenue: last(revenue)
      change: delta(revenue)
    sink: sales-change
  since-last-week:
    source:
      topics: sales-1h
      format: json
      derive: {hour_of_week: weekday($time) * 24 + hour($time)}
    group_by: shop
    series: hour_of_week
    window: 1h
    aggregates:
      revenue: last(revenue)
      change: delta(revenue)
    sink: sales-weekly-change
