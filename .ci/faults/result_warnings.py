"""Each result is exact or carries a warning, on a real Kafka. The right numbers are computed from the records.

upload    a log is cut at an upload of old readings, and a backfill with --overwrite keeps the right results
rollup    a monthly rollup is added after such a cut
time      a running pipeline gets a time field
busy      on a topic with many records, which are written in transactions, only the first windows are in doubt
mirror    --start reads a copy of the source that lacks the first days
usage     a month of usage with kills, expired records and a customer whom the table does not know
repair    the same on a topic that keeps its records, followed by a fixed table and a backfill
upgrade   the program in $OLD and this one take turns at a month, which neither adds nor loses a warning
"""

import collections
import datetime
import json
import os
import random
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import NamedTuple

import harness
from harness import ADMIN, AGGRUN, WORK, Object, expect
from workers import delete_records, ends, start_and_kill

HOUR = 3600
DAY = 24 * HOUR
PRODUCER = harness.producer()
ALLOWS_LATE = {"size": "1d", "grace": "1s"}  # Without a grace period, a late record makes a run with --until-end fail.


def october(day: int, hour: float = 0) -> int:
    """Returns a time in October 2025. Day 0 is 30 September, and day 32 is 1 November."""
    return int(datetime.datetime(2025, 10, 1, tzinfo=datetime.UTC).timestamp() + (day - 1) * DAY + hour * HOUR)


class Result(NamedTuple):
    value: Object
    warnings: str  # the header, or "" if there is none


class Pipeline:
    """A source topic, and a pipeline with daily windows that reads it."""

    def __init__(self, name: str, partitions: int = 1, config: dict[str, str] = harness.FOR_EVER) -> None:
        self.name = name
        self.partitions = partitions
        self.source: Object = {"topics": [name], "format": "json"}
        self.settings: Object = {"window": "1d", "aggregates": {"total": "sum(v)"}}
        harness.create_topics([name], partitions, config)

    def spec(self) -> Path:
        sink = {"topic": self.name + "-{size}", "format": "json", "time": "start", "config": harness.FOR_EVER}
        fixed = {"source": self.source, "idle": "off", "min_sample_size": 1, "sink": sink}
        return harness.write_spec(self.name, {self.name: fixed | self.settings})

    def send(self, times: Iterable[int], delay: int = 0) -> None:
        """Sends a reading of 1 for each time. Its Kafka timestamp is later by the delay."""
        for at in times:
            PRODUCER.produce(self.name, json.dumps({"at": at, "v": 1}), timestamp=(at + delay) * 1000)
        PRODUCER.flush()

    def run(self, *flags: str, program: str = AGGRUN) -> str:
        return harness.aggrun("run", self.spec(), "--until-end", "--instance", "a", *flags, program=program).output

    def backfill(self, *flags: str) -> str:
        return harness.aggrun("backfill", self.spec(), "--from", "earliest", "--to", "latest", "--overwrite", *flags).output

    def results(self, size: str, group: str = "") -> dict[tuple[int, object], Result]:
        """Returns the last result of each window and group, by the start of the window and the value of the group."""
        last = {}
        for message in harness.messages(f"{self.name}-{size}"):
            value = json.loads(message.value() or b"")
            header = dict(message.headers() or {}).get("aggrun-warnings")
            expect(header is None or header, "a result has an empty header")
            warnings = header.decode() if isinstance(header, bytes) else ""
            last[int(value["time"]), value.get(group)] = Result(value, warnings)
        return last

    def totals(self, size: str) -> dict[int, tuple[float, str]]:
        """Returns the total and the warnings of each window of a pipeline without groups, by its start."""
        return {start: (result.value["total"], result.warnings) for (start, _), result in self.results(size).items()}


def hourly(start: int, end: int) -> range:
    return range(start + 60, end, HOUR)


def upload(name: str) -> None:
    p = Pipeline(name)
    p.send(hourly(october(1), october(7, 12)))
    before_upload = ends(p.name)
    p.send(october(day, hour + 0.5) for day in range(2, 6) for hour in range(5))
    p.send(hourly(october(7, 12), october(10, 2)))
    p.run()
    right = {october(day): (29 if 2 <= day <= 5 else 24, "") for day in range(1, 10)}
    expect(p.totals("1d") == right, p.totals("1d"))

    delete_records(p.name, before_upload)
    said = p.backfill()
    got = p.totals("1d")
    expect({start: total for start, (total, _) in got.items()} == {start: total for start, (total, _) in right.items()}, got)
    for day in range(1, 8):
        expect(got[october(day)] == right[october(day)], f"day {day} was replaced: {got}")
    expect("are kept" in said and "--complete-from" in said, f"the backfill does not say what it has kept:\n{said}")
    expect("remove them" not in said, f"the backfill advises removing right results:\n{said}")
    expect(got[october(8)][1] == "start-estimated", got)

    p.backfill("--complete-from", "2025-10-08")
    expect(p.totals("1d") == right, f"--complete-from does not clear the warnings: {p.totals('1d')}")
    print("ok  upload: the backfill keeps 29, 29 and 24")


def rollup(name: str) -> None:
    p = Pipeline(name)
    p.settings["window"] = ALLOWS_LATE
    p.send(hourly(october(0), october(15, 12)))
    p.run()
    before_upload = ends(p.name)
    p.send(october(0, hour + 0.5) for hour in range(20))
    p.send(hourly(october(15, 12), october(17)))
    p.run()
    delete_records(p.name, before_upload)

    p.settings["rollups"] = ["1mo"]
    p.run()
    p.send(hourly(october(17), october(62, 2)))
    p.run()
    months = p.totals("1mo")
    total, warnings = months[october(1)]
    expect(total == 744 or warnings == "start-estimated", f"October has {total} of 744 records, and the warnings {warnings!r}")
    expect(months[october(32)] == (720, ""), f"November is exact, and needs no warning: {months}")
    expect(not any(warnings for _, warnings in p.totals("1d").values()), "the days have not changed, and need no warning")
    print(f"ok  rollup: October has {total:.0f} of 744 records, and carries {warnings}")


def time_field(name: str) -> None:
    p = Pipeline(name)
    p.settings["window"] = ALLOWS_LATE
    p.send(hourly(october(1), october(3, 9)), delay=3 * HOUR)
    p.run()
    p.source["time"] = {"field": "at", "unit": "s"}
    p.send(hourly(october(3, 9), october(7, 2)), delay=3 * HOUR)
    p.run()
    days = p.totals("1d")
    counted = sum(days[october(day)][0] for day in range(1, 5))
    warned = {start: warnings for start, (_, warnings) in days.items() if warnings}
    expect(warned == {october(3): "windows-uncertain"}, days)
    print(f"ok  time: four days have {counted:.0f} of 96 records, and the day of the change carries windows-uncertain")


def busy(name: str) -> None:
    """The first 1,000 records that are left take 2,000 offsets, and reach from the 2nd to the 5th."""
    p = Pipeline(name)
    writer = harness.producer({"transactional.id": name, "linger.ms": 0})
    writer.init_transactions()
    times = range(october(1), october(8, 1), 300)
    for at in times:
        if at == october(2, 6):
            cut_at = ends(p.name)
        writer.begin_transaction()
        writer.produce(name, json.dumps({"v": 1}), timestamp=at * 1000)
        writer.commit_transaction()
    delete_records(p.name, cut_at)
    p.run()
    right = {october(day): (288, "start-estimated" if day <= 5 else "") for day in range(3, 8)}
    expect(p.totals("1d") == right, p.totals("1d"))
    print("ok  busy: only the windows of the first 1,000 records carry start-estimated")


def mirror(name: str) -> None:
    p = Pipeline(name)
    p.send(hourly(october(1), october(4, 2)))
    p.run()
    for done in ADMIN.delete_consumer_groups([g.group_id for g in ADMIN.list_consumer_groups().result().valid if name in g.group_id]).values():
        done.result()
    harness.delete_topics({name})
    harness.create_topics([name], 1, harness.FOR_EVER)
    p.send(hourly(october(4, 12), october(6, 2)))
    p.run("--start", "2025-10-04")
    days = p.totals("1d")
    expect(days[october(4)] == (12, "start-estimated,windows-uncertain"), days)
    print("ok  mirror: half a day carries start-estimated, and windows-uncertain for the start after earlier results")


class Usage(Pipeline):
    """Customers use a service, and the pipeline adds that up by their plan. The table lacks the customer newcomer."""

    def __init__(self, name: str, customers: int, config: dict[str, str]) -> None:
        super().__init__(name, partitions=3, config=config)
        self.dice = random.Random(1)
        self.plans = {f"c{n}": f"plan-{n % 3}" for n in range(customers)}
        self.customers = list(self.plans)
        self.records: list[Object] = []
        self.ends_of_day: dict[int, dict[int, int]] = {}
        self.source["time"] = {"field": "at", "unit": "s"}
        self.settings |= {"rollups": ["1mo"], "group_by": "account.plan"}
        self.source["lookup"] = {"account": {"file": f"{name}.csv", "key": "customer"}}
        self.write_table()

    def write_table(self) -> None:
        rows = [f"{customer},{plan}\n" for customer, plan in self.plans.items()]
        (WORK / f"{self.name}.csv").write_text("customer,plan\n" + "".join(rows))

    def send_days(self, first: int, last: int) -> None:
        for day in range(first, last + 1):
            for at in range(october(day) + 60, october(day + 1), 3 * HOUR):
                customers = [*self.customers, "newcomer"] if day == 3 else self.customers
                for n, customer in enumerate(customers):
                    record = {"at": at, "customer": customer, "v": self.dice.randrange(1000)}
                    self.records.append(record)
                    PRODUCER.produce(self.name, json.dumps(record), partition=n % self.partitions)
            PRODUCER.flush()
            self.ends_of_day[day] = ends(self.name)

    def kill_worker(self) -> None:
        log = WORK / f"{self.name}-{len(self.ends_of_day)}.log"
        start_and_kill(self.spec(), log, "--instance", "a", after="partitions assigned", seconds=self.dice.random() / 2)

    def judge(self, size: str, bounds: list[int], warned: dict[int, set[str]], leftovers: bool = False) -> None:
        """Checks all numbers, and that exactly the windows in warned carry warnings, which are among those given."""
        right: dict[tuple[int, object], int] = collections.defaultdict(int)
        for record in self.records:
            if record["at"] < bounds[-1]:
                start = max(bound for bound in bounds if bound <= record["at"])
                right[start, self.plans.get(record["customer"])] += record["v"]
        got = self.results(size, "account_plan")
        if leftovers:  # A backfill does not delete the results of the group without a plan.
            got = {key: result for key, result in got.items() if key[1] is not None}
        got = {key: result for key, result in got.items() if key[0] < bounds[-1]}
        expect({key: result.value["total"] for key, result in got.items()} == right, f"{size}: {got}")
        for (start, _), result in got.items():
            expect(result.warnings in warned.get(start, {""}), f"{size}: {result}")
        print(f"ok  {size}: {len(got)} results are exact, and these carry warnings: {collections.Counter(r.warnings for r in got.values() if r.warnings)}")


DAYS = [october(day) for day in range(1, 33)]
MONTH = [october(1), october(32)]
TWO_DAYS = {"retention.ms": str(2 * DAY * 1000)}


def live_through_october(p: Usage, expires: bool) -> None:
    for first in range(1, 33, 4):
        p.send_days(first, first + 3)
        p.kill_worker()
        p.run()
        if expires:
            delete_records(p.name, p.ends_of_day[first + 1])
    p.judge("1d", DAYS, {october(3): {"lookup-misses"}})
    p.judge("1mo", MONTH, {october(1): {"lookup-misses"}})


def usage(name: str) -> None:
    live_through_october(Usage(name, OPTIONS.customers, TWO_DAYS), expires=True)


def repair(name: str) -> None:
    p = Usage(name, OPTIONS.customers, harness.FOR_EVER)
    live_through_october(p, expires=False)
    p.plans["newcomer"] = "plan-0"
    p.write_table()
    p.run()
    p.backfill()
    p.judge("1d", DAYS, {}, leftovers=True)
    p.judge("1mo", MONTH, {}, leftovers=True)
    written = len(harness.messages(f"{name}-1d")) + len(harness.messages(f"{name}-1mo"))
    p.backfill()
    expect(len(harness.messages(f"{name}-1d")) + len(harness.messages(f"{name}-1mo")) == written, "a second backfill writes again")


def take_turns(p: Usage, expires: bool) -> None:
    old = os.environ["OLD"]
    for first, last, program in [(1, 2, old), (3, 6, AGGRUN), (7, 10, old), (11, 20, AGGRUN), (21, 32, AGGRUN)]:
        p.send_days(first, last)
        said = p.run(program=program)
        problems = [line for line in said.splitlines() if "WARN" in line and "windows-uncertain" in line]
        expect(not problems, f"an upgrade raises a problem: {problems}")
        if expires and last > 2:
            delete_records(p.name, p.ends_of_day[last - 2])


def upgrade(name: str) -> None:
    for topic, config, expires in [(name, harness.FOR_EVER, False), (name + "-cut", TWO_DAYS, True)]:
        p = Usage(topic, OPTIONS.customers, config)
        take_turns(p, expires)
        p.judge("1d", DAYS, {october(3): {"lookup-misses"}})
        p.judge("1mo", MONTH, {october(1): {"lookup-misses"}})


PARTS: dict[str, Callable[[str], None]] = {
    "upload": upload,
    "rollup": rollup,
    "time": time_field,
    "busy": busy,
    "mirror": mirror,
    "usage": usage,
    "repair": repair,
    "upgrade": upgrade,
}
OPTIONS = harness.options(PARTS, customers=300)

for part in OPTIONS.parts:
    topic = harness.unique(f"warnings-{part}")
    with harness.cleaning_up(topic):
        PARTS[part](topic)
