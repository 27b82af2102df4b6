"""The audit beside open transactions, and after a rollback.

healthy    An audit passes beside a producer that always has a transaction open, and commits every --period seconds.
hidden     An open transaction hides committed late records for --period seconds. The audit waits, and finds them.
rollback   The program in $OLD begins a month, and is upgraded, rolled back to and upgraded again. Only an edit during
           the rollback makes earlier repairs need review.
"""

import itertools
import json
import shlex
import threading
import time
from collections.abc import Iterable
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import campaign
import harness
import oracle
import processes
from campaign import OLD, PRODUCER, Report
from confluent_kafka import Producer
from generator import HOUR
from harness import AGGRUN, PATIENCE, WORK, Object, expect

DAY = 24 * HOUR
MARCH, APRIL, MAY = 0, 31, 61  # Days are counted from 1 March 2025.
CUSTOMERS = ["acme", "globex"]


def midnight(day: int) -> int:
    return oracle.milliseconds("2025-03-01T00:00Z") + day * DAY


def days(first: int, end: int) -> tuple[str, ...]:
    return campaign.between(midnight(first), midnight(end))


class Billing:
    """A pipeline that adds up each customer's usage by day and by month. Its source has the same name."""

    def __init__(self, name: str, config: dict[str, str]) -> None:
        self.name = name
        self.records: list[Object] = []
        self.rates: dict[int, int] = {}  # This has the rate of the spec that has closed each day.
        self.rate = 1
        self.log = WORK / f"{name}.log"
        harness.create_topics([name], 2, config)

    def spec(self) -> Path:
        """A new rate changes no function call, so the open windows continue from their snapshots."""
        pipeline = {
            "source": {"topics": self.name, "format": "json", "time": {"field": "at", "unit": "ms"}},
            "group_by": "customer",
            "window": {"size": "1d", "timezone": "UTC"},
            "rollups": ["1mo"],
            "idle": "off",
            "aggregates": {"total": "sum(v)" if self.rate == 1 else f"sum(v) * {self.rate}"},
            "sink": {"topic": self.name + "-{size}", "time": "start", "config": harness.FOR_EVER},
        }
        return harness.write_spec(self.name, {self.name: pipeline})

    def send(self, day: int, hours: Iterable[int], producer: Producer = PRODUCER) -> None:
        """Each customer has a partition, and a record at each of some hours."""
        for hour, (partition, customer) in itertools.product(hours, enumerate(CUSTOMERS)):
            self.records.append({"at": midnight(day) + hour * HOUR, "customer": customer, "v": 10 + len(self.records) % 7})
            producer.produce(self.name, json.dumps(self.records[-1]), partition=partition)
        expect(producer.flush(PATIENCE) == 0, "some records were not sent")

    def run_until(self, noon: int, program: str = AGGRUN) -> str:
        """Has the records up to the noon of a day processed, which leaves that day open."""
        if not self.records:
            self.send(MARCH, [3, 9])
        for day in range(len(self.rates), noon):
            self.send(day, [15, 21, 27, 33])
            self.rates[day] = self.rate
        return harness.aggrun("run", self.spec(), "--until-end", "--instance", "a", program=program, log=self.log).output

    def sums(self, first: int, end: int, rate: int) -> dict[str, Object]:
        values = {c: [r["v"] for r in self.records if r["customer"] == c and midnight(first) <= r["at"] < midnight(end)] for c in CUSTOMERS}
        return {f"{oracle.stamp(midnight(first))} {c}": {"count": len(own), "total": sum(own) * rate} for c, own in values.items()}

    def expect_exact(self, size: str, bounds: Iterable[int], is_all: bool = True) -> None:
        """Compares the windows between some days with their sums. Only a repair may write a result twice."""
        want = {key: v for first, end in itertools.pairwise(bounds) for key, v in self.sums(first, end, self.rates[end - 1]).items()}
        messages = harness.messages(f"{self.name}-{size}")
        results = [json.loads(message.value() or b"") for message in messages]
        got = {f"{oracle.stamp(r['time'] * 1000)} {r['customer']}": {"count": r["count"], "total": r["total"]} for r in results}
        expect(not any("aggrun-warnings" in dict(message.headers() or []) for message in messages), f"{self.name}-{size} has warnings")
        expect(len(got) == len(results) or not is_all, f"{self.name}-{size} has a result twice")
        harness.compare(f"{self.name}-{size}", {key: v for key, v in got.items() if is_all or key in want}, want)

    def audit(self, *flags: str) -> Report:
        ran = harness.aggrun("audit", self.spec(), "--format", "json", *flags, code=None, log=self.log)
        expect(ran.returncode in (0, 2), f"the audit of {self.name} ends with {ran.returncode}: {ran.stderr[-2000:]}")
        *lines, last = map(json.loads, ran.stdout.splitlines())
        return Report(ran.returncode, lines, last["summary"])

    def expect_review(self, report: Report, reviews: dict[int, bool]) -> None:
        """Checks for some days that a repair covers them, and whether it needs review."""
        for day, is_needed in reviews.items():
            marks = set()
            for repair in report.repairs:
                begin, end = campaign.bounds_of(repair["command"])
                marks |= {bool(repair.get("review"))} if begin <= midnight(day) < end else set()
            wanted = "a repair that needs review" if is_needed else "a repair without review"
            expect(marks == {is_needed}, f"{self.name}: want {wanted} for {oracle.stamp(midnight(day))}, but the repairs are {report.repairs}")

    def repair(self, report: Report) -> None:
        """Runs the repairs that need no review."""
        for repair in report.repairs:
            if not repair.get("review"):
                processes.run([AGGRUN, *shlex.split(repair["command"])[1:]], log=self.log)


def transactional(name: str, period: int) -> Producer:
    producer = harness.producer({"transactional.id": harness.unique(name), "transaction.timeout.ms": (period + PATIENCE) * 1000})
    producer.init_transactions(PATIENCE)
    return producer


def healthy(name: str, period: int) -> None:
    """Like Flink, the producer begins its next transaction before it commits the last, so the stable offset never is the end."""
    billing = Billing(name, harness.FOR_EVER)
    billing.run_until(3)
    producers = [transactional(name, period) for _ in range(2)]
    has_ended = threading.Event()

    def begin(producer: Producer) -> None:
        producer.begin_transaction()
        billing.send(3, [13], producer)

    def take_turns() -> None:
        while not has_ended.wait(period):
            begin(producers[1])
            producers[0].commit_transaction(PATIENCE)
            producers.reverse()
        producers[0].commit_transaction(PATIENCE)

    begin(producers[0])
    with ThreadPoolExecutor(1) as pool:
        turns = pool.submit(take_turns)
        began = time.monotonic()
        try:
            report = billing.audit(*days(0, 3), "--window", "1d")
        finally:
            has_ended.set()
        turns.result()
    counts = report.counts()
    expect(report.code == 0 and counts == {f"{name}-1d": {"equal": 6}}, f"beside a healthy producer, the audit ends with {report.code}: {report.summary}")
    print(f"ok  beside a producer that commits every {period} s, the audit passes in {time.monotonic() - began:.0f} s")


def hidden(name: str, period: int) -> None:
    """The transaction has late records for day 0, and is aborted. Those that are committed behind it are for day 1."""
    billing = Billing(name, harness.FOR_EVER)
    billing.run_until(3)
    producer = transactional(name, period)
    producer.begin_transaction()
    billing.send(0, [12], producer)
    del billing.records[-len(CUSTOMERS):]
    billing.send(1, [12])
    with ThreadPoolExecutor(1) as pool:
        audit = pool.submit(billing.audit, *days(0, 3), "--window", "1d")
        time.sleep(period)
        has_waited = not audit.done()
        producer.abort_transaction(PATIENCE)
    report = audit.result()
    expect(has_waited, f"the audit does not wait for an open transaction, and ends with {report.code}: {report.counts()}")
    counts = report.counts()
    expect(report.code == 2 and counts == {f"{name}-1d": {"equal": 4, "different": 2}}, f"the audit ends with {report.code}, and counts {counts}")
    found = {f"{line['window_start']} {line['group']['customer']}": {field: line["source"][field] for field in ("count", "total")} for line in report.lines}
    harness.compare(f"the audit waits for {period} s, and finds the late records", found, billing.sums(1, 2, rate=1))


def roll_back(name: str, rates: tuple[int, int]) -> None:
    """The old release runs twice during the rollback, with two rates. The second of them stays."""
    # This retention makes the month depend on its snapshots. No record is deleted, so that the month can be audited.
    billing = Billing(name, {"retention.ms": str(2 * DAY)})

    def continue_until(noon: int, program: str) -> None:
        expect("restored open windows" in billing.run_until(noon, program), f"{program} does not continue from a snapshot, see {billing.log}")

    billing.run_until(3, OLD)
    continue_until(7, AGGRUN)
    for billing.rate, noon in zip(rates, (10, 13)):
        continue_until(noon, OLD)
    continue_until(MAY, AGGRUN)
    billing.expect_exact("1d", range(MARCH, MAY + 1))
    billing.expect_exact("1mo", [MARCH, APRIL, MAY])
    if rates == (1, 1):
        report = billing.audit(*days(MARCH, MAY))
        expect(report.code == 0, f"after a rollback without an edit, the audit ends with {report.code}: {report.summary}")

    # Each day has a late record. The two runs of the rollback began while day 7 and day 10 were open.
    last_edit = {(1, 1): None, (2, 2): 7, (2, 1): 10}[rates]
    reviews = {day: last_edit is not None and day <= last_edit for day in (1, 5, 8, 11, 13, 14)}
    for day in [*reviews, APRIL + 10]:
        billing.send(day, [12])
    for day, is_needed in reviews.items():  # Each day is audited alone, because one repair may serve all days of a month.
        report = billing.audit(*days(day, day + 1))
        billing.expect_review(report, {day: is_needed})
        billing.repair(report)
    billing.expect_exact("1d", [14, 15], is_all=False)

    # March was open throughout, and April began after the second upgrade.
    report = billing.audit(*days(MARCH, MAY))
    billing.expect_review(report, {MARCH: last_edit is not None, APRIL + 10: False})
    billing.repair(report)
    billing.expect_exact("1d", range(APRIL, MAY + 1), is_all=False)
    billing.expect_exact("1mo", [APRIL, MAY], is_all=False)
    print(f"ok  {name}: only the repairs of windows that began before an edit need review")


def rollback(name: str, _: int) -> None:
    rates = {"unedited": (1, 1), "edited": (2, 2), "reverted": (2, 1)}
    with ThreadPoolExecutor(len(rates)) as pool:
        list(pool.map(roll_back, (f"{name}-{kind}" for kind in rates), rates.values()))


if __name__ == "__main__":
    PARTS = {"healthy": healthy, "hidden": hidden, "rollback": rollback}
    OPTIONS = harness.options(PARTS, period=60)
    NAME = harness.unique("operations")
    with harness.cleaning_up(NAME), ThreadPoolExecutor(len(PARTS)) as POOL:  # The parts mostly wait, so they run side by side.
        list(POOL.map(lambda part: PARTS[part](f"{NAME}-{part}", OPTIONS.period), OPTIONS.parts))
