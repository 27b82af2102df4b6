tests:
  seven-statistics:
    records: input.jsonl
    results: expected.jsonl
