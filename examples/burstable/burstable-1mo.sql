SELECT date_trunc('month', time) + to_hours(12 * day(last_day(time))) AS time, customer, count(*) AS count,
       quantile_cont(mbps, 0.95) AS p95_mbps
FROM "rates-5m"
GROUP BY ALL
