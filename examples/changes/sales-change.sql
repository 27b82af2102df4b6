-- The first result of a shop has a change of 0, where LAG gives NULL.
SELECT time, shop, revenue,
       coalesce(revenue - lag(revenue) OVER (PARTITION BY shop ORDER BY time), 0) AS change
FROM "sales-1h"
