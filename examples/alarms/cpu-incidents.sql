SELECT time, host, busy
FROM "cpu-1m"
WHERE busy > 80
QUALIFY coalesce(time - lag(time) OVER (PARTITION BY host ORDER BY time) > INTERVAL 30 MINUTE, true)
