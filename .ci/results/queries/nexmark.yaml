# Nexmark's queries 5, 7 and 8, with the windows of Flink's edition. oracle.py has their SQL.
#
# `idle: off` keeps the results independent of how fast the events are sent.
pipelines:
  nexmark-q5:
    description: the auctions with the most bids in the last 10 seconds
    source: &bids
      topics: nexmark-events
      format: json
      within: bid
      time: dateTime
    group_by: auction
    window: {size: 10s, advance: 2s, grace: 4s}
    aggregates: {num: count()}
    top: {n: 1, by: num}
    idle: "off"
    sink: {topic: nexmark-q5, config: &keep {retention.ms: "-1"}}

  # Two stages let several workers share the bids. Only the second stage can rank,
  # because the bids of an auction are in all partitions.
  nexmark-steps:
    description: the bids of each auction and partition in 2 seconds
    source: *bids
    shard: partition
    group_by: [auction, $partition]
    window: {size: 2s, grace: 4s}
    aggregates: {bids: count()}
    idle: "off"
    sink: {topic: nexmark-steps, config: *keep}
  nexmark-q5-of-steps:
    description: query 5 in two stages, of which the second hops
    source: {topics: nexmark-steps, format: json}
    group_by: auction
    window: {size: 10s, advance: 2s}
    aggregates: {num: sum(bids)}
    top: {n: 1, by: num}
    idle: "off"
    sink: {topic: nexmark-q5-of-steps, config: *keep}

  # A second stage goes by the middle of a window, even if results are dated by its start.
  # So the window from 0 s to 10 s is ranked in the one from 4 s to 6 s, which has the same middle.
  nexmark-hops:
    description: the bids of each auction and partition in the last 10 seconds
    source: *bids
    shard: partition
    group_by: [auction, $partition]
    window: {size: 10s, advance: 2s, grace: 4s}
    aggregates: {bids: count()}
    idle: "off"
    sink: {topic: nexmark-hops, time: start, config: *keep}
  nexmark-q5-of-hops:
    description: query 5 in two stages, of which the first hops
    source: {topics: nexmark-hops, format: json}
    group_by: auction
    window: 2s
    aggregates: {num: sum(bids)}
    top: {n: 1, by: num}
    idle: "off"
    sink: {topic: nexmark-q5-of-hops, config: *keep}

  # `top` ranks groups, so each bid has to be a group, and a window keeps all its bids in memory.
  # Bids that are equal in every field give one result with several `copies`, where SQL repeats the row.
  nexmark-q7:
    description: all bids with the highest price in 10 seconds
    source: *bids
    group_by: [auction, bidder, dateTime, extra, price]
    max_groups: 1000000
    window: {size: 10s, grace: 4s}
    aggregates: {copies: count()}
    top: {n: 1, by: price}
    idle: "off"
    sink: {topic: nexmark-q7, config: *keep}

  # This form keeps one bid for each window, but it differs from the query when bids tie.
  nexmark-q7-earliest:
    description: the earliest bid with the highest price in 10 seconds
    source: *bids
    window: {size: 10s, grace: 4s}
    aggregates:
      price: max(price)
      auction: max_by(auction, price)
      bidder: max_by(bidder, price)
      dateTime: max_by(dateTime, price)
      extra: max_by(extra, price)
    idle: "off"
    sink: {topic: nexmark-q7-earliest, config: *keep}

  # A join within a window is a group that has records of both kinds. If one id had two names,
  # SQL would give two rows and this pipeline one, but in Nexmark each person registers once.
  nexmark-q8:
    description: the people who registered and opened an auction in the same 10 seconds
    source:
      topics: nexmark-events
      format: json
      where: event_type != 2
      derive:
        id: person.id ?? auction.seller
        at: person.dateTime ?? auction.dateTime
      time: at
    group_by: id
    window: {size: 10s, grace: 4s}
    aggregates:
      name: first(person.name)
      auctions: count(auction.id)
    having: name != nil and auctions > 0
    idle: "off"
    sink: {topic: nexmark-q8, time: start, config: *keep}
