-- A minute without a value interrupts the row, so the frame is a RANGE.
SELECT time + INTERVAL 30 SECOND AS time, host, count(busy) OVER three AS minutes, min(busy) OVER three AS lowest
FROM "cpu-1m"
WINDOW three AS (PARTITION BY host ORDER BY time RANGE INTERVAL 2 MINUTE PRECEDING)
QUALIFY minutes = 3 AND lowest > 80
