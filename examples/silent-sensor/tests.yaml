tests:
  silent-sensor:
    records: input.jsonl
    results: expected.jsonl
