-- Flink's sessions include the gap after the last bid, while aggrun's end with that bid.
SELECT window_start, window_end - INTERVAL '10' SECOND AS window_end, bidder,
  COUNT(*) AS bid_count
FROM TABLE(SESSION(TABLE bids PARTITION BY bidder, DESCRIPTOR(event_time), INTERVAL '10' SECOND))
GROUP BY window_start, window_end, bidder
