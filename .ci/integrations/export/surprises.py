"""Things that happen around a running export, after which its status must not be calm while the table is wrong."""

import subprocess

import harness
import table
from harness import ADMIN, expect
from job import Job, day, remaining
from tables import create, send
from workers import delete_records


def retyped(job: Job) -> str:
    """A value that was still cast to double precision on its way would lose its last digit, or be rounded to a whole number."""
    want = send(job, [{"a": 1}])
    job.start()
    job.await_rows(want)
    job.database.sql("ALTER TABLE usage ALTER total TYPE numeric")
    want += send(job, [{"a": 1234567890123456}], first=1)
    job.await_rows(want)
    job.database.sql("ALTER TABLE usage ALTER total TYPE bigint")
    send(job, [{"a": 1.5}], first=2)
    job.await_problem("export-blocked", "total", "1.5")
    return "a column whose type changes under a running worker gets exact values, or blocks the export"


def locked(job: Job) -> str:
    want = send(job, [{"a": 1}])
    job.start()
    job.await_rows(want)
    with subprocess.Popen(job.database.server.psql_command(job.name), stdin=subprocess.PIPE, text=True) as holder:
        print("BEGIN; LOCK TABLE usage IN SHARE MODE;", file=holder.stdin, flush=True)
        held = "SELECT count(*) FROM pg_locks WHERE relation = 'usage'::regclass AND mode = 'ShareLock' AND granted"
        job.until("the lock", lambda: job.database.sql(held) == "1")
        want += send(job, [{"a": 2}], first=1)
        job.await_problem("export-blocked", "lock timeout")
    job.await_rows(want)
    job.await_cleared("export-blocked")
    return "a write gives up waiting for a locked table, and frees its connection"


def locked_exclusively(job: Job, name: str) -> str:
    """As under VACUUM FULL, even the queries that open a feed wait for this lock. They would keep all connections."""
    want = send(job, [{"a": 1}])
    job.run()
    with job.database.session(f"BEGIN; LOCK {name};"):
        held = f"SELECT count(*) FROM pg_locks WHERE relation = '{name}'::regclass AND mode = 'AccessExclusiveLock' AND granted"
        job.until("the lock", lambda: job.database.sql(held) == "1")
        want += send(job, [{"a": 2}], first=1)
        job.start()
        job.await_problem("export-blocked", "lock timeout")
    job.await_rows(want)
    job.await_cleared("export-blocked")
    return f"a worker that starts while {name} is locked frees its connections"


def blocked_from_the_start(job: Job) -> str:
    job.database.set_open(False)
    send(job, [{"a": 1}, {"a": 2}])
    job.start()
    job.await_problem("export-blocked")
    job.until("the results", lambda: len(remaining(job.sink)) == 2)
    job.stop()
    delete_records(job.sink)
    job.database.set_open(True)
    job.start()
    job.await_problem("export-gap")
    return "results that expire before the database was ever reached are a gap"


def deleted_source(job: Job) -> str:
    gone = f"{job.name}.gone"
    harness.create_topics([gone], 1, harness.FOR_EVER)
    job.source["topics"] = [f"{job.name}*"]
    job.pipeline["sink"] = {"topic": "{topic}-out", "config": harness.FOR_EVER}
    create(job, "customer text, count bigint, total double precision CONSTRAINT never CHECK (false)")
    job.send([{"at": day(0) + 60, "customer": "a", "v": 1}, {"at": day(1) + 60, "customer": "a", "v": 0}], gone)
    job.start()
    job.await_problem("export-blocked", "never")
    job.stop()
    ADMIN.delete_topics([gone])[gone].result()
    job.until("the topic to be gone", lambda: gone not in ADMIN.list_topics().topics)
    job.database.sql("ALTER TABLE usage DROP CONSTRAINT never")
    output = job.run()
    expect("export-gap" not in output, output)
    job.expect_rows([table.row(f"{gone}-out", day(0), day(1), {"customer": "a", "total": 1})])
    return "a sink is still exported after its source topic has been deleted"
