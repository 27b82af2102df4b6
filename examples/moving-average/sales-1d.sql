SELECT date_trunc('day', ts) + INTERVAL 12 HOUR AS time, shop, count(*) AS count, sum(amount) AS revenue
FROM sales
GROUP BY ALL
