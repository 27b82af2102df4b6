"""Runs released.yaml, which prices each event from a dated lookup table, as the guide of the release 782457ec did."""

import calendar
import csv
import os
import random
from collections import defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import harness
import servers
from guides import await_table, snippet
from harness import Object, expect
from reader import BACKFILL, DAY, DECEMBER, RETENTION, Reader, event
from workers import delete_records, ends

HERE = Path(__file__).parent
CUSTOMERS = [f"customer-{n}" for n in range(10)]
PLANS = "customer,valid_from,plan,cents_per_1000\n" + "".join(
    f"{customer},2025-01-01,starter,3\n{customer},2025-12-{1 + 3 * n:02},pro,1.5\n" for n, customer in enumerate(CUSTOMERS)
)
WINDOW = "replace(aggrun_sink, 'usage-', ''), (window_start AT TIME ZONE 'UTC')::date"
TABLE = f"""
    SELECT {WINDOW}, extract(epoch FROM window_end - window_start)::bigint, customer, plan, count, tokens, round(cents::numeric, 6)
    FROM usage"""


def history(first: int, end: int, customers: list[str]) -> list[Object]:
    """Returns the events between two days, counted from 1 December, in order of arrival. A fifth are retried up to a day later."""
    rng = random.Random(first)
    arrivals = []
    for n in range(first * 288, end * 288):
        at = DECEMBER + timedelta(minutes=5 * n)
        sent = event(f"generated{n}", at, rng.choice(customers), rng.randrange(1, 5_000_000))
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


def prepare(db: servers.PostgreSQL, label: str, retention: str = RETENTION) -> Reader:
    reader = Reader(db, label, (HERE / "released.yaml").read_text(), partitions=2, retention=retention)
    reader.append("plans.csv", PLANS)
    reader.ignore_pauses()
    return reader


def catch_up(reader: Reader, what: str, want: list[list[str]]) -> None:
    reader.enter(reader.run + " --until-end")
    await_table(what, lambda: reader.sql(TABLE), want)


def check_upgrade(db: servers.PostgreSQL, add_expect: bool, expired: bool) -> None:
    """The release stops on 20 December. Four customers have a negative quantity, each at another point of the story."""
    label = f"upgrade-{'expect' if add_expect else 'unchanged'}-{'expired' if expired else 'kept'}"
    reader = prepare(db, label, str(7 * 86_400_000) if expired else "-1")
    if not expired:  # The period is measured by the clock, and has to reach back to November.
        reader.edit("revise: 2d", f"revise: {(datetime.now(UTC) - DECEMBER).days + 5}d")
    sent: list[Object] = []

    def send(*events: Object) -> None:
        reader.send(events)
        sent.extend(events)

    def negative(day: int, customer: str) -> Object:
        return event(f"negative{day}", DECEMBER + day * DAY, customer, -100)

    early, afterwards, in_january, late = CUSTOMERS[:4]
    reader.install(os.environ["OLD"])
    send(*history(-3, 4, CUSTOMERS), negative(4, early), *history(4, 12, CUSTOMERS))
    first_days = ends(reader.source)
    send(*history(12, 20, CUSTOMERS))
    catch_up(reader, f"{label}: the release leaves December open", totals(sent, PLANS))
    if expired:
        delete_records(reader.source, first_days)

    reader.install(harness.AGGRUN)
    if add_expect:
        reader.add_to_source("expect: tokens >= 0")
    planned = reader.enter(reader.plan)
    report = " ".join((planned.stdout + planned.stderr).split())
    expect("values-missing" not in report and "values-changed" not in report, report)
    names_january = "from 2026-01-01 to 2026-02-01" in report
    expect(names_january == (add_expect and expired), f"{label}: January is the first checked month only if December cannot be: {report}")

    warned = [["1d", "2025-12-21", afterwards], ["1mo", "2025-12-01", afterwards], ["1d", "2026-01-02", in_january], ["1mo", "2026-01-01", in_january]]
    if not expired:
        send(negative(-1, late))
        warned += [["1mo", "2025-12-01", early], ["1d", "2025-11-30", late], ["1mo", "2025-11-01", late]]
    send(*sent[-50:], negative(20, afterwards), *history(20, 25, CUSTOMERS))
    catch_up(reader, f"{label}: December continues" + ("" if expired else ", and November is revised"), totals(sent, PLANS))
    send(*history(25, 32, CUSTOMERS), negative(32, in_january))
    catch_up(reader, f"{label}: December is complete after another restart", totals(sent, PLANS))

    statuses = reader.sql("SELECT DISTINCT window_status FROM usage WHERE window_end = '2026-01-01Z'")
    expect(statuses == [["final"]], f"{label}: December is {statuses}")
    got = reader.sql(f"SELECT {WINDOW}, customer, aggrun_warnings FROM usage WHERE aggrun_warnings IS NOT NULL")
    want = sorted([*row, "{unexpected-values}"] for row in warned) if add_expect else []
    expect(got == want, f"{label}: the warnings are {got}, want {want}")
    print(f"ok  {label}: exactly {len(want)} totals have a warning")


def check_upgrades(db: servers.PostgreSQL) -> None:
    with ThreadPoolExecutor(4) as pool:
        cases = [pool.submit(check_upgrade, db, add_expect, expired) for add_expect in (False, True) for expired in (False, True)]
    for case in cases:
        case.result()


def check_backdating(db: servers.PostgreSQL) -> None:
    """Adds a missing customer. Of the rows without a plan, only those of the open windows may outlast the backfill."""
    reader = prepare(db, "backdating")

    def expect_warnings(want: str) -> None:
        got = reader.sql("SELECT DISTINCT aggrun_warnings FROM usage WHERE aggrun_sink = 'usage-1mo' AND window_start = '2025-12-01Z'")
        expect(got == [[want]], f"December has the warnings {got}, want {want}")

    sent = history(-2, 33, [*CUSTOMERS, "newco"])
    reader.send(sent)
    catch_up(reader, "backdating: a customer without a plan is metered but not priced", totals(sent, PLANS))
    expect_warnings("{lookup-misses}")
    sent.append(event("too-late", DECEMBER + 19 * DAY, CUSTOMERS[2], 123))
    reader.send(sent[-1:])
    reader.enter(BACKFILL)
    catch_up(reader, "backdating: a backfill adds an event that came too late", totals(sent, PLANS))
    expect_warnings("{duplicates-unchecked,lookup-misses}")

    backdated = "newco,2025-01-01,starter,3\n"
    reader.append("plans.csv", backdated)
    correct = totals(sent, PLANS + backdated)
    still_open = [["1d", "2026-01-02"], ["1mo", "2026-01-01"]]
    outdated = [row for row in totals(sent, PLANS) if row not in correct and row[:2] in still_open]
    reader.enter(reader.run + " --until-end")
    reader.enter(snippet("lookup-tables.md", "sh", "--withdraw", {}))
    catch_up(reader, "backdating: a withdrawal deletes the old plan's closed rows", sorted(correct + outdated))
    expect_warnings("{duplicates-unchecked}")
    reader.sql(snippet("lookup-tables.md", "sql", "newco", {}))
    catch_up(reader, "backdating: the totals after deleting its running totals", correct)
