tests:
  moving-average:
    records: input.jsonl
    results: expected.jsonl
