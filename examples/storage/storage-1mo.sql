-- Each size lasts until the bucket's next record, and counts for the part of each month that it covers.
WITH held AS (
  SELECT customer, gb, ts AS since, lead(ts, 1, TIMESTAMP '2100-01-01') OVER (PARTITION BY customer, bucket ORDER BY ts) AS until
  FROM buckets WHERE gb IS NOT NULL
), months AS (
  SELECT first, first + INTERVAL 1 MONTH AS next
  FROM (SELECT unnest(generate_series(date_trunc('month', min(ts)), max(ts), INTERVAL 1 MONTH)) AS first FROM buckets)
)
SELECT first + to_hours(12 * day(last_day(first))) AS time, customer,
       sum(gb * epoch(least(until, next) - greatest(since, first)) / epoch(next - first)) AS gb_months
FROM months JOIN held ON since < next AND until > first
GROUP BY ALL
