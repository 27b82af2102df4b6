"""Bills October 2025 from dated tables of customers and prices, on a worker that is killed and reloaded.

A customer joins every day, and 3 % of the events are retried. Some events are late, by up to the revise period, and
these are retried too. Prices are announced ahead, corrected afterwards, and written in another way. Every daily and
monthly bill has to equal one that is computed here from the events and the tables, and must carry no warning.

aggrun measures updates.revise by the clock. So the period is set to reach back just to the end of 1 October, and the log
goes on with some events of today. These take the partitions' event time more than unique.within past 1 October. A late
event of that day is then only remembered if its period counts from its arrival.
"""

import collections
import datetime
import json
import random
import signal
import time
import zoneinfo
from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from pathlib import Path
from typing import NamedTuple

import harness
from harness import WORK, Object, expect
from workers import commits

OPTIONS = harness.options(events=3000, stride=1)  # events a day, and days from one edit of the tables to the next
NAME = harness.unique("billing")
ZONE = zoneinfo.ZoneInfo("Europe/Berlin")  # Its October has a day of 25 hours.
PARTITIONS = 2
HOUR = 3600
DAY = 24 * HOUR
PLANS = ["starter", "pro", "max"]
FIRST_CUSTOMERS = 4


def october(day: int) -> int:
    """Returns the time at which a day begins. Day 32 is 1 November."""
    return int((datetime.datetime(2025, 10, 1, tzinfo=ZONE) + datetime.timedelta(days=day - 1)).timestamp())


NOW = int(time.time())
REVISE = NOW + HOUR - october(2)  # The hour is how long this check may take.


class Event(NamedTuple):
    id: int
    customer: int
    at: int
    units: int


class Delivery(NamedTuple):
    arrival: int
    event: Event


class Bill(NamedTuple):
    events: int
    units: int
    cents: Fraction


BillKey = tuple[int, int, str]  # the start of the window, the customer and the plan


def first_day_of(customer: int) -> int:
    """Returns the date of a customer's first row. That is the day on which they join, or else a backdated 1 October."""
    return max(1, customer - FIRST_CUSTOMERS + 2) if customer % 2 == 0 else 1


class Tables:
    """The customers and the prices. A row is found by its key and the day of October from which it applies."""

    def __init__(self) -> None:
        self.plans: dict[int, dict[int, str]] = {}
        self.prices = {plan: {-30: Fraction(7 - 2 * n, 2)} for n, plan in enumerate(PLANS)}
        self.spelling = "{}"

    def edit_for(self, day: int) -> None:
        """Makes the edits that are due before the events of a day arrive."""
        for customer in range(FIRST_CUSTOMERS + day - 1):
            self.plans.setdefault(customer, {first_day_of(customer): PLANS[customer % len(PLANS)]})
        if day % 5 == 0:
            self.prices[PLANS[day % len(PLANS)]][day + 4] = Fraction(day, 4)
        if day % 7 == 0:
            self.plans[day // 7][day + 4] = PLANS[(day // 7 + 1) % len(PLANS)]
        if day == 13:
            self.spelling = "${:.2f}"
        if day == 19:  # The price of 6 October was wrong. Only a late event of that day makes a revision apply this.
            self.prices["starter"] |= {6: Fraction(9, 4), 7: self.prices["starter"][-30]}

    def save(self) -> None:
        def date(day: int) -> str:
            return datetime.datetime.fromtimestamp(october(day), ZONE).date().isoformat()

        customers = [f"{customer},{date(day)},{plan}\n" for customer, rows in self.plans.items() for day, plan in rows.items()]
        prices = [f"{plan},{date(day)},{self.spelling.format(float(cents))}\n" for plan, rows in self.prices.items() for day, cents in rows.items()]
        (WORK / "customers.csv").write_text("customer,since,plan\n" + "".join(customers))
        (WORK / "prices.csv").write_text("plan,since,cents\n" + "".join(prices))

    def plan_and_price(self, event: Event) -> tuple[str, Fraction]:
        plans = self.plans[event.customer]
        plan = plans[max(day for day in plans if october(day) <= event.at)]
        prices = self.prices[plan]
        return plan, prices[max(day for day in prices if october(day) <= event.at)]


class Traffic:
    """All deliveries, in the order of their arrival."""

    def __init__(self) -> None:
        self.dice = random.Random(38)
        self.deliveries: list[Delivery] = []
        self.seen = collections.Counter[str]()
        for day in range(1, 32):
            for _ in range(OPTIONS.events):
                self.add_usage(day)
        self.add(6, october(6) + HOUR, october(19) + HOUR)  # It follows the correction of that day's price.
        for n in range(10):
            # When these are retried, their event time is more than unique.within ago, but their arrival is not.
            event = self.add(1, october(1) + n * HOUR, october(20 + n))
            self.retry(event, NOW - 1, "retries long after the event time")
        for n in range(300 * PARTITIONS):
            self.add(31, NOW - 1000 + n, NOW - 1000 + n)
        self.add(1, october(2) - 1, NOW)  # It is late by nearly all of the revise period.
        self.deliveries.sort()

    def add(self, day: int, at: int, arrival: int) -> Event:
        """Adds an event of one of the customers that exist on a day."""
        self.seen["events"] += 1
        event = Event(self.seen["events"], self.dice.randrange(FIRST_CUSTOMERS + day - 1), at, self.dice.randint(1, 500))
        self.deliveries.append(Delivery(arrival, event))
        return event

    def retry(self, event: Event, arrival: int, kind: str) -> None:
        self.deliveries.append(Delivery(arrival, event))
        self.seen[kind] += 1

    def add_usage(self, day: int) -> None:
        at = self.dice.randrange(october(day), october(day + 1))
        is_late = self.dice.random() < 0.04
        delay = self.dice.randrange(self.dice.choice([HOUR, 2 * DAY, 2 * DAY, 20 * DAY])) if is_late else 0
        if is_late and day > 2 and self.dice.random() < 0.1:
            delay = NOW - at
        event = self.add(day, at, at + delay)
        self.seen["late events"] += is_late
        if self.dice.random() < 0.03:
            pause = self.dice.randrange(self.dice.choice([60, 2 * DAY]))
            self.retry(event, min(at + delay + pause, NOW), "retries of late events" if is_late else "retries")


def write_spec() -> Path:
    lookups = {
        "account": {"file": "customers.csv", "key": "customer", "since": "since"},
        "price": {"file": "prices.csv", "key": {"plan": "account.plan"}, "since": "since"},
    }
    source = {
        "topics": NAME, "format": "json", "time": {"field": "at", "unit": "s"}, "unique": "id",
        "lookup": lookups, "derive": {"plan": "account.plan"},
    }
    pipeline: Object = {
        "source": source, "group_by": ["customer", "plan"], "idle": "off",
        "window": {"size": "1d", "timezone": ZONE.key, "grace": "5m"}, "rollups": ["1mo"],
        "aggregates": {"units": "sum(units)", "cents": "sum(units * price.cents)"},
        "updates": {"every": "1s", "revise": f"{REVISE}s"},
        "sink": {"topic": NAME + "-{size}", "time": "start", "partitions": 1, "config": harness.FOR_EVER},
    }
    return harness.write_spec(NAME, {NAME: pipeline})


class Billing:
    """A worker, and what has been sent to it."""

    def __init__(self, tables: Tables, traffic: Traffic) -> None:
        self.tables = tables
        self.waiting = collections.deque(traffic.deliveries)
        self.sent: set[Event] = set()
        self.ends = collections.Counter[int]()  # by partition
        self.producer = harness.producer()
        self.spec = write_spec()
        self.log = WORK / "worker.log"
        self.log.touch()
        self.seen = collections.Counter[str]()
        self.start()

    def start(self) -> None:
        with self.joining():
            self.worker = harness.start(self.spec, self.log, "--instance", "a")

    @contextmanager
    def joining(self) -> Iterator[None]:
        """Waits at its end until the worker has its partitions again. A kill before that would cost a session timeout."""
        assigned = "New partitions assigned"
        before = self.log.read_text().count(assigned)
        yield
        harness.until("the worker to join its group", lambda: self.logged(assigned) > before, every=0.02)

    def kill(self) -> None:
        self.seen["kills"] += self.worker.poll() is None
        self.worker.kill()

    def logged(self, text: str) -> int:
        """Counts a text in the log of a worker that has to be running."""
        log = self.log.read_text()
        self.worker.expect_running()
        return log.count(text)

    def reload(self) -> None:
        with self.joining():
            self.worker.send_signal(signal.SIGHUP)
        self.seen["reloads"] += 1

    def send_until(self, end: int) -> None:
        while self.waiting and self.waiting[0].arrival < end:
            arrival, event = self.waiting.popleft()
            partition = event.customer % PARTITIONS
            self.producer.produce(NAME, json.dumps(event._asdict()), key=str(event.customer), partition=partition, timestamp=arrival * 1000)
            self.ends[partition] += 1
            self.sent.add(event)
        self.producer.flush()

    def has_caught_up(self) -> bool:
        expect(not self.logged("revision-skipped"), f"a revision was skipped\n{self.log.read_text()[-3000:]}")
        return {p.partition: p.offset for p in commits(NAME)} == self.ends

    def settle(self, close_open: bool) -> None:
        """Kills the worker, and has another one finish the revisions, which a live one starts only once a minute."""
        self.kill()
        log = harness.run_to_end(self.spec, "--instance", "a", close_open=close_open)
        expect("revision-skipped" not in log, f"a revision was skipped\n{log[-3000:]}")

    def correct_bills(self, size: str) -> dict[BillKey, Bill]:
        bills: dict[BillKey, Bill] = collections.defaultdict(lambda: Bill(0, 0, Fraction(0)))
        for event in self.sent:
            day = datetime.datetime.fromtimestamp(event.at, ZONE).replace(hour=0, minute=0, second=0, fold=0)
            start = day if size == "1d" else day.replace(day=1)
            plan, price = self.tables.plan_and_price(event)
            key = int(start.timestamp()), event.customer, plan
            bill = bills[key]
            bills[key] = Bill(bill.events + 1, bill.units + event.units, bill.cents + event.units * price)
        return bills

    def audit(self, size: str, before: int) -> None:
        """Compares the last versions of the bills whose windows begin before a time."""
        got: dict[BillKey, Bill] = {}
        for message in harness.messages(f"{NAME}-{size}-updates"):
            result = json.loads(message.value() or b"")
            expect("aggrun-warnings" not in dict(message.headers() or {}), f"{result} has a warning: {message.headers()}")
            if result["time"] < before and result["window_status"] != "partial":
                got[int(result["time"]), result["customer"], result["plan"]] = Bill(result["count"], result["units"], Fraction(result["cents"]))
                self.seen[f"revised {size} bills"] += before > NOW and result["window_status"] == "revised"
        want = {key: bill for key, bill in self.correct_bills(size).items() if key[0] < before}
        wrong = [f"{key}: {got.get(key)}, want {want.get(key)}" for key in sorted(got.keys() | want.keys()) if got.get(key) != want.get(key)]
        expect(want and not wrong, f"{len(wrong)} of {len(want)} {size} bills are wrong:\n" + "\n".join(wrong[:10]))
        finals = [(r["time"], r["customer"], r["plan"]) for r in harness.results(f"{NAME}-{size}")]
        expect(len(finals) == len(set(finals)), f"the {size} sink has a bill twice")
        print(f"ok  {len(want)} bills of {size}, from {len(self.sent)} events")


def play_october(billing: Billing) -> None:
    dice = random.Random(72)
    for step, first in enumerate(range(1, 32, OPTIONS.stride)):
        days = range(first, min(first + OPTIONS.stride, 32))
        if step > 0:
            for day in days:
                billing.tables.edit_for(day)
            billing.tables.save()
            billing.reload()
        if step % 3 == 1:
            billing.send_until(october(first) + 18 * HOUR)
            time.sleep(dice.uniform(0, 0.5))
            billing.kill()
            billing.start()
        if 22 in days:
            # The last revision covers the whole month, and would hide a late event that an earlier one has missed.
            billing.send_until(october(22) + 12 * HOUR)
            billing.settle(close_open=False)
            billing.audit("1d", before=october(20))
            billing.start()
        billing.send_until(october(days[-1] + 1))
        harness.until("the worker to catch up", billing.has_caught_up, every=0.05)


def main() -> None:
    tables = Tables()
    for day in range(1, OPTIONS.stride + 1):
        tables.edit_for(day)
    tables.save()
    traffic = Traffic()
    with harness.cleaning_up(NAME):
        harness.create_topics([NAME], PARTITIONS, harness.FOR_EVER)
        billing = Billing(tables, traffic)
        try:
            play_october(billing)
            billing.send_until(NOW - 1)  # This closes October, so that the rest is late for the month too.
            billing.settle(close_open=False)
            billing.send_until(NOW + 1)
            billing.settle(close_open=True)
        finally:
            billing.kill()
        for size in "1d", "1mo":
            billing.audit(size, before=NOW + 1)
    seen = traffic.seen + billing.seen  # A sum of counters has no zeros.
    for what in "retries of late events", "revised 1d bills", "revised 1mo bills":
        expect(what in seen, f"there were no {what}")
    print(f"ok  {dict(seen)}")


if __name__ == "__main__":
    main()
