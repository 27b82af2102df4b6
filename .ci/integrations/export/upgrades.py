"""A table that a release has written continues, and the workers of one group never hold each other up.

The tables and the privileges are those that the release prints, and the workers may run no DDL. The last release is in $OLD.
"""

import os
import signal
from collections.abc import Callable
from functools import partial

import harness
import table
from faults import Faults, Traffic, await_members, exporters, hasten_revisions, prepare_sites
from harness import AGGRUN, WORK, expect
from job import UPDATES, Job, day
from postgres import PASSWORD, quoted
from tables import send
from workers import delete_records


def migrate(job: Job, old: str) -> None:
    """Runs the SQL that the release prints, for a role that has the name of the job and could only connect before."""
    job.pipeline["export"] = {"table": "usage", "create": False}
    job.url = job.database.url(job.name, options="sslmode=require")
    job.database.sql(f"""
        CREATE ROLE {quoted(job.name)} LOGIN PASSWORD '{PASSWORD}';
        REVOKE ALL ON DATABASE {quoted(job.database.name)} FROM PUBLIC;
        REVOKE CREATE ON SCHEMA public FROM PUBLIC;
        GRANT CONNECT ON DATABASE {quoted(job.database.name)} TO {quoted(job.name)}""")
    job.database.sql(job.attempt(job.command("schema tables", "--role", job.name, program=old)).stdout)


def expect_never_held_up(job: Job) -> None:
    """Searches the output of all workers and commands so far."""
    for log in WORK.glob(f"{job.name}-*.log"):
        found = [line for line in log.read_text().splitlines() if any(code in line for code in ["export-blocked", "export-taken-over", "export-gap"])]
        expect(not found, f"{log}: {found[:3]}")


def continues(job: Job, old: str) -> str:
    """Only the table has the row of `expired`. The row of `deleted` would return if a worker started over."""
    migrate(job, old)
    want = send(job, [{"expired": 1}])
    job.run(program=old)
    delete_records(job.sink)
    want += send(job, [{"deleted": 2, "withdrawn": 3}], first=1)
    job.run(program=old)
    job.expect_rows(want)
    job.database.sql("DELETE FROM usage WHERE customer = 'deleted'")

    job.call("plan")
    for n, program in enumerate([AGGRUN, old, AGGRUN], 2):
        want += send(job, [{"a": n}], first=n)
        job.run(program=program)
        job.expect_rows([r for r in want if r["customer"] != "deleted"])
    job.call("plan", program=old)

    job.start()
    want += send(job, [{"a": 5}], first=5)
    job.await_rows([r for r in want if r["customer"] != "deleted"])
    job.database.sql(f"SET ROLE {quoted(job.name)}; {table.rewind(job.sink)}")
    job.await_rows(want)
    job.stop()

    job.source["where"] = 'customer != "withdrawn"'
    job.run()
    job.backfill("--withdraw")
    job.run()
    job.expect_rows([r | {"window_status": table.CLOSED} for r in want if r["customer"] != "withdrawn"])
    expect_never_held_up(job)
    return "an upgrade, a rollback, a rewind and a withdrawal need only the privileges that the release printed"


def owned(job: Job, old: str) -> str:
    """The table lacks the index on window_start, as those of 0.6.0 do. The workers may run DDL, but building it would lock the table."""

    def layout() -> object:
        indexes = job.database.sql("SELECT indexdef FROM pg_indexes WHERE schemaname = 'public' ORDER BY 1")
        return indexes, job.database.types("usage"), job.database.types("aggrun_offsets")

    want = send(job, [{"a": 1}])
    job.run(program=old)
    index = job.database.sql("SELECT indexname FROM pg_indexes WHERE tablename = 'usage' AND indexdef LIKE '%(window_start)'")
    job.database.sql(f"DROP INDEX {quoted(index)}")
    before = layout()
    want += send(job, [{"a": 2}], first=1)
    job.run()
    job.expect_rows(want)
    expect(layout() == before, f"the upgrade has changed {before} to {layout()}")

    for n, (creator, successor) in enumerate([(AGGRUN, old), (old, AGGRUN)], 2):
        job.database.sql("DROP TABLE usage")
        job.run(program=creator)
        want += send(job, [{"a": n}], first=n)
        job.run(program=successor)
        job.expect_rows(want)
    expect_never_held_up(job)
    return "an upgrade leaves the tables as they are, and each program continues a table that the other has created"


def rolling(job: Job, old: str) -> str:
    """Three workers are upgraded one by one, rolled back and upgraded again. One of the three is killed instead of stopped."""
    traffic = Traffic(prepare_sites(job, "abc"), seed=1)
    faults = Faults(job, traffic, seed=1)
    migrate(job, old)
    programs = {f"worker{n}": old for n in range(3)}
    mixed_steps = 0
    with traffic.flowing():
        for instance, program in programs.items():
            job.start(instance, program)
        faults.await_workers()
        for program in [AGGRUN, old, AGGRUN]:
            for instance, end in zip(programs, [job.stop, job.kill, job.stop]):
                end(instance)
                job.start(instance, program)
                programs[instance] = program
                faults.await_workers()
                if len({programs[exporter] for exporter in exporters(job)}) > 1:
                    mixed_steps += 1
    hasten_revisions(job)
    want = traffic.rows()
    job.await_rows(want)
    changes = table.expect_no_step_back(job.database)
    expect_never_held_up(job)
    expect(mixed_steps, "the two programs have never exported at the same time")
    return f"{changes} changes of {len(want)} rows, and both programs exported in {mixed_steps} of 9 steps"


def handover(job: Job, old: str) -> str:
    """The exporting worker is stopped, killed and frozen. Each successor has a new name, as the pods of a Deployment do."""
    migrate(job, old)
    want = send(job, [{"a": 1}])
    job.start()
    job.await_rows(want)
    for n, number in enumerate([signal.SIGTERM, signal.SIGKILL, signal.SIGSTOP], 1):
        job.start(f"worker{n}")
        await_members(job)
        want += send(job, [{"a": n}], first=2 * n - 1)
        job.await_rows(want)
        job.until("one worker to export", lambda: len(exporters(job)) == 1)
        [instance] = exporters(job)
        process = job.workers[instance].process
        if number == signal.SIGTERM:
            job.stop(instance)
        elif number == signal.SIGKILL:
            job.kill(instance)
        else:
            process.send_signal(number)
        want += send(job, [{"a": n}], first=2 * n)
        job.await_rows(want)
        expect_never_held_up(job)

    # The frozen worker wakes up, and has to take the sink back from its own successor.
    [successor] = job.workers.keys() - {instance}
    job.kill(successor)
    process.send_signal(signal.SIGCONT)
    want += send(job, [{"a": 7}], first=7)
    job.await_rows(want)
    job.kill(instance)
    want += send(job, [{"a": 8}], first=8)
    job.run()
    job.expect_rows(want)
    expect_never_held_up(job)
    return "no successor of a stopped, killed or frozen worker is taken for a second writer"


def corrected(job: Job, old: str) -> str:
    """In 0.9.0, q1 of 10 and 30 is 5 instead of 10. A backfill has written its first day, and a worker the next two."""

    def expect_totals(in_sink: list[float], latest: list[float]) -> None:
        for topic, want in [(job.sink, in_sink), (job.sink + "-updates", latest)]:
            by_day = {r["time"]: r["total"] for r in harness.results(topic) if r["customer"] == "a"}
            expect([by_day[time] for time in sorted(by_day)] == want, f"{topic} has {by_day}, not {want}")
        in_table = [r["total"] for r in job.database.select("SELECT total FROM usage WHERE customer = 'a' ORDER BY window_start")]
        expect(in_table == latest, f"the table has {in_table}, not {latest}")

    job.pipeline["aggregates"] = {"total": "q1(v)"}
    job.pipeline["sink"]["format"] = "json"
    job.pipeline["updates"] = {"revise": UPDATES["revise"]}
    job.send({"at": day(n) + 3600, "customer": "a", "v": v} for n in range(4) for v in (10, 30))
    job.run("--start", "2025-10-02T00:00:00Z", program=old)
    job.call("backfill", "--from", "2025-10-01", "--to", "2025-10-02", "--overwrite", program=old)
    job.run(program=old)
    expect_totals([5] * 3, [5] * 3)

    # The open day gets the new value, and so does the day that another customer's late record revises.
    job.send({"at": day(n) + 3600, "customer": "b", "v": 1} for n in [2, 4])
    job.run()
    expect_totals([5, 5, 5, 10], [5, 5, 10, 10])

    audit = ["--from", "2025-10-01", "--to", "2025-10-03"]
    expect(job.attempt(job.command("audit", *audit)).returncode == 2, "the audit accepts the old totals")
    job.backfill()
    job.run()
    expect_totals([10] * 4, [10] * 4)
    job.call("audit", *audit)
    return "a backfill replaces the values that the release has got wrong, in the sink, the updates topic and the table"


def count_in_zone(job: Job) -> str:
    """The tables of releases up to 0.7.0 have a column of doubles for a count that names a time zone, and newer ones a bigint."""
    job.pipeline["aggregates"] = {"total": 'count_if(hour($time, "Europe/Berlin") < 8)'}
    want = send(job, [{"a": 1}])
    job.run()
    expect(job.database.types("usage")["total"] == "bigint", "a new table has no bigint for the count")
    job.database.sql("ALTER TABLE usage ALTER total TYPE double precision")
    before = job.database.types("usage")
    want += send(job, [{"a": 1}], first=1)
    job.call("plan")
    job.run()
    job.expect_rows(want)
    job.call("audit", "--from", "2025-10-01", "--to", "2025-10-03")
    expect(job.database.types("usage") == before, "the worker has changed a column")
    return "a table that has doubles for a count continues"


WITH_RELEASE = [continues, owned, rolling, handover, corrected]
CASES: dict[str, Callable[[Job], str]] = {
    **{f"upgrades/{case.__name__}": partial(case, old=os.environ["OLD"]) for case in WITH_RELEASE},
    "upgrades/count-in-zone": count_in_zone,
}
