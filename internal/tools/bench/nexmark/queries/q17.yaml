pipelines:
  q17:
    source: {topics: nexmark-events, format: json, within: bid, time: dateTime}
    group_by: auction
    max_groups: 100000000
    window: {size: 1d, grace: 4s}
    aggregates:
      total_bids: count()
      rank1_bids: count_if(price < 10000)
      rank2_bids: count_if(price >= 10000 and price < 1000000)
      rank3_bids: count_if(price >= 1000000)
      min_price: min(price)
      max_price: max(price)
      avg_price: mean(price)
      sum_price: sum(price)
    on_error: fail
    sink: {topic: nexmark-results, format: json}
