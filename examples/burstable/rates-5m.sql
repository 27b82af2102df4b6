-- A customer has a rate for every five minutes from their first record on.
WITH used AS (
  SELECT time_bucket(INTERVAL 5 MINUTE, ts) AS start, customer, sum(bytes) AS bytes FROM flows GROUP BY ALL
), grid AS (
  SELECT customer, unnest(generate_series(min(start), (SELECT max(start) FROM used), INTERVAL 5 MINUTE)) AS start
  FROM used GROUP BY customer
)
SELECT start + INTERVAL 150 SECOND AS time, customer, coalesce(bytes, 0) * 8 / 1e6 / 300 AS mbps
FROM grid LEFT JOIN used USING (customer, start)
