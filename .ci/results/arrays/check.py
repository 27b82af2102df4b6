"""Checks the results of [:] and [*] on a real Kafka. It has these parts:

formats   The same messy records in Avro, Protobuf and JSON give Python's values in Avro, JSON, line protocol and PostgreSQL.
telegraf  Every element of these results arrives through a real Telegraf, with the settings of the manual.
columns   An array gets its column although its first rows are null, beside a number of the same name from another topic.
missing   The numbers in source.missing give Python's results for null, also in a backfill, an audit and explain.
limits    Under a memory limit, arrays that are too long are refused, and results that are too large have their warning.
rollback  The last release, in $OLD, continues from snapshots with arrays, and from those of a spec that has lost them.
"""

import formats
import harness
import limits
import missing
import postgres
import rollback
from readings import NAME

OPTIONS = harness.options(["formats", "telegraf", "columns", "missing", "limits", "rollback"], records=10_000, refused=50, seed=1)

with harness.cleaning_up(NAME), postgres.server() as server:
    database = postgres.Database(server, "arrays", history=False)
    if "formats" in OPTIONS.parts or "telegraf" in OPTIONS.parts:
        wanted = formats.check_sinks(database, OPTIONS.records, OPTIONS.seed)
    if "telegraf" in OPTIONS.parts:
        formats.check_telegraf(wanted)
    if "columns" in OPTIONS.parts:
        formats.check_later_columns(database)
    if "missing" in OPTIONS.parts:
        missing.check(OPTIONS.records, OPTIONS.seed)
    if "limits" in OPTIONS.parts:
        limits.check(database, OPTIONS.refused, OPTIONS.seed)
    if "rollback" in OPTIONS.parts:
        rollback.check()
