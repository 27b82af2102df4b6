"""Follows the usage metering guide, and compares its table with totals that are computed here from the events.

The guide's own commands run in a shell. Only addresses, names and the retention of the sinks are replaced, and the
guide's events and plans get more customers.
"""

import calendar
import csv
import json
import os
import random
import re
import subprocess
from collections import defaultdict
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import harness
import servers
from guides import NAME, await_table, save, snippet
from harness import BROKERS, ROOT, WORK, Object, expect

GUIDE = "usage-metering.md"
SOURCE = f"{NAME}-api-events"
SINK_PREFIX = f"{NAME}-usage-"
CUSTOMERS = [f"customer-{n}" for n in range(10)]
SINKS = {"'usage-": f"'{SINK_PREFIX}"}  # what to replace in a query
TABLE = f"""
    SELECT replace(aggrun_sink, '{SINK_PREFIX}', ''), (window_start AT TIME ZONE 'UTC')::date,
      extract(epoch FROM window_end - window_start)::bigint, customer, plan, count, tokens, round(cents::numeric, 6)
    FROM usage"""


def event(name: str, at: datetime, customer: str, tokens: int) -> Object:
    return {"id": name, "at": at.strftime("%Y-%m-%dT%H:%M:%SZ"), "customer": customer, "tokens": tokens}


def history() -> list[Object]:
    """Returns events from November to January in order of arrival. A fifth are retried up to a day later."""
    rng = random.Random(1)
    sample = map(json.loads, snippet(GUIDE, "json", '"id"', {}).splitlines())
    arrivals = [(datetime.fromisoformat(e["at"]), e) for e in sample]
    for n in range(5000):
        at = datetime(2025, 11, 29, tzinfo=UTC) + timedelta(minutes=10 * n)
        sent = event(f"generated-{n}", at, rng.choice([*CUSTOMERS, "newco"]), rng.randrange(1, 5_000_000))
        arrivals.append((at, sent))
        if rng.random() < 0.2:
            arrivals.append((at + timedelta(seconds=rng.randrange(86400)), sent))
    return [sent for _, sent in sorted(arrivals, key=lambda arrival: arrival[0])]


def totals(events: list[Object], plans: str) -> list[list[str]]:
    """Returns the rows that TABLE should give, as psql prints them."""
    accounts = sorted(csv.DictReader(plans.splitlines()), key=lambda row: row["valid_from"])
    groups: dict[tuple[str, ...], list[tuple[int, Decimal]]] = defaultdict(list)
    for e in {e["id"]: e for e in events}.values():
        day = datetime.fromisoformat(e["at"]).date()
        valid = [row for row in accounts if row["customer"] == e["customer"] and row["valid_from"] <= str(day)]
        account = valid[-1] if valid else {"plan": "", "cents_per_1000": "0"}
        charge = (e["tokens"], e["tokens"] * Decimal(account["cents_per_1000"]) / 1000)
        _, month_days = calendar.monthrange(day.year, day.month)
        for period, start, days in ("1d", day, 1), ("1mo", day.replace(day=1), month_days):
            groups[period, str(start), str(days * 86400), e["customer"], account["plan"]].append(charge)
    rows = []
    for (*key, plan), charges in groups.items():
        tokens = sum(used for used, _ in charges)
        cents = sum(cost for _, cost in charges)
        rows.append([*key, plan, str(len(charges)), str(tokens), f"{cents:.6f}" if plan else ""])
    return sorted(rows)


class Terminal:
    """Types the guide's commands into a shell, in the folder that has the spec."""

    def __init__(self, db: servers.PostgreSQL) -> None:
        places = {"localhost:9092": BROKERS, "localhost:5432": db.address, "9090": str(servers.free_port())}
        *exports, self.plan, self.run = snippet(GUIDE, "sh", "aggrun run", places).splitlines()
        self.exports = "\n".join(exports)
        programs = WORK / "metering-bin"
        programs.mkdir()
        (programs / "aggrun").symlink_to(Path(harness.AGGRUN).resolve())
        self.how: Object = {"cwd": WORK, "env": os.environ | {"PATH": f"{programs}:{os.environ['PATH']}", "TZ": "Asia/Kolkata"}}

    def shell(self, command: str) -> list[str]:
        return ["bash", "-c", f"{self.exports}\nexec {command}"]

    def enter(self, command: str) -> str:
        ran = subprocess.run(self.shell(command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, **self.how)
        expect(ran.returncode == 0, f"{command}: {ran.stdout}")
        return ran.stdout

    @contextmanager
    def worker(self, name: str) -> Iterator[subprocess.Popen[bytes]]:
        with servers.running(name, self.shell(self.run), **self.how) as process:
            yield process


def table(db: servers.PostgreSQL) -> list[list[str]]:
    return sorted(db.rows("billing", TABLE))


def expect_hold(db: servers.PostgreSQL, replaced: dict[str, str], want: str) -> None:
    reasons = {row[2] for row in db.rows("billing", snippet(GUIDE, "sql", "AS hold", SINKS | replaced))}
    expect(reasons == {want}, f"the bills are held for the reasons {reasons}, want {want!r}")


def expect_warnings(db: servers.PostgreSQL, *want: str) -> None:
    bills = db.rows("billing", snippet(GUIDE, "sql", "AS warnings", SINKS))
    got = sorted({code for _, _, codes in bills for code in codes.split(",")})
    expect(got == sorted(want), f"December has the warnings {got}, want {want}")
    expect_hold(db, {}, "has a warning")
    expect_hold(db, {"now()": "timestamptz '2026-01-02 23:00 UTC'"}, "late events may still come")
    exact = "SELECT customer, cents, window_start, window_end, window_status, aggrun_sink, NULL AS aggrun_warnings FROM usage"
    expect_hold(db, {"FROM usage": f"FROM ({exact}) exact"}, "")


def check_december(db: servers.PostgreSQL) -> None:
    acme = sorted(row[:2] for row in db.rows("billing", f"{TABLE} WHERE customer = 'acme' AND window_status = 'final'"))
    expect(acme == [["1d", "2025-12-01"], ["1d", "2025-12-16"], ["1mo", "2025-12-01"]], acme)
    page = (ROOT / "docs/guides" / GUIDE).read_text()
    shown = [line.split(" | ") for line in re.findall(r"^\| (.*\d) \|$", page, re.MULTILINE)]
    invoice = [row for row in db.rows("billing", snippet(GUIDE, "sql", "AS dollars", SINKS)) if row[0] in ("acme", "globex")]
    expect(shown and invoice == shown, f"the invoice is {invoice}, but the guide shows {shown}")
    print("ok  metering: 1 and 16 December stay beside December, and the invoice is the one in the guide")


def check_late_event(db: servers.PostgreSQL, terminal: Terminal, sent: list[Object], plans: str) -> None:
    """The last event that was sent is too late for a revision, so only the guide's backfill brings it into the table."""
    expect_warnings(db, "lookup-misses")
    terminal.enter(snippet(GUIDE, "sh", "--from 2025", {}))
    await_table("metering: a backfill adds an event that came too late", lambda: table(db), totals(sent, plans))
    expect_warnings(db, "duplicates-unchecked", "lookup-misses")


def check_backdating(db: servers.PostgreSQL, terminal: Terminal, sent: list[Object], plans: str) -> None:
    """Adds the missing customer. Of the rows without a plan, only the open windows' may outlast the backfill."""
    backdated = plans + "newco,2025-01-01,starter,3\n"
    save("plans.csv", backdated)
    correct = totals(sent, backdated)
    last_day = max(e["at"] for e in sent)[:10]
    still_open = [["1d", last_day], ["1mo", last_day[:8] + "01"]]
    outdated = [row for row in totals(sent, plans) if row not in correct and row[:2] in still_open]
    with terminal.worker("metering-backdated"):
        repriced = f"{TABLE} WHERE customer = 'newco' AND plan = 'starter'"
        harness.until("a total with the backdated plan", lambda: bool(db.rows("billing", repriced)))
        terminal.enter(snippet(GUIDE, "sh", "--withdraw", {}))
        await_table("metering: a withdrawal deletes the old plan's closed rows", lambda: table(db), sorted(correct + outdated))
        expect_warnings(db, "duplicates-unchecked")
        db.rows("billing", snippet(GUIDE, "sql", "newco", {}))
        await_table("metering: the totals after deleting its running totals", lambda: table(db), correct)


def check_example() -> None:
    example = ROOT / "examples/metering"
    for file, kind, holds in ("pipeline.yaml", "yaml", "pipelines:"), ("plans.csv", "csv", "valid_from"):
        expect((example / file).read_text().endswith(snippet(GUIDE, kind, holds, {})), f"{example / file} differs from the guide")


def check() -> None:
    check_example()
    harness.create_topics([SOURCE], 4, {"retention.ms": str(35 * 86_400_000)})  # as the guide demands
    plans = snippet(GUIDE, "csv", "valid_from", {})
    for n, customer in enumerate(CUSTOMERS):
        plans += f"{customer},2025-01-01,starter,3\n{customer},2025-12-{1 + 3 * n:02},pro,1.5\n"
    save("plans.csv", plans)
    replaced = {"metering:": f"{NAME}-metering:", "api-events": SOURCE, "usage-": SINK_PREFIX, "100d": "-1"}
    save("metering.yaml", snippet(GUIDE, "yaml", "pipelines:", replaced))
    writer = harness.producer()
    sent: list[Object] = []

    def send(*events: Object) -> None:
        for e in events:
            writer.produce(SOURCE, json.dumps(e), e["customer"])
        writer.flush()
        sent.extend(events)

    now = datetime.now(UTC)
    yesterday = now - timedelta(days=1)
    recent = [event(f"{customer}-{at.date()}", at, customer, 1000) for at in (yesterday, now) for customer in [*CUSTOMERS, "newco"]]
    send(*history(), *recent)
    with servers.postgresql() as db:
        db.rows("postgres", "CREATE DATABASE billing")
        terminal = Terminal(db)
        planned = terminal.enter(terminal.plan)
        expect("snapshots-required" in planned, f"the guide announces the note snapshots-required, but plan prints {planned}")
        with terminal.worker("metering-first") as worker:
            harness.until("the table", lambda: db.psql("billing", TABLE).returncode == 0)
            await_table(f"metering: the totals of {len(sent)} events with retries", lambda: table(db), totals(sent, plans))
            worker.kill()
        late = event("late", yesterday, CUSTOMERS[0], 77)
        send(*recent, late, late, event("new", now, CUSTOMERS[1], 5))
        with terminal.worker("metering-second"):
            await_table("metering: the totals after a crash, more retries and a late event", lambda: table(db), totals(sent, plans))
            check_december(db)
            send(event("too-late", datetime(2025, 12, 20, tzinfo=UTC), CUSTOMERS[2], 123))
            check_late_event(db, terminal, sent, plans)
        check_backdating(db, terminal, sent, plans)
