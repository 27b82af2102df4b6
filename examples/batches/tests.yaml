tests:
  a-morning:
    records: input.jsonl
    results: expected.jsonl
  a-report-after-wait-does-not-count:
    records:
      - {topic: oven, value: {at: "2024-01-01T08:10:00Z", temp: 180}}
      - topic: batch-reports
        time: "2024-01-01T11:00:00Z"
        value: {batch: B1, product: rye, status: done, loaded: "2024-01-01T08:00:00Z", unloaded: "2024-01-01T08:30:00Z"}
    bad: 1
    results: []
