tests:
  syslog:
    records: input.jsonl
    results: expected.jsonl
