tests:
  spot-prices:
    records: input.jsonl
    results: expected.jsonl

  usage after the last price gives a warning:
    pipeline: bill
    records:
      - {time: "2026-01-06T00:31:00+01:00", value: {meter: house, kwh: 2}}
    results:
      - {kwh: 2, cost: null, $warnings: [lookup-misses]}
