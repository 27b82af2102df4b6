"""Tables that a user has made or named. Whatever a person can fix blocks the export, and no row is skipped."""

import harness
import table
from harness import Object, expect
from job import Job, day
from postgres import quoted


def create(job: Job, columns: str) -> None:
    job.database.sql(f"""SET ROLE app; CREATE TABLE usage (
        window_start timestamptz, window_end timestamptz, window_status text, aggrun_warnings text[], aggrun_sink text, aggrun_id uuid,
        {columns}, PRIMARY KEY (window_end, aggrun_id))""")


def send(job: Job, days: list[dict[str, float]], first: int = 0) -> list[Object]:
    """Sends one value for each customer and day, closes the last day, and returns the expected rows."""
    events: list[Object] = [{"at": day(n) + 60, "customer": customer, "v": v} for n, values in enumerate(days, first) for customer, v in values.items()]
    job.send([*events, {"at": day(first + len(days)) + 30, "customer": "next", "v": 1}])
    if first > 0:
        events.append({"at": day(first) + 60, "customer": "next", "v": 1})
    return [table.row(job.sink, e["at"] - 60, e["at"] - 60 + table.DAY, {"customer": e["customer"], "count": 1, "total": e["v"]}) for e in events]


def own_columns(job: Job) -> str:
    """The user's table lacks the column count, which the export adds."""
    create(job, "note text NOT NULL DEFAULT 'new', total numeric(20, 2), serial bigint GENERATED ALWAYS AS IDENTITY, customer varchar(20)")
    before = job.database.types("usage")
    want = send(job, [{"a": 0.1, "b": 1234567890123.45}])
    job.run()
    job.expect_rows([r | {"note": "new"} for r in want])
    serials = job.database.sql("UPDATE usage SET note = 'paid'; SELECT serial FROM usage ORDER BY customer")
    job.pipeline["aggregates"] = {"total": "sum(v) * 2"}
    job.run()
    job.backfill()
    job.run()
    job.expect_rows([r | {"note": "paid", "total": r["total"] * 2, "window_status": table.CLOSED} for r in want])
    expect(serials == job.database.sql("SELECT serial FROM usage ORDER BY customer"), "a new version has replaced the user's own column")
    expect(job.database.types("usage") == before | {"count": "bigint"}, f"the columns have changed: {job.database.types('usage')}")
    return "numeric is exact, and the user's own columns stay"


def blocked_until(job: Job, want: list[Object], words: list[str], fix: str) -> None:
    job.start()
    problem = job.await_problem("export-blocked", *words)
    expect(problem["severity"] == "error", problem)
    job.database.sql(fix)
    job.await_rows(want)
    job.await_cleared("export-blocked")


def wrong_type(job: Job) -> str:
    create(job, "customer text, count bigint, total date")
    blocked_until(job, send(job, [{"a": 1.5}, {"a": 2}]), ["usage", "total"], "ALTER TABLE usage ALTER total TYPE double precision USING NULL")
    return "a column of the wrong type blocks the export until it is changed"


def narrow_type(job: Job) -> str:
    """A cast would silently cut the customer's name, and round the total."""
    create(job, "customer varchar(3), count bigint, total integer")
    want = send(job, [{"abcdef": 1}, {"a": 2.5}])
    job.start()
    job.await_problem("export-blocked", "usage", "(3)")
    job.database.sql("ALTER TABLE usage ALTER customer TYPE text")
    job.await_problem("export-blocked", "usage", "2.5")
    job.database.sql("ALTER TABLE usage ALTER total TYPE numeric")
    job.await_rows(want)
    return "a value that does not fit its column is neither cut nor rounded"


def constraint(job: Job) -> str:
    create(job, "customer text, count bigint, total double precision CONSTRAINT below_limit CHECK (total < 100)")
    want = send(job, [{"a": 1, "b": 2}, {"a": 500, "b": 3}, {"a": 4, "b": 5}])
    blocked_until(job, want, ["usage", "below_limit"], "ALTER TABLE usage DROP CONSTRAINT below_limit")
    job.database.sql("ALTER TABLE usage DROP COLUMN count")
    job.await_rows([r | {"count": None} for r in want] + send(job, [{"a": 6}], first=3))
    return "a violated constraint blocks the export until it is dropped, and a dropped column is added again"


def templates(job: Job) -> str:
    """Each topic and size has its own table. One table is blocked at first, which must not hold up the others."""
    topics = [f"{job.name}.A", f"{job.name}.b"]
    harness.create_topics(topics, 1, harness.FOR_EVER)
    job.source["topics"] = topics
    job.pipeline |= {"rollups": ["1mo"], "sink": {"topic": "{topic}-{size}", "config": harness.FOR_EVER}, "export": {"to": "billing", "table": "Bills.{topic}_{size}"}}
    want = {}
    for v, topic in enumerate(topics, 1):
        job.send([{"at": day(0) + 60, "customer": "a", "v": v}, {"at": day(31) + 60, "customer": "a", "v": 0}], topic)
        for size, end in [("1d", day(1)), ("1mo", day(31))]:
            want['"Bills".' + quoted(f"{topic}_{size}")] = [table.row(f"{topic}-{size}", day(0), end, {"customer": "a", "total": v})]
    blocked, *others = want
    job.database.sql(f'CREATE SCHEMA "Bills" AUTHORIZATION app; CREATE TABLE {blocked} (owned_by_another_role int)')
    job.start()
    for name in others:
        job.await_rows(want[name], lambda: job.database.rows(name))  # noqa: B023
    job.await_problem("export-blocked", f"{topics[0]}_1d")
    job.database.sql(f"DROP TABLE {blocked}")
    job.await_rows(want[blocked], lambda: job.database.rows(blocked))
    return "{topic}, {size} and a schema name four tables, which are blocked one by one"


def reset(job: Job) -> str:
    """After a reset and its DELETE, the pipeline fills the table again, although the new sink has the same offsets."""
    want = send(job, [{"a": 1, "b": 2}, {"a": 3}])
    job.run()
    output = job.call("reset", "--pipeline", job.name, "--yes")
    job.expect_rows(want)
    groups = {group.group_id for group in harness.ADMIN.list_consumer_groups().result().valid}
    expect(f"aggrun.{job.name}.export" not in groups, "reset has left the export's group")
    statements = [line[line.index("DELETE") :] for line in output.splitlines() if "DELETE FROM" in line]
    expect(statements, f"reset prints no DELETE: {output}")
    job.database.sql("\n".join(statements))
    job.expect_rows([])
    harness.delete_topics(harness.topics() & {job.sink})
    job.pipeline["aggregates"] = {"total": "sum(v) * 2"}
    job.run()
    job.expect_rows([r | {"total": r["total"] * 2} for r in want])
    return "reset leaves the table alone, and prints a DELETE that works"
