tests:
  storage:
    records: input.jsonl
    results: expected.jsonl
