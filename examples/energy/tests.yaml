tests:
  energy:
    records: input.jsonl
    results: expected.jsonl
