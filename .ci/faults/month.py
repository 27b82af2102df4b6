"""A month survives what happens in a month, on a real Kafka whose source keeps two days.

The program in $OLD begins the month. Then come an upgrade, six changes of the spec, a new partition and a kill.
Each day and the month are compared with the sums of the records.
"""

import collections
import datetime
import json
import os
import random
import zoneinfo
from pathlib import Path

import harness
from confluent_kafka.admin import NewPartitions
from harness import ADMIN, AGGRUN, WORK, Object, expect
from workers import delete_records, ends, start_and_kill

METERS = harness.options(meters=200).meters
ZONE = zoneinfo.ZoneInfo("Europe/Berlin")  # its March has a day of 23 hours
PRODUCER = harness.producer()


def midnight(day: int) -> int:
    """Returns the start of a day of March 2024, which may be counted on into April."""
    return int(datetime.datetime.combine(datetime.date(2024, 3, 1) + datetime.timedelta(day - 1), datetime.time(), ZONE).timestamp())


class Site:
    """Meters, their topic, and the pipeline that sums them up."""

    def __init__(self, name: str) -> None:
        self.name, self.log = name, WORK / "month.log"
        self.partitions, self.day = 2, 1
        self.dice = random.Random(1)
        self.totals = [0] * METERS
        self.records: list[Object] = []
        self.ends: dict[int, dict[int, int]] = {}  # by day
        self.source: Object = {"topics": [name], "format": "json", "time": {"field": "at", "unit": "s"}}
        self.settings: Object = {"aggregates": {"used": "increase(total)", "peak": "max(w)", "low": "min(w)", "load": "sum(w)"}}
        harness.create_topics([name], self.partitions, {"retention.ms": str(2 * 86_400_000)})

    def spec(self) -> Path:
        sink = {"topic": self.name + "-{size}", "format": "json", "config": harness.FOR_EVER}
        window = {"size": "1d", "timezone": ZONE.key}
        fixed = {"source": self.source, "window": window, "rollups": ["1mo"], "group_by": "meter", "idle": "off", "sink": sink}
        return harness.write_spec("month", {self.name: fixed | self.settings})

    def send(self, days: int, testers: bool = False) -> None:
        """Each meter reports every four hours. Testers are not to be counted."""
        for day in range(self.day, self.day + days):
            for at in range(midnight(day) + 60, midnight(day + 1), 4 * 3600):
                for meter in range(METERS):
                    self.totals[meter] += self.dice.randrange(50)
                    record = {"at": at, "meter": f"m{meter}", "w": self.dice.randrange(1000), "total": self.totals[meter], "test": False}
                    self.records.append(record)
                    PRODUCER.produce(self.name, json.dumps(record), partition=meter % self.partitions)
                if testers:
                    PRODUCER.produce(self.name, json.dumps({"at": at, "meter": "m0", "w": 10**6, "total": 0, "test": True}), partition=0)
            PRODUCER.flush()
            self.ends[day] = ends(self.name)
        self.day += days

    def run(self, days: int, *flags: str, program: str = AGGRUN, testers: bool = False) -> str:
        self.send(days, testers)
        said = harness.aggrun("run", self.spec(), "--until-end", "--instance", "a", *flags, program=program, log=WORK / "runs.log").output
        delete_records(self.name, self.ends[self.day - 3])  # The source keeps two days.
        return said

    def kill(self) -> None:
        self.send(1)
        start_and_kill(self.spec(), self.log, "--instance", "a", after="restored open windows", seconds=self.dice.random())

    def add_partition(self) -> None:
        self.partitions += 1
        for done in ADMIN.create_partitions([NewPartitions(self.name, self.partitions)]).values():
            done.result()
        harness.until("the new partition", lambda: all(len(c.list_topics(self.name).topics[self.name].partitions) == self.partitions for c in (PRODUCER, ADMIN)))


def live_through_march(site: Site) -> None:
    site.run(5, program=os.environ["OLD"])
    site.run(2)  # the upgrade
    site.settings["aggregates"] = {"load": "sum( w )", "low": "min(w)", "peak": "max((w))", "used": "increase(total)"}
    site.run(3)
    site.settings["aggregates"] = {"load": "sum(w)", "low": "min(w)", "peak_kw": "max(w) / 1000", "used": "increase(total)"}
    site.run(3)
    site.add_partition()
    site.run(2)
    site.source["derive"] = {"reading": "total", "unused": "w * 2"}
    site.settings["aggregates"] = {"load": "sum(w)", "peak_kw": "max(w) / 1000", "used": "increase(reading)"}
    site.run(3)
    site.kill()
    site.settings["max_groups"] = 50_000
    site.run(2)
    site.settings["aggregates"] |= {"middle": "median(w)"}
    expect("middle" in harness.aggrun("plan", site.spec(), "--strict", code=1).output, "plan does not name the result that will have no value")
    expect("middle" in site.run(3), "the log does not name the result that will have no value")
    site.source["where"] = "not test"
    expect("--keep-open-windows" in harness.aggrun("run", site.spec(), "--until-end", code=1).output, "the refusal does not name the way on")
    expect("mixed" in site.run(3, "--keep-open-windows", testers=True), "the log does not name the mixed windows")
    site.run(33 - site.day, testers=True)


def truth(site: Site, start: int, end: int) -> dict[str, Object]:
    """Returns what each meter has sent and used in a stretch of time."""
    found: dict[str, Object] = collections.defaultdict(lambda: {"count": 0, "load": 0, "peak": 0, "used": 0})
    last: dict[str, int] = {}
    for r in site.records:
        if start <= r["at"] < end:
            of = found[r["meter"]]
            of |= {"count": of["count"] + 1, "load": of["load"] + r["w"], "peak": max(of["peak"], r["w"])}
            of["used"] += r["total"] - last.get(r["meter"], r["total"])
        last[r["meter"]] = r["total"]
    return found


def judge(site: Site, size: str, bounds: list[int]) -> list[Object]:
    results = harness.results(f"{site.name}-{size}")
    got = {
        f"{r['time']:.0f} {r['meter']}": {"count": r["count"], "load": r["load"], "peak": r["peak"] if "peak" in r else round(r["peak_kw"] * 1000), "used": r["used"]}
        for r in results
    }
    expect(len(got) == len(results), f"a result of {size} is there twice")
    want = {f"{(start + end) // 2} {meter}": v for start, end in zip(bounds, bounds[1:]) for meter, v in truth(site, start, end).items()}
    harness.compare(f"windows of {size}", got, want)
    return results


NAME = harness.unique("month")
with harness.cleaning_up(NAME):
    SITE = Site(NAME)
    live_through_march(SITE)
    judge(SITE, "1d", [midnight(day) for day in range(1, 33)])
    MONTH = judge(SITE, "1mo", [midnight(1), midnight(32)])
    expect(all(r["middle"] is None for r in MONTH), "an aggregate that was added in mid-month has a value")
    print(f"ok  {len(SITE.records)} records through an upgrade, six changes, a new partition and a kill")
