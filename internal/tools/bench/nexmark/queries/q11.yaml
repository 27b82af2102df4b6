pipelines:
  q11:
    source: {topics: nexmark-events, format: json, within: bid, time: dateTime}
    group_by: bidder
    max_groups: 100000000
    window: {session: 10s, grace: 4s}
    aggregates:
      bid_count: count()
    on_error: fail
    sink: {topic: nexmark-results, format: json}
