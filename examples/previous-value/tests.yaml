tests:
  previous-value:
    records: input.jsonl
    results: expected.jsonl
