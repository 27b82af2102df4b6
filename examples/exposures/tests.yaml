tests:
  three-exposures:
    records: input.jsonl
    results: expected.jsonl
  an-exposure-that-is-reported-twice-counts-once:
    records:
      - {topic: dome.wind, time: "2024-01-01T00:00:01Z", value: {speed: 2}}
      - {topic: dome.wind, time: "2024-01-01T00:00:04Z", value: {speed: 4}}
      - {topic: dome.wind, time: "2024-01-01T00:00:05Z", value: {speed: 90}}   # at the end, so not in it
      - {topic: camera.exposures, time: "2024-01-01T00:00:08Z", value: {imageName: a, dateObs: 1704067237, dateEnd: 1704067242}}
      - {topic: camera.exposures, time: "2024-01-01T00:00:09Z", value: {imageName: a, dateObs: 1704067237, dateEnd: 1704067242}}
    results:
      - {imageName: a, window_size: 5, count: 2, wind_mean: 3, seeing: null}
