pipelines:
  minutes:
    source: {topics: cpu, format: json}
    group_by: host
    window: {size: 1m, grace: 5s}   # An alarm should not wait the default two minutes
    idle: 10s                       # for delayed records, or for a quiet partition.
    aggregates: {busy: mean(busy)}
    sink: cpu-1m
  three-in-a-row:
    source: {topics: cpu-1m, format: json}
    group_by: host
    window: {size: 3m, advance: 1m}
    aggregates: {minutes: count(busy), lowest: min(busy)}
    having: minutes == 3 and lowest > 80
    sink: {topic: cpu-overloaded, time: end}
  every-half-hour:
    source:
      topics: cpu-1m
      format: json
      where: busy > 80
      derive: {half_hour: floor($time / 1800)}
      unique: {by: [host, half_hour], within: 30m}
    group_by: host
    window: 1m
    aggregates: {busy: last(busy)}
    sink: cpu-reminders
  after-a-pause:
    source:
      topics: cpu-1m
      format: json
      where: busy > 80
      unique: {by: host, within: 30m}
    group_by: host
    window: 1m
    aggregates: {busy: last(busy)}
    sink: cpu-incidents
