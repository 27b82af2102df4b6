pipelines:
  q15:
    source: {topics: nexmark-events, format: json, within: bid, time: dateTime}
    window: {size: 1d, grace: 4s}
    aggregates:
      total_bids: count()
      rank1_bids: count_if(price < 10000)
      rank2_bids: count_if(price >= 10000 and price < 1000000)
      rank3_bids: count_if(price >= 1000000)
      total_bidders: count_distinct(bidder)
      rank1_bidders: "count_distinct(price < 10000 ? bidder : nil)"
      rank2_bidders: "count_distinct(price >= 10000 and price < 1000000 ? bidder : nil)"
      rank3_bidders: "count_distinct(price >= 1000000 ? bidder : nil)"
      total_auctions: count_distinct(auction)
      rank1_auctions: "count_distinct(price < 10000 ? auction : nil)"
      rank2_auctions: "count_distinct(price >= 10000 and price < 1000000 ? auction : nil)"
      rank3_auctions: "count_distinct(price >= 1000000 ? auction : nil)"
    on_error: fail
    sink: {topic: nexmark-results, format: json}
