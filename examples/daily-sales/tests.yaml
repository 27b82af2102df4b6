tests:
  daily-sales:
    records: input.jsonl
    results: expected.jsonl

  the total of the morning is not in the future:
    records:
      - {time: "2026-03-28T08:00:00+01:00", value: {shop: harbour, amount: 10}}
      - {time: "2026-03-29T08:00:00+02:00", value: {shop: harbour, amount: 5}}
    results:
      - {revenue: 10}
      - {revenue: 5}
    updates:
      - {time: "2026-03-28T00:00:00+01:00", window_status: partial, revenue: 10}
      - {time: "2026-03-28T00:00:00+01:00", window_status: final, revenue: 10}
      - {time: "2026-03-29T00:00:00+01:00", window_status: partial, revenue: 5}
      - {time: "2026-03-29T00:00:00+01:00", window_status: final, revenue: 5}
