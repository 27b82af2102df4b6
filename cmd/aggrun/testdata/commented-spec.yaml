# TestCommentedSpec runs this test with the commented spec in docs/recipes.md.
tests:
  a retry is counted once:
    pipeline: revenue
    records:
      - topic: orders-web
        value: &order
          payload:
            {at: 1767268800000, order_id: 1, status: paid, shop: harbour, customer: ada, price: 20, quantity: 2}
      - {topic: orders-web, value: *order}
    duplicate: 1
    results: # The day and the month. Only these fields are compared.
      - {region: north, shop: harbour, revenue: 40}
      - {region: north, shop: harbour, revenue: 40}
