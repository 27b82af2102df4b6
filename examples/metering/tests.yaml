tests:
  metering:
    records: input.jsonl
    results: expected.jsonl
    duplicate: 1

  a huge quantity is counted, with a warning:
    records:
      - {key: acme, value: {id: e1, at: "2025-12-01T09:00:00Z", customer: acme, tokens: 4000000}}
    results:
      - {window_size: 86400, tokens: 4000000, $warnings: [unexpected-values]}
      - {window_size: 2678400, tokens: 4000000, $warnings: [unexpected-values]}

  an empty id cannot be deduplicated, so it gives a warning:
    records:
      - {key: acme, value: {id: "", at: "2025-12-01T09:00:00Z", customer: acme, tokens: 7000}}
    results:
      - {window_size: 86400, $warnings: [unexpected-values]}
      - {window_size: 2678400, $warnings: [unexpected-values]}

  a cancelled event is neither counted nor checked:
    records:
      - {key: acme, value: {id: e1, at: "2025-12-01T09:00:00Z", customer: acme, tokens: 500}}
      - {key: acme, value: {id: placeholder, at: "2025-12-01T10:00:00Z", customer: acme, tokens: 4000000}}
    results:
      - {window_size: 86400, tokens: 500, $warnings: []}
      - {window_size: 2678400, tokens: 500, $warnings: []}
