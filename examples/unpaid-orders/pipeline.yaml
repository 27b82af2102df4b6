pipelines:
  unpaid:
    source: {topics: [orders, payments], format: json}
    group_by: order_id
    window: {session: 15m, max: 2h}
    aggregates:
      ordered: count_if($topic == "orders")
      paid: count_if($topic == "payments")
      amount: last(amount)
    having: ordered > 0 and paid == 0
    sink: unpaid-orders
