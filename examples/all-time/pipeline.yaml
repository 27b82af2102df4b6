pipelines:
  all-time:
    source: {topics: sales, format: json}
    group_by: shop
    window: 36500d
    aggregates: {revenue: sum(amount)}
    sink: revenue-total
    updates: {every: 1m}
