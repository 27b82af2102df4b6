-- A payment may also come up to 15 minutes before its order.
SELECT ts AS time, order_id, amount
FROM orders
WHERE NOT EXISTS (
  SELECT * FROM payments
  WHERE payments.order_id = orders.order_id
    AND payments.ts > orders.ts - INTERVAL 15 MINUTE
    AND payments.ts < orders.ts + INTERVAL 15 MINUTE
)
