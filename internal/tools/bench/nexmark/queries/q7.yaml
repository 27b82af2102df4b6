pipelines:
  q7:
    source: {topics: nexmark-events, format: json, within: bid, time: dateTime}
    window: {size: 10s, grace: 4s}
    aggregates:
      price: max(price)
    on_error: fail
    sink: {topic: nexmark-results, format: json}
