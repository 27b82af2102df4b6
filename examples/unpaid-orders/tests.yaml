tests:
  unpaid-orders:
    records: input.jsonl
    results: expected.jsonl
