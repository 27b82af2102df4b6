SELECT time_bucket(INTERVAL 1 HOUR, ts) + INTERVAL 30 MINUTE AS time, shop, count(*) AS count, sum(amount) AS revenue
FROM sales
GROUP BY ALL
