# This pipeline keeps a running total for today, and corrects earlier days if a till was offline.
pipelines:
  today:
    source: {topics: receipts, format: json}
    group_by: shop
    window: 1d
    aggregates:
      revenue: sum(amount)
    sink: revenue                       # Each day is written here once.
    updates: {every: 1m, revise: 2d}    # Every version goes to revenue-updates.
