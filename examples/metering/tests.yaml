tests:
  metering:
    records: input.jsonl
    results: expected.jsonl
    duplicate: 1

  a customer without a plan is metered but not priced:
    records:
      - {key: newco, value: {id: e1, at: "2025-12-01T09:00:00Z", customer: newco, tokens: 500}}
    results:
      - {window_size: 86400, plan: null, tokens: 500, cents: null, $warnings: [lookup-misses]}
      - {window_size: 2678400, plan: null, tokens: 500, cents: null, $warnings: [lookup-misses]}
