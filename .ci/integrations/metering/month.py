"""Closes December for 200 customers by the guide's routine.

The story knows what each customer has really used, and what the producer has made of it. The repairs take their
positions and IDs from the output of aggrun, as a reader would. The spec gains `idle: off`.

The story is too old for Kafka to expire its records at the right time, so it is played in two ways. In one, the topic
has the guide's retention, which makes restarts use snapshots, and the records have today's timestamps. In the other,
they have the timestamps of the story, and the check deletes the old ones itself.
"""

import csv
import json
import random
import re
import time
from collections import Counter, defaultdict
from collections.abc import Iterable
from datetime import datetime, timedelta
from decimal import ROUND_HALF_UP, Decimal

import harness
import servers
from guides import await_table
from harness import Object, expect
from processes import Process
from reader import ADJUSTMENTS, AUDIT, AUDIT_WITH_HOLDS, BACKFILL, BILLS, DAY, DECEMBER, EXPLAIN, RETENTION, SCHEMA, WRITE_INVOICES, Reader, block, event, inline
from workers import delete_records, ends

CUSTOMERS = [f"customer-{n:03}" for n in range(200)]
# Each of these customers has one fault and no other, so that no fault can hide behind another.
MISTYPED, BOGUS, TRUNCATED, LATE = CUSTOMERS[:4]
DISPUTING = CUSTOMERS[4]
ONE_TIME = CUSTOMERS[-1]  # This customer has a single event.
# Days are counted from 1 December. If records expire, the first days do before the month is closed on 3 January.
# By the time of the disputes, so do some of the days that deduplication reads.
FIRST_DAY, KEPT_AT_CLOSE, KEPT_AT_DISPUTE, LAST_DAY = -70, -67, -15, 33


def price(plan: str, tokens: int) -> Decimal:
    """The guide's tiers are written out here."""
    if plan == "starter":
        amount = max(tokens - 1000, 0) * Decimal("0.003")
    elif tokens <= 8000:
        amount = max(tokens - 2000, 0) * Decimal("0.002")
    else:
        amount = 12 + (tokens - 8000) * Decimal("0.0015")
    return amount.quantize(Decimal("0.01"), ROUND_HALF_UP)


def await_totals(reader: Reader, what: str, events: Iterable[Object], before: str = "9999-01-01") -> None:
    """Waits until the days and months before a date have exactly the totals of some events, and no warnings."""
    groups: dict[tuple[str, str, str], list[int]] = defaultdict(list)
    for e in {e["id"]: e for e in events if e["at"] < before}.values():
        groups["1d", e["at"][:10], e["customer"]].append(e["tokens"])
        groups["1mo", e["at"][:8] + "01", e["customer"]].append(e["tokens"])
    want = sorted([*key, str(len(used)), str(sum(used)), ""] for key, used in groups.items())
    query = f"""
        SELECT replace(aggrun_sink, 'usage-', ''), (window_start AT TIME ZONE 'UTC')::date, customer, count, tokens, aggrun_warnings
        FROM usage WHERE window_start < '{before} 00:00 UTC'"""
    await_table(f"{reader.label}: {what}", lambda: reader.sql(query), want)


class Story:
    def __init__(self, events_a_day: int, seed: int) -> None:
        self.rng = random.Random(seed)
        self.truth: dict[str, Object] = {}  # These are the real events, by their IDs.
        self.arrivals: dict[int, list[tuple[datetime, str, str]]] = defaultdict(list)  # Each day has times, keys and values.
        self.renamed: set[str] = set()  # These customers have an event with the renamed field.
        self.joins = {customer: FIRST_DAY if n < 138 else (n - 138) // 2 for n, customer in enumerate(CUSTOMERS)}
        self.plans = {customer: self.rng.choice(["starter", "pro"]) for customer in CUSTOMERS}
        for day in range(FIRST_DAY, LAST_DAY + 1):
            self.add_day(day, events_a_day if day >= 0 else 100)

        self.deliver(self.use(DECEMBER + 30.5 * DAY, ONE_TIME, 9000))
        self.deliver(self.use(DECEMBER + 5.5 * DAY, MISTYPED, 1200) | {"tokens": "1,200"})
        self.deliver(event("bogus", DECEMBER + 17.5 * DAY, BOGUS, 4_294_967_295))
        truncated = self.use(DECEMBER + 21.5 * DAY, TRUNCATED, 3456)
        self.arrive(DECEMBER + 21.5 * DAY, TRUNCATED, json.dumps(truncated)[:30])
        self.disputed = self.use(DECEMBER + 2.5 * DAY, DISPUTING, 7000)
        self.deliver(self.disputed)
        self.deliver(self.disputed)

    def add_day(self, day: int, events: int) -> None:
        joined = [customer for customer in CUSTOMERS[:-1] if self.joins[customer] <= day]
        for customer in self.rng.choices(joined, k=events) + [c for c in joined if max(self.joins[c], 0) == day]:
            at = DECEMBER + timedelta(days=day, seconds=self.rng.randrange(86400))
            largest = 10 ** (1 + int(customer[-3:]) % 4)  # Customers differ in size, so that they reach all tiers.
            sent = dict(self.use(at, customer, self.rng.randint(1, largest)))
            if day == 11 and 10 <= at.hour < 14 and customer not in (MISTYPED, BOGUS, TRUNCATED, LATE):
                sent["token_count"] = sent.pop("tokens")
                self.renamed.add(customer)
            self.deliver(sent)

    def use(self, at: datetime, customer: str, tokens: int) -> Object:
        real = event(f"e{len(self.truth)}", at, customer, tokens)
        self.truth[real["id"]] = real
        return real

    def deliver(self, sent: Object) -> None:
        at = datetime.fromisoformat(sent["at"])
        self.arrive(at, sent["customer"], json.dumps(sent))
        if self.rng.random() < 0.02:
            self.arrive(at + self.rng.random() * DAY, sent["customer"], json.dumps(sent))

    def arrive(self, at: datetime, key: str, value: str) -> None:
        self.arrivals[(at - DECEMBER).days].append((at, key, value))

    def usage(self) -> Counter[str]:
        used: Counter[str] = Counter()
        for e in self.truth.values():
            if e["at"].startswith("2025-12"):
                used[e["customer"]] += e["tokens"]
        return used

    def invoices(self, customers: Iterable[str]) -> list[list[str]]:
        used = self.usage()
        return [[c, str(used[c]), str(price(self.plans[c], used[c]))] for c in sorted(customers)]


class Month:
    def __init__(self, reader: Reader, story: Story, expiring: bool) -> None:
        self.reader = reader
        self.story = story
        self.expiring = expiring
        self.offsets: dict[int, dict[int, int]] = {}  # These are the first offsets of some days.

    def send(self, days: Iterable[int]) -> None:
        for day in days:
            if day in (KEPT_AT_CLOSE, KEPT_AT_DISPUTE):
                self.offsets[day] = ends(self.reader.source)
            for at, key, value in sorted(self.story.arrivals[day]):
                seconds = at.timestamp() if self.expiring else time.time()
                self.reader.writer.produce(self.reader.source, value, key, timestamp=int(seconds * 1000))
            self.reader.writer.flush()

    def subscribe(self, day: int, plans: dict[str, str]) -> None:
        since = (DECEMBER + day * DAY).date()
        self.reader.sql("".join(f"INSERT INTO subscriptions VALUES ('{c}', '{since}', '{plan}');" for c, plan in plans.items()))

    def sign_up(self, day: int) -> None:
        self.subscribe(day, {c: plan for c, plan in self.story.plans.items() if self.story.joins[c] == day})

    def await_day(self, day: int) -> None:
        query = f"SELECT 1 FROM usage WHERE window_status = 'final' AND window_end = '{DECEMBER + day * DAY}' LIMIT 1"
        harness.until(f"the totals before day {day}", lambda: self.reader.sql(query), every=0.3)

    def live_through(self, kills: int) -> None:
        """Each worker catches up, gets one more day, and is killed at about the time when it writes that day's results."""
        self.send(range(FIRST_DAY, 0))
        self.reader.enter(self.reader.plan)
        first = 0
        for last in [*sorted(self.story.rng.sample(range(1, 31), kills - 1)), 31]:
            with self.reader.worker() as worker:
                if first == 0:
                    self.reader.sql(SCHEMA)
                    self.sign_up(FIRST_DAY)
                for day in range(first, last + 1):
                    self.sign_up(day)
                    if day == last:
                        self.await_day(day - 1)
                    self.send([day])
                time.sleep(self.story.rng.random() * 0.1)
                worker.kill()
            first = last + 1
        self.send(range(first, LAST_DAY + 1))
        if self.expiring:
            delete_records(self.reader.source, self.offsets[KEPT_AT_CLOSE])

        # A change of the plan counts for December if it is made on its last day, but not a day later.
        upgrades = dict.fromkeys(CUSTOMERS[10:30], "pro")
        self.subscribe(30, upgrades)
        self.story.plans |= upgrades
        self.subscribe(31, dict.fromkeys(CUSTOMERS[20:40], "starter"))

    def held(self, reason: str) -> set[str]:
        return {customer for customer, _, _, hold in self.reader.sql(BILLS) if reason in hold}

    def wrong(self) -> set[str]:
        billed = {customer: tokens for customer, tokens, _, _ in self.reader.sql(BILLS)}
        return {customer for customer, tokens in self.story.usage().items() if billed.get(customer) != str(tokens)}

    def findings(self) -> list[Object]:
        return [json.loads(line) for line in self.reader.enter(AUDIT + " --format json", 2).stdout.splitlines()[:-1]]

    def explain(self, customer: str) -> list[dict[str, str]]:
        return list(csv.DictReader(self.reader.enter(EXPLAIN.replace("acme", customer)).stdout.splitlines()))

    def expect_same(self, what: str, got: set[str], want: set[str]) -> None:
        expect(got == want, f"{self.reader.label}: {what}: missing {sorted(want - got)}, extra {sorted(got - want)}")
        print(f"ok  {self.reader.label}: {what} ({len(want)})")

    def expect_invoices(self, what: str, want: list[list[str]]) -> None:
        got = self.reader.sql(WRITE_INVOICES + "SELECT customer, tokens, amount FROM invoices")
        self.expect_same(what, set(map(str, got)), set(map(str, want)))

    def dismiss_truncated(self, worker: Process) -> None:
        self.await_day(LAST_DAY)
        harness.until("all bills to have bad-records", lambda: self.held("bad-records") == set(CUSTOMERS))
        self.expect_invoices("no invoice is written while a record could be anybody's", [])
        [position] = set(re.findall(rf"{self.reader.source}/\d+/\d+", self.reader.enter(AUDIT, 2).stdout))
        letters = self.reader.enter(inline("aggrun tail metering-dead-letter")).stdout.splitlines()
        [letter] = [line for line in letters if position in line]
        [name] = set(re.findall(r'"(e\d+)\\"', letter))
        self.reader.send([self.story.truth[name]])
        self.reader.add_to_source(inline("dismiss:").replace("api-events/2/12150", position))
        self.reader.reload(worker)

        # Until the backfill, every stored total differs by its outdated warning, so only the values are of interest.
        differing = {f["group"]["customer"] for f in self.findings() if f["verdict"] != "equal" and f.get("fields") != ["$warnings"]}
        self.expect_same("before the backfill, the values and unexpected-values name the wrong bills", differing | self.held("unexpected-values"), self.wrong())
        self.reader.enter(BACKFILL)
        harness.until("bad-records to be gone", lambda: not self.reader.sql("SELECT 1 FROM usage WHERE 'bad-records' = ANY(aggrun_warnings)"))

    def bill_the_right_ones(self) -> None:
        """The late event comes only now, because the first backfill would have repaired it unseen."""
        self.reader.send([self.story.use(DECEMBER + 1.5 * DAY, LATE, 5000)])
        unexpected = self.story.renamed | {MISTYPED, BOGUS}
        self.expect_same("the faults have made these bills wrong", self.wrong(), unexpected | {LATE})
        warned = {customer for customer, _, _, hold in self.reader.sql(BILLS) if hold}
        self.expect_same("the warnings name the renamed, mistyped and bogus ones", warned, unexpected)
        findings = self.findings()
        self.expect_same("only the late one is not equal", {f["group"]["customer"] for f in findings if f["verdict"] != "equal"}, {LATE})
        self.expect_same("the warnings and the audit name exactly the wrong bills", warned | {f["group"]["customer"] for f in findings}, self.wrong())

        self.reader.enter(AUDIT_WITH_HOLDS, 2)
        self.reader.enter(BACKFILL)
        harness.until("the late event to be exported", lambda: LATE not in self.wrong())
        self.reader.enter(AUDIT_WITH_HOLDS)
        self.expect_invoices("the right invoices go out while the wrong ones are held", self.story.invoices(set(CUSTOMERS) - unexpected))

    def recompute(self, worker: Process, what: str, flags: str = "") -> None:
        self.reader.reload(worker)
        self.reader.enter(f"{BACKFILL} {flags}")
        await_totals(self.reader, f"all days and months are exact {what}", self.story.truth.values(), "2026-01-01")
        self.reader.enter(f"{AUDIT} {flags}")

    def repair(self, worker: Process) -> None:
        for customer in MISTYPED, BOGUS:
            [name] = {row["id"] for row in self.explain(customer) if row["$unexpected"] not in ("", "false")}
            self.reader.append("void.csv", inline("e5,").replace("e5", name) + "\n")
            if name in self.story.truth:
                self.reader.send([self.story.truth[name] | {"id": name + "-corrected"}])
        self.reader.edit("quantity: number(tokens)", inline("quantity:"))
        self.recompute(worker, "after the repairs")
        self.expect_invoices("the audit passes, and all invoices equal Decimal", self.story.invoices(CUSTOMERS))
        expect(not self.reader.sql(ADJUSTMENTS), "the repairs have changed invoices that had gone out")

    def settle_disputes(self, worker: Process) -> None:
        if self.expiring:
            delete_records(self.reader.source, self.offsets[KEPT_AT_DISPUTE])
        invoiced = self.story.invoices(CUSTOMERS)
        rows = self.explain(DISPUTING)
        counted = sum(int(row["quantity"]) for row in rows if row["$outcome"] == "counted")
        expect(counted == self.story.usage()[DISPUTING], f"the counted rows add up to {counted}")
        disputed = self.story.disputed["id"]
        self.expect_same("explain gives the invoice, and shows a retry", {row["$outcome"] for row in rows if row["id"] == disputed}, {"counted", "duplicate"})

        self.reader.send([self.story.use(DECEMBER + 29.5 * DAY, LATE, 4321)])
        [only] = [name for name, e in self.story.truth.items() if e["customer"] == ONE_TIME]
        for name in disputed, only:
            self.reader.append("void.csv", f"{name},,disputed\n")
            del self.story.truth[name]
        self.recompute(worker, "after two cancellations and another late event", inline("--complete-from") if self.expiring else "")
        outcomes = {row["$outcome"] for row in self.explain(DISPUTING) if row["id"] == disputed}
        expect(outcomes == {"filtered"}, f"the cancelled event is {outcomes}")

        self.expect_invoices("the invoices stay as they were sent", invoiced)
        changed = [(old, new) for old, new in zip(invoiced, self.story.invoices(CUSTOMERS)) if old != new]
        want = {f"{old[0]} 2025-12-01 {Decimal(new[2]) - Decimal(old[2])}" for old, new in changed}
        adjustments = self.reader.sql(ADJUSTMENTS)
        self.expect_same("the adjustments equal Decimal", set(map(" ".join, adjustments)), want)
        for customer, _, amount in adjustments:
            self.reader.sql(f"UPDATE invoices SET adjusted = adjusted + {amount} WHERE customer = '{customer}'")
        expect(not self.reader.sql(ADJUSTMENTS), "an adjustment would be billed twice")

    def check_other_holds(self) -> None:
        for change, want in [
            ("DELETE FROM subscriptions", "no price"),
            ("UPDATE usage SET window_status = 'partial'", "too early"),
            ("UPDATE usage SET window_end = now() - interval '46 hours' WHERE aggrun_sink = 'usage-1mo' AND window_end = '2026-01-01Z'", "too early"),
        ]:
            holds = {row[-1] for row in self.reader.sql(f"BEGIN; {change}; {BILLS} ROLLBACK")}
            expect(holds == {want}, f"after {change}, the bills are held for {holds}")

    def close_january(self) -> None:
        """January was open during all the edits, which must have left no trace in it."""
        self.reader.send(event(f"february-{customer}", DECEMBER + 63 * DAY, customer, 1) for customer in CUSTOMERS)
        await_totals(self.reader, "January is exact too", self.story.truth.values(), "2026-02-01")


def check(db: servers.PostgreSQL, events_a_day: int, kills: int, seed: int, expiring: bool) -> None:
    reader = Reader(db, "expiring" if expiring else "month", block("yaml", "pipelines:"), retention="-1" if expiring else RETENTION)
    reader.append("void.csv", block("csv", "placeholder"))
    reader.ignore_pauses()
    month = Month(reader, Story(events_a_day, seed), expiring)
    month.live_through(kills)
    with reader.worker() as worker:
        month.dismiss_truncated(worker)
        month.bill_the_right_ones()
        month.repair(worker)
        month.settle_disputes(worker)
        month.close_january()
    month.check_other_holds()
