"""Plays random histories with revisions, backfills, withdrawals, added partitions and changed shards, on a real Kafka and PostgreSQL.

At the end of each, `tail --latest`, the page, the audit and the exported table must all have the sums that Python computes
from the records. Repeat one history with --seed SEED --histories 1.
"""

import csv
import json
import os
import random
import time
import urllib.parse
import zlib
from collections import Counter, defaultdict
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime
from typing import NamedTuple

import harness
import postgres
import processes
import servers
import workers
from confluent_kafka.admin import NewPartitions
from harness import ADMIN, AGGRUN, WORK, Object, expect

OPTIONS = harness.options(seed=0, histories=200, steps=8, together=4)
HOUR = 3600
HOURS = 3
START = (int(time.time()) // HOUR - 24) * HOUR  # Only recent windows are revised.
KEYS = "abcdefgh"
SOURCE_PARTITIONS = 3
KINDS = 3


class Record(NamedTuple):
    hour: int
    key: str
    partition: int
    kind: int
    x: int


class Result(NamedTuple):
    hour: int
    key: str
    records: int
    total: float


def moment(hour: int) -> str:
    return datetime.fromtimestamp(START + hour * HOUR, UTC).isoformat()


def result_of(at: str, values: Object) -> Result:
    """`at` is any time in the window. A CSV has it in UTC, and without a zone."""
    seconds = datetime.fromisoformat(at).replace(tzinfo=UTC).timestamp()
    return Result(int(seconds - START) // HOUR, values["key"], int(values["count"]), float(values["total"]))


def results_in(text: str) -> list[Result]:
    return [result_of(row["time"], row) for row in csv.DictReader(text.splitlines())]


def grow(topic: str, count: int) -> None:
    ADMIN.create_partitions([NewPartitions(topic, count)])[topic].result()
    harness.until(f"{topic} to grow", lambda: len(workers.ends(topic)) == count)


class History:
    def __init__(self, seed: int, server: postgres.Server) -> None:
        self.dice = random.Random(seed)
        self.name = harness.unique(f"latest-{seed}")
        self.sources = [self.name, self.name + "-mirror"]  # Both have the same records, and the spec reads the first.
        self.sink = self.name + "-out"
        self.has_updates = seed % 2 == 1
        self.is_sharded = seed // 2 % 2 == 1
        self.topics = [self.sink, self.sink + "-updates"] if self.has_updates else [self.sink]
        self.format = self.dice.choice(["json", "avro"])
        self.records: list[Record] = []
        self.left_out = KINDS  # The filter drops the records of this kind, so at first it drops none.
        self.is_edited = False
        self.has_grown = False  # This is true if a topic has grown since a worker last ran.
        self.tally: Counter[str] = Counter()
        self.producer = harness.producer({"max.in.flight": 1})
        self.database = postgres.Database(server, self.name, history=False)
        self.environment = os.environ | harness.SERVER_VARIABLES | {"DATABASE_URL": self.database.url(), "TZ": "UTC"}
        self.spec = WORK / f"{self.name}.json"
        self.log = WORK / f"{self.name}.log"

    def aggrun(self, *words: str) -> str:
        return processes.run([AGGRUN, *words], log=self.log, env=self.environment).stdout

    def deploy(self) -> None:
        pipeline: Object = {
            "source": {"topics": self.sources[0], "format": "json", "where": f"kind != {self.left_out}"},
            "group_by": "$key",
            "window": {"size": "1h", "grace": "1s"},  # Without grace, the late records would make a run fail.
            "idle": "off",
            "aggregates": {"total": "sum(x)"},
            "sink": {"topic": self.sink, "format": self.format, "partitions": 3},
            "export": "totals",
        }
        if self.has_updates:
            pipeline["updates"] = {"revise": "3d"}
        if self.is_sharded:
            pipeline |= {"shard": "partition", "partitioner": "crc32"}
        self.spec.write_text(json.dumps({"databases": {"main": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": {self.name: pipeline}}))

    def send(self, hour: int, key: str, partitions: int, kind: int) -> None:
        record = Record(hour, key, zlib.crc32(key.encode()) % partitions, kind, self.dice.randrange(1, 10_000))
        self.records.append(record)
        value = json.dumps({"kind": kind, "x": record.x})
        for topic in self.sources:
            self.producer.produce(topic, value, key, partition=record.partition, timestamp=(START + hour * HOUR) * 1000)
        expect(self.producer.flush(harness.PATIENCE) == 0, "a record was not sent")

    def send_some(self, hour: int) -> None:
        """Some records are where their key belonged when the source had one partition less."""
        for key in self.dice.choices(KEYS, k=10):
            self.send(hour, key, SOURCE_PARTITIONS - self.dice.randrange(2), self.dice.randrange(KINDS))

    def run_worker(self, *flags: str) -> None:
        self.aggrun("run", "-f", str(self.spec), "--until-end", *flags)
        self.has_grown = False

    def backfill(self, first: int, end: int, *flags: str) -> None:
        self.aggrun("backfill", "-f", str(self.spec), "--from", moment(first), "--to", moment(end), "--overwrite", *flags)
        self.tally["backfills"] += 1

    def add_late_records(self) -> None:
        """A worker does not revise the windows from before an edit."""
        hour = self.dice.randrange(HOURS)
        self.send_some(hour)
        if self.has_updates and not self.is_edited and self.dice.random() < 0.7:
            self.run_worker()
            self.tally["revision runs"] += 1
        else:
            self.backfill(hour, hour + 1)

    def edit_filter(self) -> None:
        """That lowers some counts, withdraws some results, and brings others back."""
        before = self.truth()
        self.left_out = self.dice.choice([kind for kind in range(KINDS + 1) if kind != self.left_out])
        self.is_edited = True
        self.deploy()
        self.backfill(0, HOURS, "--withdraw")
        self.tally["withdrawn results"] += len(before.keys() - self.truth().keys())

    def change_shards(self) -> None:
        """The workers need new offsets. As `aggrun plan` advises, the rows with the former ids are deleted before the backfill."""
        self.run_worker()
        if self.is_sharded and self.dice.random() < 0.5:
            self.sources.reverse()
            self.tally["changes of the source"] += 1
        else:
            self.is_sharded = not self.is_sharded
            self.tally["changes of shard"] += 1
        self.is_edited = True
        self.deploy()
        self.database.sql("DELETE FROM totals")
        for deleted in ADMIN.delete_consumer_groups([f"aggrun.{self.name}"]).values():
            deleted.result()
        self.run_worker("--start", moment(HOURS))
        self.backfill(0, HOURS, "--withdraw")

    def add_partitions(self) -> None:
        """As the manual says, an export has to catch up before a topic grows again."""
        if self.has_grown:
            self.run_worker()
        self.has_grown = True
        for topic in self.topics:
            grow(topic, len(workers.partitions(topic)) + self.dice.randint(1, 2))
            self.tally["topics that have grown"] += 1

    def truth(self) -> dict[tuple[int, str, int], Result]:
        values: dict[tuple[int, str, int], list[int]] = defaultdict(list)
        for r in self.records:
            if r.hour < HOURS and r.kind != self.left_out:
                values[r.hour, r.key, r.partition if self.is_sharded else 0].append(r.x)
        return {(hour, key, shard): Result(hour, key, len(xs), sum(xs)) for (hour, key, shard), xs in values.items()}

    def on_page(self, port: int) -> list[Result]:
        """If a series has no results, the page shows another one instead."""
        found = []
        for key in KEYS:
            query = urllib.parse.urlencode({"pipeline": self.name, "series": f'{self.sink} ["{key}"]'})
            found += [r for r in results_in(servers.ask(f"http://127.0.0.1:{port}/results.csv?{query}")) if r.key == key]
        return sorted(found)

    def judge(self) -> None:
        want = sorted(self.truth().values())
        self.tally["results"] += len(want)
        self.tally["second results of moved keys"] += len(want) - len({(r.hour, r.key) for r in want})
        shown = {"the table": [result_of(row["window_start"], row) for row in self.database.rows("totals")]}
        for which in ("--since=earliest", "-n=1000"):
            shown[f"tail {which}"] = results_in(self.aggrun("tail", self.topics[-1], "--latest", which, "--format", "csv"))
        for reader, got in shown.items():
            expect(sorted(got) == want, f"{reader} has {len(got)} results, with {set(got) - set(want)} for {set(want) - set(got)}")

        report = self.aggrun("audit", "-f", str(self.spec), "--from", moment(0), "--to", moment(HOURS), "--format", "json")
        expect(json.loads(report)["summary"]["sizes"][0]["sinks"][0]["equal"] == len(want), f"the audit has not confirmed {len(want)} results: {report}")

        port = servers.free_port()
        with harness.start(self.spec, self.log, "--listen", f"127.0.0.1:{port}", env=self.environment) as worker:
            servers.await_port("the page", worker, port)
            harness.until("the pipeline to start", lambda: self.name in servers.ask(f"http://127.0.0.1:{port}/status.json"))
            harness.until("the page to show the right results", lambda: self.on_page(port) == want, every=1)

    def play(self) -> None:
        harness.create_topics(self.sources, SOURCE_PARTITIONS, harness.FOR_EVER)
        self.deploy()
        for hour in range(HOURS):
            self.send_some(hour)
        for key in KEYS * 3:  # These close the windows in all partitions, whatever the filter is.
            self.send(HOURS + 1, key, SOURCE_PARTITIONS, -1)
        self.run_worker()
        steps = [self.add_late_records, self.edit_filter, self.add_partitions, self.change_shards]
        for step in self.dice.choices(steps, weights=[4, 2, 2, 1], k=OPTIONS.steps):
            step()
        self.run_worker()
        self.judge()


def play(seed: int, server: postgres.Server) -> Counter[str]:
    history = History(seed, server)
    try:
        with harness.cleaning_up(history.name):
            history.play()
    except SystemExit as failure:
        print(f"{failure}\n     in seed {seed}, see {history.log}", flush=True)
        history.tally["failures"] += 1
    return history.tally


def main() -> None:
    tally: Counter[str] = Counter()
    with postgres.server() as server, ThreadPoolExecutor(OPTIONS.together) as pool:
        for played in pool.map(lambda seed: play(seed, server), range(OPTIONS.seed, OPTIONS.seed + OPTIONS.histories)):
            tally += played
    expect(not tally["failures"], f"{tally['failures']} of {OPTIONS.histories} histories")
    required = ["revision runs", "backfills", "withdrawn results", "topics that have grown", "second results of moved keys", "changes of shard"]
    expect(OPTIONS.histories == 1 or all(tally[what] for what in required), f"the histories had only {tally}")
    print(f"ok  {OPTIONS.histories} histories: " + ", ".join(f"{count} {what}" for what, count in tally.items()))


if __name__ == "__main__":
    main()
