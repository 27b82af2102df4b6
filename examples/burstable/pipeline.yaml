pipelines:
  rates:
    source: {topics: flows, format: json}
    group_by: customer
    window: {size: 5m, empty: true}
    max_gap: 31d
    aggregates:
      mbps: (sum(bytes) ?? 0) * 8 / 1e6 / window_size()
    sink: rates-5m
  bills:
    source: {topics: rates-5m, format: json}
    group_by: customer
    window: 1mo
    aggregates:
      p95_mbps: quantile(mbps, 0.95, "r7")
    sink: burstable-1mo
