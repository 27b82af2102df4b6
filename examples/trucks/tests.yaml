tests:
  trucks:
    records: input.jsonl
    results: expected.jsonl

  no alert while all trucks move:
    pipeline: standing
    records:
      - {time: 1m, value: {truck: ada, velocity: 0}}
      - {time: 6m, value: {truck: ada, velocity: 40}}
    results: []
