SELECT window_start, window_end, bidder,
  COUNT(*) AS bid_count
FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '10' SECOND))
GROUP BY window_start, window_end, bidder
