tests:
  totals:
    records: input.jsonl
    results: expected.jsonl
