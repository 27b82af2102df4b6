tests:
  all-time:
    records: input.jsonl
    results: expected.jsonl
