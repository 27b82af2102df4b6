tests:
  sites:
    records: input.jsonl
    results: expected.jsonl
