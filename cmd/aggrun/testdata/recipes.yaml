# Short forms of the jobs for which docs/recipes.md links to a guide, and any cases that are too long for that page.
# TestRecipes runs them together with the specs of the page.
pipelines:
  energy:
    source:
      topics: meters
      format: json
      time: at
      derive: {peak: hour($time) >= 8 and hour($time) < 20}
    group_by: site
    series: meter
    window: {size: 1d, timezone: Europe/Berlin, grace: 5m}
    aggregates:
      kwh: increase(kwh)
      peak_kwh: increase_if(kwh, peak)
      cost: 0.40 * increase_if(kwh, peak) + 0.25 * increase_if(kwh, not peak)
  water:
    source: {topics: readings, format: json, time: at, unique: [meter, seq]}
    group_by: meter
    window: 1h
    aggregates: {litres: sum(litres)}
  latency:
    source: {topics: requests, format: json, time: at}
    window: 1m
    aggregates:
      le_100: count_if(ms <= 100)
      le_500: count_if(ms <= 500)
      error_share: count_if(status >= 500) / count()
      p95: quantile(ms, 0.95, "r7")
  hosts:
    source: {topics: telegraf, format: influx}
    without: tags.cpu
    window: 1m
    operations: mean
    sink: {topic: telegraf-1m, format: influx, name: "{measurement}", fields: "{field}"}
  parts:
    source: {topics: clicks, format: json, time: at}
    group_by: $partition
    shard: partition
    window: 10s
    aggregates: {n: count(ms), total: sum(ms), worst: max(ms)}
    sink: clicks-parts
  combined:
    source: {topics: clicks-parts, format: json}
    window: 10s
    aggregates:
      clicks: sum(n)
      mean_ms: sum(total) / sum(n)
      worst_ms: max(worst)
    sink: clicks-10s

tests:
  energy:
    records: # Berlin is an hour ahead. Meter b reads 0 once, and meter c restarts.
      - {topic: meters, value: {at: "2026-01-05T00:00:00+01:00", site: mill, meter: a, kwh: 100}}
      - {topic: meters, value: {at: "2026-01-05T00:00:00+01:00", site: mill, meter: b, kwh: 5000}}
      - {topic: meters, value: {at: "2026-01-05T00:00:00+01:00", site: shop, meter: c, kwh: 70}}
      - {topic: meters, value: {at: "2026-01-05T08:00:00+01:00", site: mill, meter: a, kwh: 108}}
      - {topic: meters, value: {at: "2026-01-05T08:00:00+01:00", site: mill, meter: b, kwh: 5004}}
      - {topic: meters, value: {at: "2026-01-05T08:00:00+01:00", site: shop, meter: c, kwh: 74}}
      - {topic: meters, value: {at: "2026-01-05T12:00:00+01:00", site: mill, meter: b, kwh: 0}}
      - {topic: meters, value: {at: "2026-01-05T12:00:00+01:00", site: shop, meter: c, kwh: 0}}
      - {topic: meters, value: {at: "2026-01-05T20:00:00+01:00", site: mill, meter: a, kwh: 128}}
      - {topic: meters, value: {at: "2026-01-05T20:00:00+01:00", site: mill, meter: b, kwh: 5014}}
      - {topic: meters, value: {at: "2026-01-05T20:00:00+01:00", site: shop, meter: c, kwh: 5}}
      - {topic: meters, value: {at: "2026-01-05T23:59:00+01:00", site: mill, meter: a, kwh: 132}}
      - {topic: meters, value: {at: "2026-01-06T00:30:00+01:00", site: mill, meter: a, kwh: 134}}
    results:
      - {site: mill, kwh: 46, peak_kwh: 30, cost: 16}
      - {site: shop, kwh: 9, peak_kwh: 5, cost: 3}
      - {site: mill, kwh: 2, peak_kwh: 0, cost: 0.5}

  combined:
    pipeline: combined
    records: # The mean of the partitions' means would be 60.
      - {topic: clicks, partition: 0, value: {at: "2026-01-01T00:00:01Z", ms: 10}}
      - {topic: clicks, partition: 1, value: {at: "2026-01-01T00:00:02Z", ms: 100}}
      - {topic: clicks, partition: 0, value: {at: "2026-01-01T00:00:03Z", ms: 20}}
      - {topic: clicks, partition: 0, value: {at: "2026-01-01T00:00:04Z", ms: 30}}
    results:
      - {clicks: 4, mean_ms: 40, worst_ms: 100}

  peak and off-peak:
    records:
      - {topic: meters, value: {"at": "2026-01-05T00:00:00+01:00", "site": "mill", "meter": "a", "kwh": 100}}
      - {topic: meters, value: {"at": "2026-01-05T08:00:00+01:00", "site": "mill", "meter": "a", "kwh": 108}}
      - {topic: meters, value: {"at": "2026-01-05T20:00:00+01:00", "site": "mill", "meter": "a", "kwh": 128}}
    results:
      - {"time": 1767610800, "window_size": 86400, "count": 3, "site": "mill", "kwh": 28, "peak_kwh": 20, "cost": 10}

  a reading that is sent twice:
    duplicate: 1
    records:
      - {topic: readings, value: {"at": "2026-01-01T00:00:00Z", "meter": "a", "seq": 1, "litres": 3}}
      - {topic: readings, value: {"at": "2026-01-01T00:01:00Z", "meter": "b", "seq": 1, "litres": 7}}
      - {topic: readings, value: {"at": "2026-01-01T00:02:00Z", "meter": "a", "seq": 2, "litres": 4}}
      - {topic: readings, value: {"at": "2026-01-01T00:09:00Z", "meter": "a", "seq": 1, "litres": 3}}
    results:
      - {"time": 1767227400, "window_size": 3600, "count": 2, "meter": "a", "litres": 7}
      - {"time": 1767227400, "window_size": 3600, "count": 1, "meter": "b", "litres": 7}

  buckets and a percentile:
    records:
      - {topic: requests, value: {"at": "2026-01-01T00:00:01Z", "ms": 20, "status": 200}}
      - {topic: requests, value: {"at": "2026-01-01T00:00:02Z", "ms": 100, "status": 200}}
      - {topic: requests, value: {"at": "2026-01-01T00:00:03Z", "ms": 300, "status": 404}}
      - {topic: requests, value: {"at": "2026-01-01T00:00:04Z", "ms": 900, "status": 200}}
      - {topic: requests, value: {"at": "2026-01-01T00:00:05Z", "ms": 1000, "status": 503}}
    results:
      - {"time": 1767225630, "window_size": 60, "count": 5, "le_100": 2, "le_500": 3, "error_share": 0.2, "p95": 980}

  dropping a tag:
    records:
      - {topic: telegraf, value: "cpu,cpu=cpu0,host=a usage_idle=70 1767225600000000000"}
      - {topic: telegraf, value: "cpu,cpu=cpu1,host=a usage_idle=90 1767225600000000000"}
      - {topic: telegraf, value: "cpu,cpu=cpu0,host=b usage_idle=10 1767225610000000000"}
    results:
      - {"time": 1767225630, "window_size": 60, "count": 2, "measurement": "cpu", "tags": {"host": "a"}, "usage_idle": 80}
      - {"time": 1767225630, "window_size": 60, "count": 1, "measurement": "cpu", "tags": {"host": "b"}, "usage_idle": 10}

  two stages on one partition:
    records:
      - {topic: clicks, value: {"at": "2026-01-01T00:00:01Z", "ms": 10}}
      - {topic: clicks, value: {"at": "2026-01-01T00:00:02Z", "ms": 100}}
      - {topic: clicks, value: {"at": "2026-01-01T00:00:03Z", "ms": 20}}
      - {topic: clicks, value: {"at": "2026-01-01T00:00:04Z", "ms": 30}}
    results:
      - {"time": 1767225605, "window_size": 10, "count": 4, "partition": 0, "n": 4, "total": 160, "worst": 100}
      - {"time": 1767225605, "window_size": 10, "count": 1, "clicks": 4, "mean_ms": 40, "worst_ms": 100}
