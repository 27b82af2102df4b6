SELECT time, host, busy
FROM "cpu-1m"
WHERE busy > 80
QUALIFY row_number() OVER (PARTITION BY host, time_bucket(INTERVAL 30 MINUTE, time) ORDER BY time) = 1
