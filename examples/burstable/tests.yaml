tests:
  burstable:
    records: input.jsonl
    results: expected.jsonl
