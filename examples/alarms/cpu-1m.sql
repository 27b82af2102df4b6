SELECT date_trunc('minute', ts) + INTERVAL 30 SECOND AS time, host, count(*) AS count, avg(busy) AS busy
FROM cpu
GROUP BY ALL
