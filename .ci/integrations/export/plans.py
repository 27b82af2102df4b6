"""What `aggrun plan` and the status tell the administrator of a database. Each case follows the printed advice."""

import json
import re
from collections.abc import Callable
from pathlib import Path

import postgres
import table
import tables
from harness import AGGRUN, WORK, expect
from job import Job
from postgres import Database


def advice(job: Job, severity: str, code: str, *words: str) -> str:
    """Returns the SQL of the plan's one finding with a code, which has to mention all the words."""
    planned = job.attempt(job.command("plan", "--format", "json"))
    found = [f for f in json.loads(planned.stdout)["findings"] if f["code"] == code]
    expect(len(found) == 1, f"plan reports {code} {len(found)} times, and ends with {planned.returncode}")
    message: str = found[0]["message"]
    expect(found[0]["severity"] == severity and all(word in message for word in words), found[0])
    expect(code in output_of_plan(job), f"the text of the plan lacks {code}")
    return message.partition("\n")[2]


def output_of_plan(job: Job) -> str:
    planned = job.attempt(job.command("plan"))
    output = planned.stdout + planned.stderr
    expect("Plan: " in planned.stdout and "export-unchecked" not in output, output)
    return output


def expect_no(job: Job, code: str) -> None:
    output = output_of_plan(job)
    expect(code not in output, output)


def row_security(job: Job) -> str:
    want = tables.send(job, [{"a": 1, "b": 2}])
    job.run()
    job.database.sql("""ALTER TABLE usage ENABLE ROW LEVEL SECURITY;
        CREATE POLICY reads ON usage FOR SELECT USING (true);
        CREATE POLICY inserts ON usage FOR INSERT WITH CHECK (true);
        CREATE POLICY updates ON usage FOR UPDATE USING (true)""")
    expect_no(job, "export-denied")  # The role owns the table.
    job.database.sql("ALTER TABLE usage FORCE ROW LEVEL SECURITY")
    job.database.sql(advice(job, "error", "export-denied", "row-level security", "FOR DELETE"))
    job.database.sql("ALTER TABLE aggrun_offsets ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY")
    job.database.sql(advice(job, "error", "export-denied", "row-level security", "aggrun_offsets"))
    expect_no(job, "export-denied")

    job.source["where"] = 'customer != "b"'
    job.run()
    job.backfill("--withdraw")
    job.run()
    job.expect_rows([r | {"window_status": table.CLOSED} for r in want if r["customer"] != "b"])
    return "with the printed policies, a withdrawal deletes its row"


def subscriber(job: Job) -> str:
    """The job's own database subscribes to all tables of another server, to which the job exports."""
    copy = job.database
    with postgres.server() as server:
        server.sql("postgres", "ALTER SYSTEM SET wal_level = logical")
        server.kill()
        server.start()
        job.database = Database(server, job.name, history=False)
        job.url = job.database.url()
        job.database.sql("CREATE PUBLICATION reports FOR ALL TABLES")
        publisher = f"host={server.folder} port={server.port} user=judge dbname={job.name}"
        copy.sql(f"CREATE SUBSCRIPTION reports CONNECTION '{publisher}' PUBLICATION reports")
        try:
            replicate(job, copy)
        finally:
            copy.sql("ALTER SUBSCRIPTION reports DISABLE")
    return "a subscriber stops at a new column, unless it has run the printed statements"


def replicate(job: Job, copy: Database) -> None:
    def failures() -> int:
        ours = "SELECT s.oid FROM pg_subscription s JOIN pg_database d ON d.oid = subdbid WHERE datname = current_database()"
        return int(copy.sql(f"SELECT apply_error_count + sync_error_count FROM pg_stat_subscription_stats WHERE subid IN ({ours})"))

    def await_copy(rows: int) -> None:
        query = "SELECT * FROM usage ORDER BY window_end, aggrun_id"
        want = job.database.select(query)
        expect(len(want) == rows, want)
        job.until("the subscriber to have all rows", lambda: copy.select(query) == want)

    tables.send(job, [{"a": 1}])
    copy.sql(advice(job, "warning", "export-published", "reports", "CREATE TABLE", "REFRESH PUBLICATION"))
    job.run()
    copy.sql("ALTER SUBSCRIPTION reports REFRESH PUBLICATION")
    await_copy(1)
    expect_no(job, "export-published")

    job.pipeline["aggregates"]["most"] = "max(v)"
    copy.sql(advice(job, "warning", "export-published", "reports", "ADD COLUMN"))
    tables.send(job, [{"a": 2}], first=1)
    job.run()
    await_copy(3)
    expect(failures() == 0, "the subscriber has stopped despite the advice")

    job.pipeline["aggregates"]["least"] = "min(v)"
    ignored = advice(job, "warning", "export-published", "least")
    tables.send(job, [{"a": 3}], first=2)
    job.run()
    job.until("the subscriber to stop", failures)
    copy.sql(ignored)
    await_copy(5)


def anonymous(job: Job) -> str:
    """New tables in the schema public are granted to anon, as in a default installation of Supabase."""

    def readable() -> list[str]:
        return [name for name in ["usage", "aggrun_offsets"] if job.database.server.psql(job.name, f"SET ROLE anon; TABLE {name}").returncode == 0]

    want = tables.send(job, [{"a": 1}])
    job.database.sql("CREATE ROLE anon NOINHERIT; CREATE SCHEMA billing AUTHORIZATION app")
    expect_no(job, "export-exposed")
    job.database.sql("ALTER DEFAULT PRIVILEGES FOR ROLE app IN SCHEMA public GRANT ALL ON TABLES TO anon")
    job.pipeline["export"] = "billing.usage"
    expect_no(job, "export-exposed")

    job.pipeline["export"] = "usage"
    for_new_tables = advice(job, "warning", "export-exposed", "public.usage and public.aggrun_offsets")
    job.run()
    expect(len(readable()) == 2, "the warning was a false alarm")
    job.database.sql(advice(job, "warning", "export-exposed", "public.usage and public.aggrun_offsets"))
    expect(not readable(), "anon can still read the existing tables")
    expect_no(job, "export-exposed")

    job.database.sql("DROP TABLE usage, aggrun_offsets;" + for_new_tables)
    expect_no(job, "export-exposed")
    job.run()
    job.expect_rows(want)
    expect(not readable(), "anon can read the new tables")
    return "the printed statements keep anon out of existing tables and new ones"


def other_writer(job: Job) -> str:
    tables.send(job, [{"a": 1}])
    job.run()
    expect_no(job, "export-taken-over")
    offsets = job.database.rows("aggrun_offsets")
    planned = job.attempt(job.command("plan", "--group", "staging")).stdout
    words = ["warning[export-taken-over]", f"aggrun.{job.name}.export@", f"staging.{job.name}.export@"]
    expect(all(word in planned for word in words), f"plan does not name both writers: {planned}")
    expect(job.database.rows("aggrun_offsets") == offsets, "plan has changed the offsets")
    return "plan warns of the lease of another group, and not of its own"


def further_pipelines(job: Job, count: int) -> Path:
    """Writes a spec with copies of the job's pipeline. Each has sinks and a table of its own in the same database."""
    spec = json.loads(job.spec().read_text())
    original = spec["pipelines"].pop(job.name)
    for n in range(count):
        name = f"{job.name}-{n}"
        spec["pipelines"][name] = original | {"sink": original["sink"] | {"topic": name + "-{size}"}, "export": f"usage_{n}"}
    path = WORK / f"{job.name}-further.json"
    path.write_text(json.dumps(spec))
    return path


def one_card(job: Job) -> str:
    job.pipeline["rollups"] = ["1mo"]
    job.worker_flags = ["-f", str(further_pipelines(job, 4))]
    tables.send(job, [{"a": 1}])
    worker = job.start()
    names = ["usage", *(f"usage_{n}" for n in range(4))]
    job.until("all tables to have rows", lambda: all(job.database.rows(name) for name in names))

    def expect_cards(sinks: int, causes: list[str]) -> None:
        def is_settled() -> bool:
            messages = [e["message"] for p in worker.problems() or [] if p["code"] == "export-blocked" for e in p["examples"]]
            return len(messages) == sinks and all(any(cause in message for cause in causes) for message in messages)

        job.until(f"{sinks} sinks to be blocked by {causes}", is_settled)
        cards = re.findall(r'<article [^>]*data-code="export-blocked"', worker.get("/", "text/html"))
        expect(len(cards) == len(causes), f"the page has {len(cards)} cards for {causes}")
        for addresses in [[worker.url], [worker.url, worker.url]]:  # With several addresses, the command merges their JSON.
            text = job.attempt([AGGRUN, "status", *addresses]).stdout
            expect(all(text.count(cause) == 1 for cause in causes), f"{causes} should each be explained once:\n{text}")

    job.database.set_open(False)
    expect_cards(10, ["too many connections"])
    page = worker.get(f"/?pipeline={job.name}", "text/html")
    expect(page.index('data-key="exports"') < page.index('data-key="results"'), "the export's table is below the charts")
    details = job.attempt([AGGRUN, "status", worker.url, "--pipeline", job.name]).stdout
    expect(details.partition("RECENT EVENTS")[0].count("too many connections") == 1, details)

    job.database.set_open(True)
    job.database.sql("ALTER TABLE usage_0 ADD CONSTRAINT small_totals CHECK (total < 2); REVOKE INSERT ON usage_1 FROM app")
    tables.send(job, [{"a": 2}], first=1)
    expect_cards(2, ["small_totals", "permission denied"])

    # The same fault in two tables needs two repairs.
    job.database.sql("ALTER TABLE usage_0 DROP CONSTRAINT usage_0_pkey; ALTER TABLE usage_1 DROP CONSTRAINT usage_1_pkey")
    job.until("each table to be explained", lambda: job.attempt([AGGRUN, "status", worker.url]).stdout.count("has no key") == 2)
    return "an outage of ten sinks in five pipelines has one card, and two causes have two"


def wide_table(job: Job) -> str:
    job.pipeline["aggregates"] = {f"total_{n}": f"sum(v) * {n}" for n in range(1, 41)}
    tables.send(job, [{"a": 1}])
    text = output_of_plan(job)
    expect("columns ...);" in text and '"total_40" double precision' not in text, text)
    findings = json.loads(job.attempt(job.command("plan", "--format", "json")).stdout)["findings"]
    expect(any('"total_40" double precision' in f["message"] for f in findings), findings)
    return "the text of a plan abbreviates a wide table, and its JSON does not"


CASES: dict[str, Callable[[Job], str]] = {
    "plans/row-security": row_security,
    "plans/subscriber": subscriber,
    "plans/anonymous": anonymous,
    "plans/other-writer": other_writer,
    "plans/one-card": one_card,
    "plans/wide-table": wide_table,
}
