SELECT TIMESTAMP '1970-01-01' + INTERVAL 18250 DAY AS time, shop, count(*) AS count, sum(amount) AS revenue
FROM sales
GROUP BY ALL
