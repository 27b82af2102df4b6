pipelines:
  q5:
    source: {topics: nexmark-events, format: json, within: bid, time: dateTime}
    group_by: auction
    max_groups: 100000000
    window: {size: 10s, advance: 2s, grace: 4s}
    aggregates:
      num: count()
    on_error: fail
    sink: {topic: nexmark-results, format: json}
