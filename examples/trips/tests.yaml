tests:
  a-morning:
    records: input.jsonl
    results: expected.jsonl
  a-pause-of-five-minutes-ends-a-trip:
    records:
      - {time: 0s, value: {vehicle: van-1, speed: 20, odometer: 100}}
      - {time: 4m59s, value: {vehicle: van-1, speed: 40, odometer: 103}}
      - {time: 9m59s, value: {vehicle: van-1, speed: 0, odometer: 103}}
    results:
      - {vehicle: van-1, count: 2, window_size: 299, km: 3}
      - {vehicle: van-1, count: 1, window_size: 0, km: 0}
