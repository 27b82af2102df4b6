# These pipelines have characters of Unicode 16 and 17 in the texts that are hashed: the riyal sign, an emoji and a letter.
pipelines:
  rows:
    source:
      topics: a
      format: json
      within: "in\u20c1"
      where: "currency == '\u20c1' and face matches '\U0001fae9'"
      derive: {d: "currency + '\u20c1'"}
      map: {w: "u\u20c1"}
      fields: ["v\u20c1", "*\U0002ebf0"]
      exclude_fields: ["x\u20c1"]
      missing: {"v\u20c1": [-999]}
      unique: ["id\u20c1"]
      time: {field: "at\u20c1", unit: ms}
    window: 1h
    group_by: ["site\u20c1"]
    operations: [mean]
    aggregates: {n: "count_if(d == '\u20c1')", kinds: "count_distinct(d + '\u20c1')"}
    having: "n > 0 or '\u20c1' == ''"
    top: {n: 3, by: "n + len('\u20c1')"}
  series:
    source: {topics: a, format: json}
    window: 1h
    rollups: [1d]
    series: ["meter\u20c1"]
    aggregates: {used: "increase(unit == '\u20c1' ? v : 0)"}
    sink: {topic: "out-{size}"}
  spans:
    source: {topics: a, format: json}
    window:
      from: {topic: s, format: json, where: "kind == '\u20c1'", map: {id: "run\u20c1"}}
      start: {field: "from\u20c1", unit: ms}
      end: {field: to, unit: ms}
    operations: [mean]
