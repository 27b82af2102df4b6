"""Follows the recipes of "Looking after a table" and "Large tables" in the manual, beside a running worker and with the worker's own role."""

import os
import re

import processes
import tables
from harness import ROOT, WORK, Object, expect
from job import Job
from workers import delete_records

PAGES = "".join((ROOT / "docs" / page).read_text() for page in ("guides/postgresql.md", "reference/databases.md"))
BLOCKS = re.findall(r"^```(\w*)\n(.*?)^```$", PAGES, re.DOTALL | re.MULTILINE)


def follow(job: Job, beginning: str) -> None:
    """Runs the block of the manual that begins with some words. The name of the sink and the present day are the check's own."""
    [(language, text)] = [block for block in BLOCKS if block[1].startswith(beginning)]
    if language == "sql":
        text = text.replace("sink = 'usage'", f"sink = '{job.sink}'").replace("now()", "timestamptz '2026-11-02 12:00Z'")
        job.database.sql(f"SET ROLE app; {text}")
        return
    environment = job.environment() | {"PATH": f"{job.database.server.programs}:{os.environ['PATH']}"}
    processes.run(["bash", "-ec", text], cwd=WORK, env=environment)


def recipes(job: Job) -> str:
    want: list[Object] = []
    days = iter(range(31))

    def await_table() -> None:
        job.await_rows(want, lambda: job.database.rows("metering.usage"))

    def add_day() -> None:
        want.extend(tables.send(job, [{"a": 1, "b": 2}], first=next(days)))
        await_table()

    def back_up_and_restore() -> None:
        follow(job, "pg_dump ")
        add_day()
        follow(job, "psql --dbname ")
        await_table()
        job.database.sql("DROP SCHEMA metering_old CASCADE")

    job.pipeline["export"] = "metering.usage"
    job.database.sql("CREATE SCHEMA metering AUTHORIZATION app")
    job.start()
    add_day()
    add_day()
    delete_records(job.sink)
    back_up_and_restore()

    job.database.sql("UPDATE metering.usage SET total = 0 WHERE window_start = '2025-10-03Z'")
    follow(job, "UPDATE metering.aggrun_offsets")
    await_table()

    follow(job, "CREATE INDEX")
    follow(job, "DELETE FROM")
    del want[:2]  # Only the first day is more than 13 months old.
    add_day()

    follow(job, "BEGIN")
    job.pipeline["aggregates"] |= {"largest": "max(v)"}
    job.stop()
    job.start()
    add_day()
    expect("largest" in job.database.types("metering.usage_2025"), "the partition has not gained the new column")
    back_up_and_restore()
    job.await_cleared("export-blocked")
    return "backing up, restoring, rewinding, indexing, expiring and partitioning work as the guide says"


CASES = {"upkeep/guide": recipes}
