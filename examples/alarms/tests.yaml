tests:
  alarms:
    records: input.jsonl
    results: expected.jsonl
    duplicate: 5   # The minutes that raise no new alarm.
