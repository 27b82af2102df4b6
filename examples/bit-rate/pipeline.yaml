# Counters that only grow, until a device restarts. Each port has its own.
pipelines:
  traffic:
    source: {topics: switches, format: json}
    group_by: host              # a result for each switch
    series: port                # which adds up the counters of its ports
    window: 1m
    aggregates:
      bytes: increase(rx_bytes)
      bits_per_second: rate(rx_bytes) * 8
    sink: traffic-1m
