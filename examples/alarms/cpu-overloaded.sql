-- A minute without records interrupts the row, so the frame is a RANGE.
SELECT time + INTERVAL 30 SECOND AS time, host, min(busy) OVER three AS lowest
FROM "cpu-1m"
WINDOW three AS (PARTITION BY host ORDER BY time RANGE INTERVAL 2 MINUTE PRECEDING)
QUALIFY count(busy) OVER three = 3 AND lowest > 80
