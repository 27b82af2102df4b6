-- The first result of a shop has a change of 0, where LAG gives NULL. So does an hour whose revenue is null.
SELECT time, shop, revenue,
       coalesce(revenue - lag(revenue IGNORE NULLS) OVER (PARTITION BY shop ORDER BY time), 0) AS change
FROM "sales-1h"
