"""Dumps are restored and tables are loaded again, while Kafka no longer has all of their history."""

from collections.abc import Callable
from functools import partial

import harness
import postgres
import table
from harness import Object, expect
from job import Job, command_of, day, remaining
from ledger import Ledger
from postgres import Database
from versions import Story
from workers import delete_records

RENAME = "ALTER TABLE usage RENAME TO usage_before"
SETTLING = 12  # In this many seconds, an idle worker looks at its table at least twice.


def with_history(job: Job) -> Ledger:
    """Leaves a running worker and a table of eight days, of which the first six have expired from the sink."""
    ledger = Ledger(job)
    job.start()
    ledger.export(6)
    delete_records(job.sink)
    ledger.export(2)
    return ledger


def await_reaction(job: Job) -> None:
    """Gives a worker the time to create a missing table before the administrator can restore it."""
    job.until("the worker to miss its table", lambda: job.has_problem("export-blocked") or job.database.has("usage"))
    job.throughout(SETTLING, lambda: None)


def await_choice(job: Job) -> Object:
    await_reaction(job)
    expect(not job.database.has("usage"), "the worker has created a table that Kafka cannot fill")
    return job.await_problem("export-blocked", "Restore", "CREATE TABLE")


def load(job: Job, dump: str) -> None:
    errors = job.database.load(dump)
    expect(not errors, f"the dump has left {len(job.database.rows('usage'))} rows: {errors}")


def expect_recovery(job: Job) -> None:
    job.await_cleared("export-blocked")
    expect(not job.has_problem("export-gap"), "a complete table is said to have a gap")
    expect(not job.has_problem("export-taken-over"), "the only writer is said to have taken over")


def recreated(job: Job) -> str:
    ledger = with_history(job)
    dump = job.database.dump()
    ledger.export(2)
    job.database.recreate()
    ledger.close(1)
    await_reaction(job)
    load(job, dump)
    job.await_rows(ledger.rows())
    expect_recovery(job)
    return "a worker leaves an empty database to the dump, and then adds what came after it"


def slow_dump(job: Job) -> str:
    """A large dump takes a while from its tables to their rows, and from there to their keys."""
    ledger = with_history(job)
    sections = [job.database.dump("--section", section) for section in ["pre-data", "data", "post-data"]]
    job.database.recreate()
    for section in sections:
        ledger.close(1)
        await_reaction(job)
        load(job, section)
    job.await_rows(ledger.rows())
    expect_recovery(job)
    return "a worker writes nothing until a dump has been loaded completely"


def shared_table(job: Job) -> str:
    """The rollup's sink is complete, but it must not create the table that it shares with the days."""
    job.pipeline["rollups"] = ["2d"]
    ledger = Ledger(job)
    job.start("worker0")
    job.start("worker1")
    ledger.export(6, 1, 2)
    delete_records(job.sink)
    ledger.export(2, 1, 2)
    dump = job.database.dump()
    job.database.recreate()
    ledger.close(2)
    await_reaction(job)
    load(job, dump)
    job.await_rows(ledger.rows(1, 2))
    expect_recovery(job)
    return "a table waits for its dump if only one of its sinks was cut"


def older_than_sink(job: Job) -> str:
    """The sink was replaced, so it begins at offset 0 although it lacks the table's first days."""
    ledger = Ledger(job)
    ledger.close(4)
    job.run()
    harness.delete_topics({job.sink})
    job.start()
    ledger.export(2)
    dump = job.database.dump()
    job.database.recreate()
    await_reaction(job)
    load(job, dump)
    ledger.export(1)
    return "a table that is older than its sink waits for its dump"


def standby(job: Job) -> str:
    """The export passes to workers that have been running all along, at least one of which has never had it."""
    ledger = Ledger(job)
    for n in range(3):
        job.start(f"worker{n}")
    ledger.export(6)
    delete_records(job.sink)
    ledger.export(2)
    job.throughout(SETTLING, lambda: None)
    dump = job.database.dump()
    job.database.recreate()
    while len(job.workers) > 1:
        await_choice(job)
        job.stop(next(name for name, worker in job.workers.items() if any(p["code"] == "export-blocked" for p in worker.problems() or [])))
    await_choice(job)
    load(job, dump)
    ledger.export(1)
    return "a standby worker that takes the export over waits for the dump too"


def renamed(job: Job) -> str:
    ledger = with_history(job)
    job.database.sql(RENAME)
    ledger.close(1)
    await_choice(job)
    job.database.sql("ALTER TABLE usage_before RENAME TO usage")
    job.await_rows(ledger.rows())
    expect_recovery(job)
    job.database.sql(RENAME)
    ledger.close(1)
    await_choice(job)
    job.database.sql("SET ROLE app; CREATE TABLE copied (LIKE usage_before INCLUDING ALL); INSERT INTO copied TABLE usage_before; ALTER TABLE copied RENAME TO usage")
    job.await_rows(ledger.rows())
    expect_recovery(job)
    return "a worker waits until a renamed table, or a copy of it, has the name again"


def given_up(job: Job, is_renamed: bool) -> str:
    ledger = with_history(job)
    if is_renamed:
        job.database.sql(RENAME)
    else:
        job.database.recreate()
    job.database.sql(command_of(await_choice(job)))
    ledger.export(1, since=6)
    job.await_cleared("export-blocked")
    return "the problem's SQL creates a table, which gets all that Kafka has"


def lost_schema(job: Job) -> str:
    job.database.sql("CREATE SCHEMA billing AUTHORIZATION app")
    job.pipeline["export"] = "billing.usage"
    rows = partial(job.database.rows, "billing.usage")
    ledger = Ledger(job)
    ledger.close(2)
    job.start()
    job.await_rows(ledger.rows(), rows)
    delete_records(job.sink)
    job.database.recreate()
    ledger.close(2)
    job.database.sql(command_of(job.await_problem("export-blocked", "Restore", "CREATE TABLE")))
    job.await_rows(ledger.rows(since=2), rows)
    return "the problem's SQL also creates the table's schema"


def dropped(job: Job) -> str:
    ledger = Ledger(job)
    job.start()
    ledger.export(2)
    job.database.recreate()
    job.await_rows(ledger.rows())
    job.database.sql(RENAME)
    job.await_rows(ledger.rows())
    delete_records(job.sink)
    ledger.export(2)
    job.database.sql("DROP TABLE usage")
    job.await_rows(ledger.rows(since=2))
    job.await_cleared("export-blocked")
    return "a table is created again if Kafka can fill it, or if it alone was dropped"


def table_only(job: Job, is_running: bool) -> str:
    job.database.sql("DROP EVENT TRIGGER watch")  # The dump would find its own trigger there already.
    ledger = with_history(job)
    dump = job.database.dump("--clean", "--table", "usage")
    ledger.export(3)
    if not is_running:
        job.stop()
    load(job, dump)
    if not is_running:
        job.start()
    job.await_rows(ledger.rows())
    ledger.export(1)
    expect_recovery(job)
    return "a table that is restored without its offsets gets the newer rows back"


def expired_rows(job: Job) -> str:
    ledger = Ledger(job)
    job.start()
    ledger.export(4)
    job.database.sql(f"DELETE FROM usage WHERE window_end <= '{table.stamp(day(2))}'; VACUUM FULL")
    ledger.export(1, since=2)
    job.database.sql("TRUNCATE usage")
    ledger.export(1, since=5)
    dump = job.database.dump()
    ledger.export(1, since=5)
    job.stop()
    job.database.recreate()
    load(job, dump)
    job.run()
    job.expect_rows(ledger.rows(since=5))
    return "deleted and truncated rows stay away, also after a restart and a restore of the whole database"


def other_server(job: Job, flags: list[str]) -> str:
    """New servers give out the same OIDs, so aggrun_offsets keeps its own. The table does not, because a dump adds keys last."""
    oids = "SELECT 'aggrun_offsets'::regclass::oid AS offsets, 'usage'::regclass::oid AS usage"
    ledger = Ledger(job)
    ledger.close(4)
    with postgres.server() as first, postgres.server() as second:
        job.database = Database(first, job.name, history=False)
        job.url = job.database.url()
        job.run()
        job.database.sql(f"DELETE FROM usage WHERE window_end <= '{table.stamp(day(2))}'; UPDATE usage SET total = 0 WHERE customer = 'c1'")
        [before] = job.database.select(oids)
        dump = job.database.dump()

        job.database = Database(second, job.name, history=False)
        job.url = job.database.url()
        # The sinks race to create the tables, which can waste some OIDs. The second server has to skip as many.
        wasted = f"SELECT {before['offsets']} - max(oid)::bigint - 1 FROM pg_database"
        job.database.sql(f"SELECT lo_unlink(lo_create(0)) FROM generate_series(1, ({wasted}))")
        expect(not job.database.load(dump, *flags), "the dump was not loaded")
        [after] = job.database.select(oids)
        expect(after["offsets"] == before["offsets"] and after["usage"] != before["usage"], f"the OIDs were {before}, and are {after}")
        job.database.sql("SET ROLE app; CREATE TABLE spare (LIKE usage INCLUDING ALL)")
        corrected = [r | {"total": 0} if r["customer"] == "c1" else r for r in ledger.rows(since=2)]
        ledger.close(1)
        job.run()
        job.expect_rows(corrected + ledger.rows(since=4))

        # After another restore, both tables are older than the key of aggrun_offsets.
        dump = job.database.dump()
        job.database.recreate()
        load(job, dump)
        job.run()
        job.database.sql("DROP TABLE usage; ALTER TABLE spare RENAME TO usage")
        job.run()
        job.expect_rows(ledger.rows())

        # The key can also be younger than a new table without any dump, as it is after pg_upgrade.
        job.database.sql("SET ROLE app; CREATE TABLE spare (LIKE usage INCLUDING ALL); DROP TABLE usage; ALTER TABLE spare RENAME TO usage")
        job.database.sql("ALTER TABLE aggrun_offsets DROP CONSTRAINT aggrun_offsets_pkey, ADD PRIMARY KEY (table_name, consumer_group, topic, partition)")
        job.run()
        job.expect_rows(ledger.rows())
    return "a restore on another server rewinds nothing although an OID is the same, but a swap of the table still does"


def deleted_and_backfilled(job: Job) -> str:
    """The sink has lost its results. They equal the last ones in the updates topic, so only the sink gets them again."""
    story = Story(job, customers=5)
    story.play("+export +updates days sync")
    delete_records(job.sink)
    delete = "DELETE FROM usage WHERE window_status <> 'partial'"
    job.database.sql(delete)
    story.backfill()
    story.sync()
    story.late()
    story.sync()
    # A backfill does not write what the sink already has, so the second repair takes a rewind.
    job.database.sql(delete)
    rewind(job)
    story.sync()
    return "with updates, a backfill or a rewind brings deleted rows back, and revisions still replace them"


def rewind(job: Job) -> None:
    job.database.sql(table.rewind(job.sink))


def rewind_in_place(job: Job) -> str:
    ledger = with_history(job)
    job.database.sql("CREATE VIEW bills AS TABLE usage; CREATE INDEX ON usage (customer); GRANT SELECT ON usage TO PUBLIC")
    job.database.sql("ALTER TABLE usage ADD note text; UPDATE usage SET note = 'paid' WHERE customer = 'c2'")
    in_kafka = f"window_start >= '{table.stamp(day(6))}'"
    job.database.sql(f"DELETE FROM usage WHERE {in_kafka} AND customer = 'c1'; UPDATE usage SET total = 0 WHERE {in_kafka}")
    rewind(job)
    job.await_rows([r | {"note": "paid" if r["customer"] == "c2" else None} for r in ledger.rows()])
    ledger.export(1)
    job.expect_rows(ledger.rows(), "bills")
    expect(job.database.has("usage_customer_idx"), "the user's index is gone")
    expect(job.database.sql("SELECT has_table_privilege('public', 'usage', 'SELECT')") == "t", "the user's grant is gone")
    expect_recovery(job)
    return "a rewind repairs deleted and changed rows, and keeps history, views, indexes, grants and the user's columns"


def rewind_with_gap(job: Job) -> str:
    ledger = Ledger(job)
    job.start()
    ledger.export(2)
    before = ledger.rows()
    job.database.set_open(False)
    ledger.close(2)
    job.until("the results", lambda: len(remaining(job.sink)) == len(ledger.rows()))
    job.stop()
    delete_records(job.sink)
    job.database.set_open(True)
    ledger.close(2)
    job.start()
    want = before + ledger.rows(since=4)
    job.await_rows(want)
    job.stop()
    job.start()
    repair = command_of(job.await_problem("export-gap"))
    job.database.sql(f"DELETE FROM usage WHERE window_start >= '{table.stamp(day(4))}'")
    rewind(job)
    job.await_rows(want)
    job.stop()
    job.start()
    later = command_of(job.await_problem("export-gap"))
    expect(later == repair, f"the rewind has changed the repair of the gap from {repair} to {later}")
    return "a gap is still reported after a rewind, with the same period"


def rewind_versions(job: Job, steps: str, expired: str | None) -> str:
    """After a story, the topic with the suffix `expired` loses all its records. The last two days are still in Kafka."""
    story = Story(job, customers=6)
    story.play(steps)
    if expired is not None:
        delete_records(job.sink + expired)
    story.days()
    job.database.sql(f"DELETE FROM usage WHERE window_start >= '{table.stamp(day(story.open_day - 2))}'")
    rewind(job)
    story.sync()
    return f"each row has its last version after a rewind: {steps}"


REVISIONS = "+export +updates days late withdraw correct days late backfill late days late"

CASES: dict[str, Callable[[Job], str]] = {
    "restores/recreated": recreated,
    "restores/slow-dump": slow_dump,
    "restores/shared-table": shared_table,
    "restores/older-than-sink": older_than_sink,
    "restores/standby": standby,
    "restores/renamed": renamed,
    "restores/create-after-loss": partial(given_up, is_renamed=False),
    "restores/create-after-rename": partial(given_up, is_renamed=True),
    "restores/create-schema": lost_schema,
    "restores/dropped": dropped,
    "restores/table-only": partial(table_only, is_running=True),
    "restores/table-only-stopped": partial(table_only, is_running=False),
    "restores/expired-rows": expired_rows,
    "restores/other-server": partial(other_server, flags=[]),
    "restores/other-server-at-once": partial(other_server, flags=["--single-transaction"]),
    "restores/backfilled": deleted_and_backfilled,
    "restores/rewind": rewind_in_place,
    "restores/rewind-gap": rewind_with_gap,
    "restores/rewind-backfills": partial(rewind_versions, steps="+export days correct grow withdraw", expired=None),
    "restores/rewind-revisions": partial(rewind_versions, steps=REVISIONS, expired=None),
    "restores/rewind-cut-sink": partial(rewind_versions, steps=REVISIONS, expired=""),
    "restores/rewind-cut-updates": partial(rewind_versions, steps=REVISIONS, expired="-updates"),
    "restores/rewind-former-updates": partial(rewind_versions, steps=REVISIONS + " -updates days", expired="-updates"),
}
