SELECT window_start, window_end,
  MAX(price) AS price
FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '10' SECOND))
GROUP BY window_start, window_end
