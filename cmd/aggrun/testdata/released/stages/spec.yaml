# The two-stage recipe of 6f69b2dc. The JSON files are what that release printed for
#   aggrun acls -f spec.yaml --group MY-group --principal User:aggrun --format json
# without and with --only whole. 1531f0f6 printed the same permissions without --only, and acls-only-fifth.json with it.
# acls-backfill-fifth.json is what 1531f0f6 printed with --for backfill --only whole.
# 782457ec printed acls-backfill-sixth.json with those flags, and the same permissions as 1531f0f6 without --for.
# 40d32352 printed acls-audit-seventh.json with --only whole, both with --for audit and with --for explain.
pipelines:
  parts:
    source: {topics: MY-clicks, format: json}
    group_by: $partition
    shard: partition
    window: 10s
    aggregates: {n: count(ms), total: sum(ms), worst: max(ms)}
    sink: MY-parts
    dead_letter_topic: MY-parts-letters
  whole:
    source: {topics: MY-parts, format: json}
    window: {size: 10s, grace: 2m}
    aggregates: {clicks: sum(n), mean_ms: sum(total) / sum(n), worst_ms: max(worst)}
    sink: MY-whole
    dead_letter_topic: MY-whole-letters
