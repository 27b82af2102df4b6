pipelines:
  storage:
    source: {topics: buckets, format: json}
    group_by: customer
    series: bucket
    window: {size: 1mo, empty: true}
    max_gap: 3650d
    aggregates:
      gb_months: integral(gb) / window_size()
    sink: storage-1mo
