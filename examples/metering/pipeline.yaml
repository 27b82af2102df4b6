# This pipeline keeps each customer's daily and monthly usage up to date in the PostgreSQL table `usage`.
databases:
  billing: {postgres: {env: DATABASE_URL}}
pipelines:
  metering:
    source:
      topics: api-events
      format: json
      time: at
      unique: {by: id, within: 35d}
      lookup:
        void: {file: void.csv, key: id, since: since}
      where: void.id == nil
      derive:
        quantity: number(tokens)
      expect:
        - quantity >= 0 and quantity < 1e6
        - customer != "" and id != ""
    group_by: customer
    window: {size: 1d, timezone: UTC, grace: 5m}
    rollups: [1mo]
    aggregates:
      tokens: sum(quantity)
    updates: {every: 1m, revise: 2d}
    late: dead_letter
    sink:
      topic: "usage-{size}"
      time: start
      types: {tokens: long}
    export: usage
