"""`aggrun audit` passes a healthy table, names exactly the damaged rows, and prints repairs that bring the right rows back.

A finding is written as in "2 c1 different": the number of the day on which its window begins, its customer and its verdict.
"""

import datetime
import json
import os
import shlex
from collections.abc import Callable, Iterable
from functools import partial

import access
import harness
import table
import tables
import values
import workers
from harness import AGGRUN, Object, expect
from job import FIRST_DAY, UPDATES, Job, day, remaining
from ledger import Ledger
from postgres import PASSWORD, quoted
from workers import delete_records

EVERYTHING = ["--from", "earliest", "--to", "latest"]


def brief(finding: Object) -> str:
    start = datetime.datetime.fromisoformat(finding["window_start"]).timestamp()
    return f"{int(start - FIRST_DAY) // table.DAY} {(finding['group'] or {}).get('customer')} {finding['verdict']}"


def on(days: Iterable[int], verdict: str) -> list[str]:
    """Returns a finding for each customer of a ledger on some days."""
    return [f"{n} c{c} {verdict}" for n in days for c in range(4)]


def where(n: int, customer: str) -> str:
    return f"WHERE window_start = '{table.stamp(day(n))}' AND customer = '{customer}'"


def audit(job: Job, want: list[str], *flags: str, code: int | None = None, says: str = "") -> Object:
    """Checks all findings of an audit, and returns its summary. By default, it has to pass exactly if it has no finding."""
    ran = job.attempt(job.command("audit", *EVERYTHING, "--format", "json", *flags))
    output = ran.stdout[:1500] + ran.stderr[-1500:]
    if code is None:
        code = 2 if want else 0
    expect(ran.returncode == code, f"the audit exits with {ran.returncode}, want {code} and {want}: {output}")
    *findings, last = [json.loads(line) for line in ran.stdout.split("\n") if line]
    got = sorted(map(brief, findings))
    expect(got == sorted(want), f"the audit finds {got}, want {sorted(want)}: {output}")
    expect(says in ran.stdout, f"the audit does not say {says!r}: {output}")
    return last["summary"]


def closed_rows(job: Job) -> list[Object]:
    return [r for r in job.database.rows("usage") if r["window_status"] != "partial"]


def expect_pass(job: Job) -> None:
    """Checks that an audit passes, and that it has counted every row."""
    summary = audit(job, [])
    equal = sum(sink["equal"] for size in summary["sizes"] for sink in size["sinks"] if sink.get("table"))
    expect(equal == len(closed_rows(job)) and not summary.get("repairs"), f"the table has {len(closed_rows(job))} rows: {summary}")


def repair(job: Job, summary: Object) -> None:
    expect(summary.get("repairs"), f"the audit prints no repair: {summary}")
    for step in summary["repairs"]:
        if step["kind"] == "sql":
            job.database.sql("SET ROLE app; " + step["command"])
        else:
            job.attempt([AGGRUN, *shlex.split(step["command"])[1:]], code=0)
    job.run()


def damage(job: Job, sql: str, want: list[str], is_in_kafka: bool = True) -> None:
    """Damages a healthy table. The repairs have to bring its rows back, and must not write to Kafka if that has the results."""
    expect_pass(job)
    before = [r | {"window_status": table.CLOSED} for r in closed_rows(job)]
    job.database.sql(sql)
    summary = audit(job, want)
    expect(not is_in_kafka or all(step["kind"] == "sql" for step in summary.get("repairs", [])), f"only the table is wrong: {summary}")
    repair(job, summary)
    table.expect_equal(f"the table after {summary['repairs']}", closed_rows(job), before)
    expect_pass(job)


def exported(job: Job, days: int = 4) -> Ledger:
    ledger = Ledger(job)
    ledger.close(days)
    job.run()
    return ledger


def copy(n: int, customer: str, status: str = "final") -> str:
    """Returns a statement that copies a row of c0 under a new id."""
    same = "window_start, window_end, aggrun_sink, count, total"
    return f"""INSERT INTO usage ({same}, aggrun_id, customer, window_status)
        SELECT {same}, gen_random_uuid(), '{customer}', '{status}' FROM usage {where(n, "c0")};"""


def rows(job: Job) -> str:
    exported(job)
    changes = {
        f"UPDATE usage SET total = total + 0.000001 {where(0, 'c0')}": ["0 c0 different"],
        f"UPDATE usage SET total = NULL {where(0, 'c1')}": ["0 c1 different"],
        f"UPDATE usage SET total = 'NaN' {where(0, 'c2')}": ["0 c2 different"],
        f"UPDATE usage SET count = 2 {where(0, 'c3')}": ["0 c3 different"],
        f"UPDATE usage SET customer = 'C1' {where(1, 'c1')}": ["1 c1 different"],
        f"UPDATE usage SET window_status = 'partial' {where(1, 'c2')}": ["1 c2 extra"],
        f"UPDATE usage SET window_status = 'revised', total = 0 {where(1, 'c3')}": ["1 c3 different"],
        f"DELETE FROM usage {where(3, 'c1')}": ["3 c1 missing"],
        copy(0, "ghost"): ["0 ghost extra"],
        copy(2, "c0"): ["2 c0 extra"],
        copy(3, "stale", "partial"): ["3 stale extra"],
    }
    damage(job, ";".join(changes), [finding for findings in changes.values() for finding in findings])
    return "changed, deleted, doubled, extra and partial rows are named and repaired"


def own_column(job: Job, change: str, verdicts: list[str]) -> str:
    exported(job)
    damage(job, f"UPDATE usage SET {change} {where(1, 'c1')}", [f"1 c1 {verdict}" for verdict in verdicts])
    return f"a row with {change} is repaired"


OWN_COLUMNS = {
    "start": ("window_start = window_start + '1h'", ["different"]),
    "end": ("window_end = window_end - interval '1h'", ["missing", "extra"]),
    "id": ("aggrun_id = gen_random_uuid()", ["missing", "extra"]),
    "sink": ("aggrun_sink = 'other'", ["missing"]),
    "status": ("window_status = 'paid'", ["different"]),
    "warning": ("aggrun_warnings = '{bad-records}'", ["different"]),
    "unknown-warning": ("aggrun_warnings = '{disputed}'", ["different"]),
}

# Each column has a formula, a type, and a wrong value.
TYPES = {
    "cents": ("sum(v)", "numeric(8, 2)", "10.39"),
    "single": ("sum(v)", "real", "10.39991"),
    "cash": ("sum(v)", "money", "10.41"),
    "price": ("sum(v)", "price", "10.3"),
    "digits": ("sum(v)", "text", "'10.4'"),
    "whole": ("count(v)", "smallint", "2"),
    "flag": ("max(v) > 5", "boolean", "false"),
    "seen": ("last_time(v)", "timestamptz(0)", "seen + '1s'"),
    "took": ("sum(v)", "interval", "'10s'"),
    "padded": ("last(plan)", "char(8)", "'gol'"),
    "tier": ("last(plan)", "tier", "'free'"),
    "document": ("last(plan)", "jsonb", "'null'"),
    "verbatim": ("last(plan)", "json", "'1'"),
    "account": ("last(uid)", "uuid", "gen_random_uuid()"),
    "address": ("last(ip)", "inet", "'2001:db8::2'"),
    "due": ("last(date)", "date", "due + 1"),
    "zip": ("last(code)", "integer", "8"),
    "label": ("last(version)", "label", "'1.1'"),
}


def types(job: Job) -> str:
    """There is a customer for each column, in whose row that column is damaged."""
    job.database.sql("CREATE DOMAIN price AS numeric(8, 1); CREATE DOMAIN label AS text; CREATE TYPE tier AS ENUM ('free', 'gold')")
    tables.create(job, "customer varchar(20), note text DEFAULT 'new', " + ", ".join(f"{name} {t}" for name, (_, t, _) in TYPES.items()))
    job.pipeline["aggregates"] = {name: formula for name, (formula, _, _) in TYPES.items()}
    event: Object = {"v": 10.3999, "plan": "gold", "uid": "AB" * 16, "ip": "2001:DB8:0::1", "date": "2025-10-02", "code": "007", "version": "1.10"}
    job.send(event | {"at": day(n) + 60.75, "customer": name} for n in range(2) for name in TYPES)
    job.run()
    damage(job, ";".join(f"UPDATE usage SET {name} = {wrong} {where(0, name)}" for name, (_, _, wrong) in TYPES.items()), [f"0 {name} different" for name in TYPES])
    return f"values are compared as columns of {len(TYPES)} types store them"


def arrays(job: Job, sink_format: str, column_type: str) -> str:
    """Each customer has the same arrays, apart from one who has none, and each row is damaged in another way."""
    tables.create(job, f"customer text, mean_wave_each {column_type}")
    del job.pipeline["aggregates"]
    job.source["fields"] = ["*[:]"]
    job.pipeline |= {"operations": ["mean", "count"], "min_sample_size": 1, "sink": {"topic": job.sink, "format": sink_format, "config": harness.FOR_EVER}}
    changes = {
        "changed": ("mean_wave_each[3] = 7", ["mean_wave_each[2]"]),
        "filled": ("mean_wave_each[2] = 'NaN'", ["mean_wave_each[1]"]),
        "emptied": ("count_wave_each[1] = NULL", ["count_wave_each[0]"]),
        "longer": ("mean_wave_each[5] = NULL", ["mean_wave_each[4]"]),
        "lost": ("mean_wave_each = NULL", ["mean_wave_each"]),
        "none": ("mean_wave_each = '{1}'", ["mean_wave_each"]),
    }
    wave = [10.3999, None, -1e-7, 1e30]
    job.send({"at": day(n) + 60, "customer": name, "wave": [] if name == "none" else wave} for n in range(2) for name in changes)
    job.run()
    expect_pass(job)
    job.database.sql(";".join(f"UPDATE usage SET {change} {where(0, name)}" for name, (change, _) in changes.items()))
    printed = job.attempt(job.command("audit", *EVERYTHING, "--format", "json"), code=2).stdout
    *findings, last = [json.loads(line) for line in printed.split("\n") if line]
    got = {finding["group"]["customer"]: finding["fields"] for finding in findings}
    expect(got == {name: fields for name, (_, fields) in changes.items()}, f"the audit finds {got}")
    text = job.attempt(job.command("audit", *EVERYTHING), code=2).stdout
    expect("mean_wave_each[2]: -" in text and " from the source and in Kafka, 7 in the table" in text, text)
    repair(job, last["summary"])
    expect_pass(job)
    return f"the wrong elements in a column of {column_type} are named and repaired"


def settings(job: Job) -> str:
    """These settings change how the server prints and reads values. Its time zone is odd in every case."""
    for setting in ["extra_float_digits = -10", "datestyle = German", "intervalstyle = iso_8601", "default_transaction_isolation = serializable", "quote_all_identifiers = on"]:
        job.database.sql(f"ALTER ROLE app IN DATABASE {quoted(job.name)} SET {setting}")
    return types(job) + ", whatever the server's settings"


def pooler(job: Job) -> str:
    with access.pgbouncer(job.database.server, "app") as port:
        job.url = job.database.url(host="localhost", port=port, options=access.verified(job.database.server))
        return settings(job) + ", through PgBouncer"


def shared_table(job: Job) -> str:
    """Two topics with two sizes each give four sinks. Some of their rows have the same customer and window."""
    other = job.name + "-other"
    harness.create_topics([other], 1, harness.FOR_EVER)
    job.source["topics"].append(other)
    job.pipeline |= {"rollups": ["2d"], "sink": {"topic": "{topic}-{size}", "config": harness.FOR_EVER}}
    job.send(({"at": day(n) + 60, "customer": "c1", "v": 500} for n in range(7)), other)
    exported(job)
    damage(job, f"DELETE FROM usage {where(2, 'c1')} AND aggrun_sink IN ('{other}-1d', '{job.name}-2d')", ["2 c1 missing"] * 2)
    damage(job, f"UPDATE usage SET aggrun_sink = '{other}-1d' {where(3, 'c2')}", ["3 c2 different"])
    job.database.sql(copy(1, "foreign") + f"UPDATE usage SET aggrun_sink = 'another-pipeline' {where(1, 'foreign')}")
    job.database.sql(f"DELETE FROM usage WHERE aggrun_sink = '{other}-2d'")
    audit(job, [], "--window", "1d")
    return "each sink of a shared table is compared with its own rows"


def live(job: Job) -> str:
    job.pipeline["updates"] = UPDATES
    ledger = Ledger(job)
    ledger.close(4)
    job.start()
    job.await_rows(ledger.rows(), partial(closed_rows, job))
    job.until("a partial row", lambda: len(job.database.rows("usage")) > len(ledger.rows()))
    expect_pass(job)
    summary = audit(job, ["4 c0 unchecked"], "--to", table.stamp(day(5)))
    expect(not summary.get("repairs"), f"an open window needs no repair: {summary}")
    job.database.sql(copy(4, "ghost"))
    audit(job, ["4 c0 unchecked", "4 ghost unchecked"], "--to", table.stamp(day(5)))
    return "the rows of an open window are unchecked, and never extra"


def revised(job: Job, expired: list[str], is_backfilled: bool) -> str:
    """Revised and final rows are damaged after the topics with the suffixes in `expired` have lost all their records."""
    job.pipeline["updates"] = UPDATES
    ledger = exported(job)
    ledger.send([{"at": day(1) + 60, "customer": customer, "v": 100} for customer in ["c1", "c2", "c3", "late"]])
    job.run()
    if is_backfilled:
        job.backfill()
        job.run()
    for suffix in expired:
        delete_records(job.sink + suffix)
    table.expect_equal("the table", closed_rows(job), ledger.rows(status=table.CLOSED))
    # The revised row of c1 gets its first version back, which the sink may still have.
    changes = [f"UPDATE usage SET total = total - 100, count = 1 {where(n, 'c1')}; DELETE FROM usage {where(n, 'c2')};" for n in (1, 2)]
    want = ["1 c1 different", "1 c2 missing", "2 c1 different", "2 c2 missing", "3 ghost extra"]
    damage(job, "".join(changes) + copy(3, "ghost"), want, is_in_kafka="-updates" not in expired)
    return "wrong rows get their last revision back"


def expired_input(job: Job) -> str:
    """Only the table still has a revision, which a second stage has never seen."""
    job.pipeline["updates"] = UPDATES
    ledger = exported(job)
    ledger.send([{"at": day(1) + 60, "customer": "c1", "v": 100}])
    second = workers.stage(job.sink, job.name + "-all", "1d", idle="off", aggregates={"total": "sum(total)"})
    path = harness.WORK / f"{job.name}-all.json"
    path.write_text(json.dumps({"pipelines": {job.name + "-all": second}}))
    job.run("-f", str(path))
    delete_records(job.sink + "-updates")
    repair(job, audit(job, ["1 None different"], "-f", str(path)))
    audit(job, [], "-f", str(path))
    return "the second stage is repaired after the revision of its input has expired"


def withdrawn(job: Job) -> str:
    exported(job)
    job.database.sql(f"CREATE TABLE saved AS SELECT * FROM usage {where(1, 'c1')}")
    job.source["where"] = 'customer != "c1"'
    repair(job, audit(job, [f"{n} c1 extra" for n in range(4)]))
    damage(job, "INSERT INTO usage TABLE saved", ["1 c1 extra"])
    return "a withdrawn result has to leave the table, and stay away"


def removed_warning(job: Job) -> str:
    job.pipeline["max_groups"] = 1
    exported(job, days=1)
    allow = ["--allow", "too-many-groups"]
    audit(job, ["0 c0 equal"])
    job.database.sql("UPDATE usage SET aggrun_warnings = NULL")
    repair(job, audit(job, ["0 c0 different"], *allow))
    audit(job, ["0 c0 equal"], *allow, code=0)
    delete_records(job.sink)
    audit(job, ["0 c0 equal"], says="too-many-groups")
    return "a row that has lost its warning differs, even if the warning is allowed"


def expired_sink(job: Job) -> str:
    ledger = exported(job)
    delete_records(job.sink)
    expect_pass(job)
    audit(job, on(range(4), "unchecked"), "--no-database", "--from", table.stamp(day(0)))
    ledger.send([{"at": day(3) + 60, "customer": "c1", "v": 100}])
    job.database.sql(f"DELETE FROM usage {where(1, 'c1')}; UPDATE usage SET total = NULL {where(2, 'c1')};" + copy(0, "ghost"))
    repair(job, audit(job, ["0 ghost extra", "1 c1 missing", "2 c1 different", "3 c1 different"], says="last copy"))
    job.expect_rows(ledger.rows(status=table.CLOSED))
    expect_pass(job)
    return "without results in Kafka, the table is compared with the source"


def expired_source(job: Job) -> str:
    exported(job)
    delete_records(job.sink)
    delete_records(job.name, {0: 5})  # The first day is gone, and one record of the second.
    audit(job, [])
    summary = audit(job, ["0 None unchecked"], "--from", table.stamp(day(0)))
    expect(not summary.get("repairs"), f"the last copy of a result must stay: {summary}")
    return "rows whose records have expired are never extra"


def gained_field(job: Job, is_expired: bool) -> str:
    ledger = exported(job)
    if is_expired:
        delete_records(job.sink)
    job.pipeline["aggregates"]["most"] = "max(v)"
    audit(job, [], says="not compared: most")
    ledger.close(1)
    job.run()
    if is_expired:  # Without Kafka, nothing tells a new column from one that somebody has emptied.
        repair(job, audit(job, on(range(4), "different")))
    else:
        audit(job, [], says="not compared: most")
    damage(job, f"UPDATE usage SET most = NULL {where(4, 'c1')}", ["4 c1 different"])
    return "a new column is left out for the results that are known to be older"


def behind(job: Job) -> str:
    """At first a constraint blocks the export, and then no worker runs."""
    ledger = exported(job)
    job.database.sql("ALTER TABLE usage ADD CONSTRAINT frozen CHECK (false) NOT VALID")
    ledger.close(1)
    job.start()
    job.await_problem("export-blocked", "frozen")
    job.until("the results", lambda: len(remaining(job.sink)) == len(ledger.rows()))
    summary = audit(job, on([4], "unchecked"), says="behind")
    expect(not summary.get("repairs"), f"no repair helps a blocked export: {summary}")
    audit(job, [], "--to", table.stamp(day(4)))
    job.stop()
    job.database.sql(f"ALTER TABLE usage DROP CONSTRAINT frozen; DELETE FROM usage {where(1, 'c1')}")
    repair(job, audit(job, ["1 c1 missing", *on([4], "unchecked")], says="behind"))
    expect_pass(job)
    return "an export that is behind does not pass, and does not hide damage to older rows"


def old_dump(job: Job) -> str:
    """Only the table is restored. Kafka has lost one of the two days that the dump lacks."""
    job.database.sql("DROP EVENT TRIGGER watch")  # The dump would find its own trigger there already.
    ledger = exported(job)
    dump = job.database.dump("--clean", "--table", "usage")
    ledger.close(1)
    job.run()
    delete_records(job.sink)
    ledger.close(1)
    job.run()
    damage(job, dump, on([4, 5], "missing"), is_in_kafka=False)
    return "the rows that an old dump lacks are named and brought back"


def dropped_column(job: Job, is_expired: bool) -> str:
    exported(job)
    if is_expired:
        delete_records(job.sink)
    damage(job, "ALTER TABLE usage DROP COLUMN total", on(range(4), "different"), is_in_kafka=not is_expired)
    return "a dropped column is not taken for a new field"


def warned_customers(job: Job) -> list[str]:
    return sorted(r["customer"] for r in closed_rows(job) if r["aggrun_warnings"])


def dismissed(job: Job) -> str:
    job.pipeline["updates"] = UPDATES
    ledger = exported(job)
    job.send([{"at": day(1), "customer": "c1", "v": "many"}])
    job.run()
    expect(warned_customers(job) == ["c0", "c1", "c2", "c3"], f"no revision has marked the day: {closed_rows(job)}")
    job.source["dismiss"] = [r["position"] for r in audit(job, on([1], "equal"))["rejected"]]
    repair(job, audit(job, on([1], "different")))
    expect_pass(job)
    ledger.send([{"at": day(1), "customer": "c1", "v": 100}])
    job.run()
    table.expect_equal("the revised table", closed_rows(job), ledger.rows(status=table.CLOSED))
    expect_pass(job)
    return "a late bad record marks its day until it is dismissed, and no revision brings the warning back"


def outdated_winner(job: Job) -> str:
    job.pipeline["top"] = {"n": 1, "by": "total"}
    exported(job)
    job.send([{"at": day(1), "customer": "c1", "v": v} for v in ("many", 100)])
    job.backfill("--withdraw")
    job.run()
    expect(warned_customers(job) == ["c1", "c3"], f"both winners need the warning: {closed_rows(job)}")
    job.source["dismiss"] = [r["position"] for r in audit(job, ["1 c1 equal", "1 c3 unchecked"])["rejected"]]
    repair(job, audit(job, ["1 c1 different", "1 c3 extra"]))
    expect_pass(job)
    return "a winner that is kept for a bad record has the warning, and is withdrawn after dismiss"


def dropped_table(job: Job) -> str:
    exported(job)
    job.database.sql("DROP TABLE usage")
    audit(job, on(range(4), "unchecked"), says="does not exist")
    job.run()
    damage(job, "TRUNCATE usage", on(range(4), "missing"))
    return "neither a dropped table nor an empty one passes"


def unreadable(job: Job) -> str:
    def expect_refusal(cause: str) -> None:
        ran = job.attempt(job.command("audit", *EVERYTHING))
        expect(ran.returncode == 1 and cause in ran.stderr and "billing" in ran.stderr, f"want exit code 1 and {cause!r}: {ran}")
        audit(job, [], "--no-database")

    exported(job)
    job.database.sql("REVOKE SELECT ON usage FROM app")
    expect_refusal("permission")
    job.database.set_open(False)
    expect_refusal("connections")
    job.url = job.database.url(password=PASSWORD + "x")
    expect_refusal("password")
    job.url = ""
    expect_refusal("DATABASE_URL")
    return "a table that cannot be read ends the audit with 1, and with the cause"


def odd_values(job: Job, fill: Callable[[Job], str]) -> str:
    """Audits what a case of values.py leaves. Every row then gets a new id, so that each has to be deleted and written again."""
    fill(job)
    expect_pass(job)
    before = [r | {"window_status": table.CLOSED} for r in closed_rows(job)]
    job.database.sql("UPDATE usage SET aggrun_id = gen_random_uuid()")
    text = job.attempt(job.command("audit", *EVERYTHING)).stdout
    expect(f"0 equal, {len(before)} missing, {len(before)} extra" in text and "\0" not in text, text[:3000])
    printed = job.attempt(job.command("audit", *EVERYTHING, "--format", "json")).stdout
    lines = [json.loads(line) for line in printed.split("\n") if line]
    repair(job, lines[-1]["summary"])
    job.expect_rows(before)
    expect_pass(job)
    return f"{len(before)} unusual rows are equal, and can be repaired"


def tens(job: Job, days: Iterable[int], customers: str = "ab") -> None:
    """Gives each customer four records of 10 a day, and opens the next day with a record of a third customer."""
    numbers = list(days)
    job.send({"at": day(n) + hour * 3600, "customer": c, "v": 10} for n in numbers for hour in (3, 9, 15, 21) for c in customers)
    job.send([{"at": day(numbers[-1] + 1) + hour * 3600, "customer": "clock", "v": 0} for hour in (0.5, 2.5)])


def send_late(job: Job, v: int = 7) -> None:
    job.send([{"at": day(1) + 4 * 3600, "customer": "a", "v": v}])


def run_script(job: Job, *flags: str, specs: Iterable[str] = ()) -> list[Object]:
    """Runs the repairs that need no review, as the guide's script does, and then a worker. Returns all the printed repairs."""
    ran = job.attempt(job.command("audit", *EVERYTHING, "--format", "json", *specs, *flags), code=2)
    repairs = json.loads(ran.stdout.strip().rpartition("\n")[2])["summary"].get("repairs") or []
    for step in repairs:
        if not step.get("review"):
            job.attempt([AGGRUN, *shlex.split(step["command"])[1:]], code=0)
    job.run(*specs)
    return repairs


def expect_total(job: Job, condition: str, want: int, repairs: list[Object]) -> None:
    got = job.database.sql(f"SELECT sum(total) FROM usage {condition}")
    expect(got and float(got) == want, f"the rows {condition} add up to {got or 'nothing'}, want {want}, after the unmarked ones of {repairs}")


def expect_reviewed_backfill(repairs: list[Object]) -> None:
    expect(any(step["kind"] == "shell" and step.get("review") for step in repairs), f"want a backfill that needs review: {repairs}")


def renamed_sink(job: Job, program: str) -> str:
    """The new sink lacks days 0 and 1, whose rows the table has under the name of the old one."""
    tens(job, [0, 1])
    job.run(program=program)
    job.pipeline["sink"]["topic"] = job.name + "-new-{size}"
    tens(job, [2, 3])
    job.run(program=program)
    job.run()
    repairs = run_script(job, "--from", table.stamp(day(0)))
    expect_total(job, "WHERE customer = 'a'", 160, repairs)
    expect_reviewed_backfill(repairs)
    return "no script adds the days of the old sink to the table again"


def renamed_at_noon(job: Job) -> str:
    """The old sink has given day 1 partial rows, and the new one gives it final rows."""
    job.pipeline["updates"] = {"every": UPDATES["every"]}
    tens(job, [0])
    job.send({"at": day(1) + hour * 3600, "customer": "a", "v": 10} for hour in (3, 9))
    job.run()
    job.pipeline["sink"]["topic"] = job.name + "-new-{size}"
    job.send([*({"at": day(1) + hour * 3600, "customer": "a", "v": 10} for hour in (15, 21)), {"at": day(2) + 9000, "customer": "clock", "v": 0}])
    job.run()
    expect_total(job, where(1, "a"), 60, [])
    second_day = ("--from", table.stamp(day(1)), "--to", table.stamp(day(2)))
    repair(job, audit(job, ["1 a extra", "1 clock extra"], *second_day))
    expect_total(job, where(1, "a"), 40, [])
    audit(job, [], *second_day)
    return "the partial rows of the old sink are extra, and the printed SQL deletes them"


def corrected_row(job: Job, flags: list[str]) -> str:
    tens(job, range(3))
    job.run()
    job.database.sql(f"UPDATE usage SET total = 30 {where(1, 'b')}")
    send_late(job)
    repairs = run_script(job, *flags)
    expect_total(job, where(1, "b"), 30, repairs)
    expect_reviewed_backfill(repairs)
    return "a row that was corrected by hand survives another customer's late record"


def corrected_later_row(job: Job, flags: list[str]) -> str:
    """The job's pipeline computes hours. A backfill of them would start a revision of the days, which are exported."""
    name = job.name + "-days"
    job.pipeline["window"] = "1h"
    days = workers.stage(job.name + "-1h", name, "1d", group_by="customer", idle="off", aggregates={"total": "sum(total)"})
    days |= {"updates": {"revise": UPDATES["revise"]}, "export": job.pipeline.pop("export")}
    specs = ["-f", str(harness.write_spec(name, {name: days}))]
    tens(job, range(3))
    job.run(*specs)
    job.database.sql(f"UPDATE usage SET total = 30 {where(1, 'a')}")
    send_late(job)
    repairs = run_script(job, *(flag.format(hours=job.name) for flag in flags), specs=specs)
    expect_total(job, where(1, "a"), 30, repairs)
    expect_reviewed_backfill(repairs)
    return "no script starts a revision that replaces a row which was corrected by hand"


def corrected_loser(job: Job) -> str:
    """The late record takes customer a beyond the limit of having, so the repair would withdraw that result."""
    job.pipeline["having"] = "total < 45"
    tens(job, [1, 2])
    job.run()
    job.database.sql(f"UPDATE usage SET total = 30 {where(1, 'a')}")
    send_late(job)
    repairs = run_script(job)
    expect_total(job, where(1, "a"), 30, repairs)
    expect_reviewed_backfill(repairs)
    return "no script withdraws a row that was corrected by hand"


def unread_table(job: Job) -> str:
    tens(job, range(3))
    job.run()
    send_late(job)
    repairs = run_script(job, "--no-database")
    expect_total(job, where(1, "a"), 40, repairs)
    expect_reviewed_backfill(repairs)
    return "without the table, even the repair of a late record needs review"


def late_record(job: Job, is_behind: bool) -> str:
    """The export is behind if no worker has run since a backfill. The table then lacks the first of two late records."""
    tens(job, range(3))
    job.run()
    if is_behind:
        send_late(job, 100)
        job.backfill()
    send_late(job)
    repairs = run_script(job)
    expect_total(job, where(1, "a"), 147 if is_behind else 47, repairs)
    expect_total(job, where(1, "b"), 40, repairs)
    expect_pass(job)
    return "a script may add a late record to an unchanged pipeline with an export"


EXPIRED: dict[str, list[str]] = {"": [], "-cut-sink": [""], "-cut-updates": ["-updates"], "-cut-both": ["", "-updates"]}
ODD_VALUES = [values.groups, values.fields, values.long_fields, values.tags, values.sessions, values.spans, values.shards, values.avro, values.typed]

CASES: dict[str, Callable[[Job], str]] = {
    "audits/rows": rows,
    **{f"audits/changed-{name}": partial(own_column, change=change, verdicts=verdicts) for name, (change, verdicts) in OWN_COLUMNS.items()},
    "audits/types": types,
    "audits/arrays-json": partial(arrays, sink_format="json", column_type="double precision[]"),
    "audits/arrays-avro": partial(arrays, sink_format="avro", column_type="double precision[]"),
    "audits/arrays-rounded": partial(arrays, sink_format="json", column_type="real[]"),
    "audits/settings": settings,
    "audits/pooler": pooler,
    "audits/shared-table": shared_table,
    "audits/live": live,
    **{f"audits/revised{name}": partial(revised, expired=expired, is_backfilled=False) for name, expired in EXPIRED.items()},
    **{f"audits/backfilled{name}": partial(revised, expired=expired, is_backfilled=True) for name, expired in EXPIRED.items()},
    "audits/expired-input": expired_input,
    "audits/withdrawn": withdrawn,
    "audits/removed-warning": removed_warning,
    "audits/dismissed": dismissed,
    "audits/outdated-winner": outdated_winner,
    "audits/cut-sink": expired_sink,
    "audits/cut-source": expired_source,
    "audits/gained-field": partial(gained_field, is_expired=False),
    "audits/gained-field-cut-sink": partial(gained_field, is_expired=True),
    "audits/behind": behind,
    "audits/old-dump": old_dump,
    "audits/dropped-column": partial(dropped_column, is_expired=False),
    "audits/dropped-column-cut-sink": partial(dropped_column, is_expired=True),
    "audits/dropped-table": dropped_table,
    "audits/unreadable": unreadable,
    "audits/renamed-at-noon": renamed_at_noon,
    "audits/script-renamed": partial(renamed_sink, program=AGGRUN),
    "audits/script-renamed-before-upgrade": partial(renamed_sink, program=os.environ["OLD"]),
    "audits/script-corrected": partial(corrected_row, flags=[]),
    "audits/script-corrected-unread": partial(corrected_row, flags=["--no-database"]),
    "audits/script-corrected-later": partial(corrected_later_row, flags=[]),
    "audits/script-corrected-unselected": partial(corrected_later_row, flags=["--only", "{hours}"]),
    "audits/script-corrected-loser": corrected_loser,
    "audits/script-unread": unread_table,
    "audits/script-late": partial(late_record, is_behind=False),
    "audits/script-late-behind": partial(late_record, is_behind=True),
    **{f"audits/odd-{fill.__name__.replace('_', '-')}": partial(odd_values, fill=fill) for fill in ODD_VALUES},
}
