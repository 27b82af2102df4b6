tests:
  bit-rate:
    records: input.jsonl
    results: expected.jsonl
