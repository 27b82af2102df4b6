SELECT window_start, window_end, auction,
  COUNT(*) AS total_bids,
  COUNT(*) FILTER (WHERE price < 10000) AS rank1_bids,
  COUNT(*) FILTER (WHERE price >= 10000 AND price < 1000000) AS rank2_bids,
  COUNT(*) FILTER (WHERE price >= 1000000) AS rank3_bids,
  MIN(price) AS min_price,
  MAX(price) AS max_price,
  AVG(CAST(price AS DOUBLE)) AS avg_price,
  SUM(price) AS sum_price
FROM TABLE(TUMBLE(TABLE bids, DESCRIPTOR(event_time), INTERVAL '1' DAY))
GROUP BY window_start, window_end, auction
