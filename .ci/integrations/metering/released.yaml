# This is the spec of the metering guide in the release 782457ec. released.py writes its table of plans.
databases:
  billing: {postgres: {env: DATABASE_URL}}
pipelines:
  metering:
    source:
      topics: api-events
      format: json
      time: at
      unique: id
      lookup:
        account: {file: plans.csv, key: customer, since: valid_from}
      derive: {plan: account.plan}
    group_by: [customer, plan]
    window: {size: 1d, timezone: UTC, grace: 5m}
    rollups: [1mo]
    aggregates:
      tokens: sum(tokens)
      cents: sum(tokens * account.cents_per_1000) / 1000
    updates: {every: 1m, revise: 2d}
    late: dead_letter
    sink:
      topic: "usage-{size}"
      time: start
      types: {tokens: long}
      config: {retention.ms: 100d}
    export: usage
