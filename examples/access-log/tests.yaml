tests:
  access-log:
    records: input.jsonl
    results: expected.jsonl
