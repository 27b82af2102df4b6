-- Every hour up to that of the last record gets the latest reading before its end, for at most a day.
WITH hours AS (
  SELECT unnest(generate_series(date_trunc('hour', min(ts)), max(ts), INTERVAL 1 HOUR)) AS start FROM tanks
), grid AS (
  SELECT start, tank FROM hours, (SELECT DISTINCT tank FROM tanks)
)
SELECT start + INTERVAL 30 MINUTE AS time, grid.tank, level
FROM grid ASOF JOIN tanks ON grid.tank = tanks.tank AND ts < start + INTERVAL 1 HOUR
WHERE ts + INTERVAL 1 DAY > start
