# A pipeline with an export. acls-export-sixth.json is what 782457ec printed for it, with the command in spec.yaml.
# 40d32352 printed acls-audit-export-seventh.json, both with --for audit and with --for explain.
databases: {main: {postgres: {env: DATABASE_URL}}}
pipelines:
  usage:
    source: {topics: MY-events, format: json}
    window: 1m
    aggregates: {calls: count()}
    updates: {every: 10s}
    sink: MY-usage
    dead_letter_topic: MY-usage-letters
    export: usage
