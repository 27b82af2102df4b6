"""An export lives with an administrator's policies, partitions and timeouts, and stays out of the way of other queries."""

import json
import time
from collections.abc import Callable
from contextlib import ExitStack
from functools import partial

import harness
import table
from harness import Object, expect
from job import Job, command_of, day
from ledger import Ledger
from postgres import quoted
from tables import create
from versions import Story

READERS = "SELECT count(*) FROM pg_locks WHERE relation = 'usage'::regclass AND mode = 'AccessShareLock' AND granted"


def row_security(job: Job, policy: str, is_behind_view: bool = False) -> str:
    ledger = Ledger(job)
    ledger.close(2)
    job.run()
    job.database.sql(f"""ALTER TABLE usage OWNER TO judge; GRANT SELECT, INSERT, UPDATE, DELETE ON usage TO app;
        ALTER TABLE usage ENABLE ROW LEVEL SECURITY;
        CREATE POLICY reads ON usage FOR SELECT USING (true);
        CREATE POLICY inserts ON usage FOR INSERT WITH CHECK (true);
        CREATE POLICY updates ON usage FOR UPDATE USING (true);
        {policy}""")
    if is_behind_view:
        job.database.sql("ALTER TABLE usage RENAME TO stored; CREATE VIEW usage WITH (security_invoker) AS TABLE stored; GRANT ALL ON usage TO app")
    job.source["where"] = 'customer != "c1"'
    ledger.close(1)
    job.run()
    # The withdrawal of a row that is already gone deletes nothing either, but must not block the export.
    job.database.sql(f"DELETE FROM usage WHERE customer = 'c1' AND window_start = '{table.stamp(day(0))}'")
    job.backfill("--withdraw")
    job.start()
    want = [r for r in ledger.rows(status=table.CLOSED) if r["customer"] != "c1"]
    job.until("a problem", lambda: job.has_problem("export-blocked"), lambda: table.summary(table.differences(job.database.rows("usage"), want)))
    job.await_problem("export-blocked", "row-level security")
    job.stop()
    job.start()
    job.await_problem("export-blocked", "row-level security")
    job.database.sql(f"CREATE POLICY deletes ON {'stored' if is_behind_view else 'usage'} FOR DELETE USING (true)")
    job.await_rows(want)
    job.await_cleared("export-blocked")
    return "a withdrawal blocks the export until a policy lets it delete its row"


def before_new_column(job: Job) -> Ledger:
    """Fills a table with days and three rollups, and then adds an aggregate to the spec. All windows end with the sixth day."""
    job.pipeline["rollups"] = ["2d", "4d", "8d"]
    ledger = Ledger(job)
    ledger.close(6)
    job.run()
    job.pipeline["aggregates"]["doubled"] = "sum(v) * 2"
    ledger.close(8)
    return ledger


def await_new_column(ledger: Ledger) -> None:
    changed = table.stamp(day(6))
    ledger.job.await_rows([r | {"doubled": r["total"] * 2 if r["window_end"] > changed else None} for r in ledger.rows(1, 2, 4, 8)])
    ledger.job.await_cleared("export-blocked")


def long_query(job: Job) -> str:
    ledger = before_new_column(job)
    samples = 600
    # Every 50 ms, this asks for the lock that a query needs, and counts the times that it would have had to wait.
    sampling = f"""CREATE PROCEDURE pg_temp.sample(INOUT refused int) LANGUAGE plpgsql AS $$ BEGIN
        FOR i IN 1..{samples} LOOP
            BEGIN LOCK usage IN ACCESS SHARE MODE NOWAIT; EXCEPTION WHEN lock_not_available THEN refused := refused + 1; END;
            COMMIT;
            PERFORM pg_sleep(0.05);
        END LOOP;
    END $$; CALL pg_temp.sample(0)"""
    with job.database.session("BEGIN; SELECT count(*) FROM usage;"):
        job.until("the long query", lambda: job.database.sql(READERS) != "0")
        job.start()
        job.await_problem("export-blocked", "usage")
        share = int(job.database.sql(sampling)) / samples
        expect(share < 0.05, f"other readers are blocked {share:.0%} of the time")
    await_new_column(ledger)
    return f"while a new column waits for a long query, other readers are blocked {share:.1%} of the time"


def short_queries(job: Job) -> str:
    ledger = before_new_column(job)
    with ExitStack() as sessions:
        for seconds in [0.19, 0.23, 0.31]:
            sessions.enter_context(job.database.session(rf"SELECT count(*), pg_sleep({seconds}) FROM usage \watch 0.001"))
        job.until("the queries to overlap", lambda: int(job.database.sql(READERS)) >= 3)
        job.start()
        await_new_column(ledger)
    return "a column is added although some short query always has the table"


def create_partitioned(job: Job) -> None:
    job.database.sql(f"""DROP EVENT TRIGGER watch; SET ROLE app;
        CREATE TABLE usage (window_start timestamptz, window_end timestamptz, window_status text, aggrun_warnings text[], aggrun_sink text,
            aggrun_id uuid, PRIMARY KEY (window_end, aggrun_id)) PARTITION BY RANGE (window_end);
        CREATE TABLE usage_old PARTITION OF usage FOR VALUES FROM (MINVALUE) TO ('{table.stamp(day(3))}');
        CREATE TABLE usage_new PARTITION OF usage FOR VALUES FROM ('{table.stamp(day(3))}') TO (MAXVALUE)""")


def bounded_delete(job: Job) -> str:
    """The planner skips the locked partition only if the delete has constant bounds, which TimescaleDB needs too."""
    create_partitioned(job)
    ledger = Ledger(job)
    ledger.close(5)
    job.run()
    want = [r for r in ledger.rows(status=table.CLOSED, since=2) if r["customer"] != "c1" or r["window_start"] < table.stamp(day(3))]
    job.source["where"] = 'customer != "c1"'
    job.start()
    ledger.close(1)
    want += [r for r in ledger.rows(since=5) if r["customer"] != "c1"]
    job.until("the worker to export", lambda: any(r["window_start"] == table.stamp(day(5)) for r in job.database.rows("usage")))
    with job.database.session("BEGIN; LOCK usage_old;"):
        locked = "SELECT count(*) FROM pg_locks WHERE relation = 'usage_old'::regclass AND mode = 'AccessExclusiveLock' AND granted"
        job.until("the lock", lambda: job.database.sql(locked) == "1")
        job.call("backfill", "--from", table.stamp(day(3)), "--to", table.stamp(day(5)), "--overwrite", "--withdraw")
        job.await_rows(want, lambda: job.database.rows("usage_new"))
    return "a withdrawal touches only the partitions of its windows"


def slow_history(job: Job) -> str:
    """A policy makes the oldest rows slow to read, as if the table were large and had no index that begins with the time."""
    ledger = Ledger(job)
    ledger.close(1)
    job.run()
    job.database.sql(f"""ALTER TABLE usage ENABLE ROW LEVEL SECURITY, FORCE ROW LEVEL SECURITY;
        CREATE POLICY slow ON usage USING (CASE WHEN window_end > '{table.stamp(day(1))}' THEN true ELSE pg_sleep(600) IS NOT NULL END)""")
    job.start()
    ledger.export(1)
    job.database.recreate()
    job.await_problem("export-blocked", "Restore")
    return "a table whose age takes too long to find is still written, and is not created again without asking"


def dropped_partition(job: Job, has_updates: bool) -> str:
    """If the refused row is in the updates topic, each attempt still writes the sink's new rows before it fails."""
    create_partitioned(job)
    story = Story(job, customers=4)
    story.live()
    story.add_export()
    if has_updates:
        story.add_updates()
    story.days()
    story.days()
    story.sync()
    job.database.sql("DROP TABLE usage_old")
    story.correct()
    job.await_problem("export-blocked", "partition")
    job.throughout(35, story.days)
    log = job.workers["worker0"].log.read_text()
    cleared = [line for line in log.splitlines() if "Cleared" in line and "export-blocked" in line]
    expect(not cleared, f"the problem was cleared {len(cleared)} times while its cause remained")
    job.database.sql("SET ROLE app;" + command_of(job.await_problem("export-blocked", "default partition")))
    story.sync()
    job.await_cleared("export-blocked")
    return "a backfill of a dropped partition raises one steady problem, whose SQL repairs the table"


def statement_timeout(job: Job, until_end: bool) -> str:
    create(job, "customer text, count bigint, total double precision")
    job.database.sql(f"""ALTER ROLE app IN DATABASE {quoted(job.name)} SET statement_timeout = '2s';
        CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(0.001); RETURN NEW; END $$;
        CREATE TRIGGER slow BEFORE INSERT ON usage FOR EACH ROW EXECUTE FUNCTION slow()""")
    ledger = Ledger(job, customers=2900)
    ledger.close(2)
    del job.pipeline["export"]
    job.run()
    job.pipeline["export"] = "usage"
    if until_end:
        job.run()
    else:
        job.start()
    job.await_rows(ledger.rows())
    job.await_cleared("export-blocked")
    return "5,800 results get past a trigger of 1 ms and a statement_timeout of 2 s"


def serializable(job: Job) -> str:
    """The write takes so long that the worker renews its lease meanwhile, which must not make the two conflict."""
    create(job, "customer text, count bigint, total double precision")
    job.database.sql(f"""ALTER ROLE app IN DATABASE {quoted(job.name)} SET default_transaction_isolation = 'serializable';
        CREATE FUNCTION slow() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN PERFORM pg_sleep(15); RETURN NEW; END $$;
        CREATE TRIGGER slow BEFORE INSERT ON usage FOR EACH ROW EXECUTE FUNCTION slow()""")
    ledger = Ledger(job, customers=1)
    worker = job.start()
    ledger.export(1)
    ledger.export(1)
    expect("could not serialize" not in worker.log.read_text(), f"a write has had a conflict: {worker.log.read_text()[-2000:]}")
    return "slow writes succeed if the role's transactions are serializable"


def idle_tables(job: Job, count: int) -> str:
    job.database.sql("DROP EVENT TRIGGER watch")
    topics = [f"{job.name}.{n}" for n in range(count)]
    harness.create_topics(topics, 1, harness.FOR_EVER)
    job.source["topics"] = topics
    job.pipeline |= {"sink": {"topic": "{topic}-out", "partitions": 1, "config": harness.FOR_EVER}, "export": "{topic}"}
    for topic in topics:
        job.send([{"at": day(n) + 60, "customer": "a", "v": n + 1} for n in range(2)], topic)

    def row(topic: str, n: int) -> Object:
        return table.row(f"{topic}-out", day(n), day(n + 1), {"customer": "a", "total": n + 1})

    def all_rows() -> list[Object]:
        return job.database.select(" UNION ALL ".join(f"TABLE {quoted(topic)}" for topic in topics))

    def transactions() -> int:
        return int(job.database.server.sql("postgres", f"SELECT xact_commit + xact_rollback FROM pg_stat_database WHERE datname = '{job.name}'"))

    rates: list[float] = []

    def is_quiet() -> bool:
        """The server's statistics lag, so the first measurement may still include the loading."""
        began = time.monotonic()
        before = transactions()
        time.sleep(20)
        rates.append(round((transactions() - before) / (time.monotonic() - began), 1))
        return rates[-1] <= 2

    job.start()
    job.until("the tables", lambda: int(job.database.sql("SELECT count(*) FROM pg_tables WHERE schemaname = 'public'")) > count)
    want = [row(topic, 0) for topic in topics]
    job.await_rows(want, all_rows)
    job.until("the database to be left alone", is_quiet, lambda: f"{rates} transactions a second")

    # One table goes back together with the offsets and keeps its identity, as in a physical restore. Another is replaced alone.
    first = quoted(topics[0])
    with_offsets = f"TRUNCATE {first}, aggrun_offsets;" + job.database.dump("--data-only", "--table", first, "--table", "aggrun_offsets")
    alone = job.database.dump("--clean", "--table", quoted(topics[1]))
    for topic, dump in zip(topics, [with_offsets, alone]):
        job.send([{"at": day(2) + 60, "customer": "a", "v": 3}], topic)
        want.append(row(topic, 1))
        job.await_rows(want, all_rows)
        errors = job.database.load(dump, "--single-transaction")
        expect(not errors, errors)
        job.await_rows(want, all_rows)
    return f"{count} idle tables take {rates[-1]} transactions a second, and still notice a restore"


def index(job: Job) -> str:
    ledger = Ledger(job, customers=100)
    ledger.close(200)
    job.run()
    job.expect_rows(ledger.rows())
    job.database.sql("ANALYZE usage")

    def pages(column: str, n: int) -> int:
        query = f"SELECT customer, total FROM usage WHERE aggrun_sink = '{job.sink}' AND {column} = '{table.stamp(day(n))}'"
        plan = json.loads(job.database.sql(f"EXPLAIN (ANALYZE, BUFFERS, FORMAT JSON) {query}"))[0]["Plan"]
        expect(plan["Actual Rows"] == ledger.customers, plan)
        return plan["Shared Hit Blocks"] + plan["Shared Read Blocks"]

    by_start = pages("window_start", 100)
    by_end = pages("window_end", 101)
    outcome = f"a filter on window_start reads {by_start} pages, and one on window_end reads {by_end}"
    expect(by_start <= 2 * by_end, outcome)

    indexes = "SELECT indexrelid::regclass FROM pg_index WHERE indrelid = 'usage'::regclass AND NOT indisprimary"
    job.database.sql(f"DROP INDEX {job.database.sql(indexes)}")
    job.pipeline["aggregates"]["doubled"] = "sum(v) * 2"
    ledger.close(1)
    job.run()
    expect(not job.database.sql(indexes), "the export has built an index on an existing table")
    return outcome


CASES: dict[str, Callable[[Job], str]] = {
    "upkeep/no-policy": partial(row_security, policy=""),
    "upkeep/false-policy": partial(row_security, policy="CREATE POLICY never ON usage FOR DELETE USING (false)"),
    "upkeep/policy-behind-view": partial(row_security, policy="", is_behind_view=True),
    "upkeep/long-query": long_query,
    "upkeep/short-queries": short_queries,
    "upkeep/dropped-partition": partial(dropped_partition, has_updates=False),
    "upkeep/dropped-partition-updates": partial(dropped_partition, has_updates=True),
    "upkeep/bounded-delete": bounded_delete,
    "upkeep/slow-history": slow_history,
    "upkeep/timeout": partial(statement_timeout, until_end=False),
    "upkeep/timeout-until-end": partial(statement_timeout, until_end=True),
    "upkeep/serializable": serializable,
    "upkeep/idle": partial(idle_tables, count=200),
    "upkeep/index": index,
}
