"""Follows the recipes of "Looking after a table" in the manual, beside a running worker and with the roles that it names."""

import os
import re

import processes
import tables
from harness import ROOT, WORK, Object, expect
from job import Job, day
from workers import delete_records

GUIDE = (ROOT / "docs/guides/postgresql.md").read_text()
WHOLE_DATABASE = GUIDE.split("\n### Backing up and restoring\n")[1].split("\n### ")[0]
SINGLE_SCHEMA = GUIDE.split("\n### Restoring a single schema or table\n")[1].split("\n### ")[0]
EMPTY = "is empty, although"


def follow(job: Job, beginning: str, section: str = GUIDE) -> None:
    """Runs the block of the manual that begins with some words. The name of the sink and the present day are the check's own."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```$", section, re.DOTALL | re.MULTILINE)
    [(language, text)] = [block for block in blocks if block[1].startswith(beginning)]
    if language == "sql":
        text = text.replace("sink = 'usage'", f"sink = '{job.sink}'").replace("now()", "timestamptz '2026-11-02 12:00Z'")
        job.database.sql(f"SET ROLE app; {text}")
        return
    environment = job.environment() | {"PATH": f"{job.database.server.programs}:{os.environ['PATH']}"}
    environment["ADMIN_DATABASE_URL"] = job.database.admin_url()
    folder = WORK / job.label  # Cases that run side by side must not share their dumps.
    folder.mkdir(exist_ok=True)
    processes.run(["bash", "-ec", text], cwd=folder, env=environment)


def move_to_chunk(job: Job) -> None:
    """Gives the table the layout of a TimescaleDB hypertable, whose rows are in inheriting tables in another schema."""
    job.database.sql("""SET ROLE app; CREATE SCHEMA chunks; CREATE TABLE chunks.one () INHERITS (metering.usage);
        WITH moved AS (DELETE FROM ONLY metering.usage RETURNING *) INSERT INTO chunks.one TABLE moved""")


def export_to_own_schema(job: Job) -> None:
    job.pipeline["export"] = "metering.usage"
    job.database.sql("CREATE SCHEMA metering AUTHORIZATION app")


def hypertable(job: Job) -> str:
    export_to_own_schema(job)
    want = tables.send(job, [{"a": 1, "b": 2}])
    job.run()
    move_to_chunk(job)
    delete_records(job.sink)
    follow(job, "pg_dump ", WHOLE_DATABASE)
    job.database.recreate()
    follow(job, "psql --dbname ", WHOLE_DATABASE)
    want += tables.send(job, [{"a": 3}], first=1)
    log = job.run()
    job.expect_rows(want, "metering.usage")
    expect(EMPTY not in log, f"a complete restore is reported: {log}")
    return "the backup of the guide has the rows that are in another schema"


def lost_rows(job: Job) -> str:
    """The dump of one schema has the offsets of a hypertable, and none of its rows."""
    export_to_own_schema(job)
    job.send([{"at": day(0) + 10, "customer": "early", "v": 1}])
    log = job.run() + job.run()  # The table exists, and no window has closed yet.
    want = tables.send(job, [{"a": 1, "b": 2}])
    want.append(want[0] | {"customer": "early"})
    log += job.run()
    expect(EMPTY not in log, f"a table that has lost nothing is reported: {log}")
    move_to_chunk(job)
    follow(job, "pg_dump ", SINGLE_SCHEMA)
    follow(job, "psql --dbname ", SINGLE_SCHEMA)
    worker = job.start()
    job.until("the log to mention the empty table", lambda: EMPTY in worker.log.read_text())
    job.database.sql("ALTER TABLE metering.usage ADD COLUMN note text")  # This makes the export open the table again.
    job.throughout(10, lambda: job.expect_rows([], "metering.usage"))
    lines = [line for line in worker.log.read_text().splitlines() if EMPTY in line]
    expect(len(lines) == 1, f"the log says {lines}")
    job.database.sql(re.findall(r"`(UPDATE .*?)`", lines[0])[0].replace('\\"', '"'))
    job.await_rows(want, lambda: job.database.rows("metering.usage"))
    return "the log says once that the table is empty, and its statement loads the rows again"


def recipes(job: Job) -> str:
    want: list[Object] = []
    days = iter(range(31))

    def await_table() -> None:
        job.await_rows(want, lambda: job.database.rows("metering.usage"))

    def add_day() -> None:
        want.extend(tables.send(job, [{"a": 1, "b": 2}], first=next(days)))
        await_table()

    def back_up_and_restore() -> None:
        follow(job, "pg_dump ", SINGLE_SCHEMA)
        add_day()
        follow(job, "psql --dbname ", SINGLE_SCHEMA)
        await_table()
        job.database.sql("DROP SCHEMA metering_old CASCADE")

    export_to_own_schema(job)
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


CASES = {"upkeep/guide": recipes, "upkeep/hypertable": hypertable, "upkeep/lost-rows": lost_rows}
