-- A day counts in the three windows that end one, two and three days after it begins. Unlike AVG ... OVER, this also
-- gives a result for a day without sales.
SELECT date_trunc('day', time) + to_days(later) AS time, shop, count(revenue) AS days, avg(revenue) AS average
FROM "sales-1d", range(1, 4) AS shifts(later)
GROUP BY ALL
