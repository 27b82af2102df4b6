tests:
  changes:
    records: input.jsonl
    results: expected.jsonl
