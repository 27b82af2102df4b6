-- Every hour up to that of the last record gets the latest level before its end, for at most a day.
WITH hours AS (
  SELECT unnest(generate_series(date_trunc('hour', min(ts)), max(ts), INTERVAL 1 HOUR)) AS start FROM tanks
)
SELECT start + INTERVAL 30 MINUTE AS time, tank, arg_max(level, ts) AS level
FROM hours JOIN tanks ON ts < start + INTERVAL 1 HOUR AND ts + INTERVAL 1 DAY > start
GROUP BY ALL
