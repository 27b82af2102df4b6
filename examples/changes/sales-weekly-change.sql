SELECT time, shop, revenue,
       coalesce(revenue - lag(revenue IGNORE NULLS) OVER (PARTITION BY shop, isodow(time), hour(time) ORDER BY time), 0) AS change
FROM "sales-1h"
