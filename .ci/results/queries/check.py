"""Nexmark's queries 5, 7 and 8 and the Yahoo Streaming Benchmark on a real Kafka, against SQLite.

The events of each benchmark are sent in rounds, each of which lasts until all pipelines have committed a part of it.
Three workers are killed after a number of commits rather than seconds, so the kills hit their work on any machine.
The specs are nexmark.yaml and yahoo.yaml, whose comments say where their rows can differ from those of SQL.
"""

import itertools
import json
import random
import re
from collections import Counter
from collections.abc import Iterator
from contextlib import closing
from pathlib import Path
from typing import NamedTuple

import harness
import oracle
import workloads
from confluent_kafka import ConsumerGroupTopicPartitions
from harness import ADMIN, WORK, expect
from kills import Workers
from workloads import Event

OPTIONS = harness.options(events=1_000_000, rate=1000, rounds=25, seed=2)
RUN = harness.unique("queries")
PARTITIONS = 4
WORKERS = 3
LIFETIME = 16  # A round takes at least 7 commits, so even the fastest machine cannot avoid the kills.
START, MIDDLE = 0, 5000


class Query(NamedTuple):
    sink: str
    sql: str
    dated: int  # how long after the start of its window the time of a result is, in ms
    fields: tuple[str, ...]


QUERIES = [
    Query("nexmark-q5", oracle.Q5, MIDDLE, ("auction", "num")),
    Query("nexmark-q5-of-steps", oracle.Q5, MIDDLE, ("auction", "num")),
    Query("nexmark-q5-of-hops", oracle.Q5, MIDDLE, ("auction", "num")),
    Query("nexmark-q7", oracle.Q7, MIDDLE, oracle.COLUMNS["bid"]),
    Query("nexmark-q7-earliest", oracle.Q7_EARLIEST, MIDDLE, oracle.COLUMNS["bid"]),
    Query("nexmark-q8", oracle.Q8, START, ("id", "name")),
    Query("yahoo-views", oracle.VIEWS, START, ("ad_campaign_id", "views")),
]


class Feed:
    """Sends the events of a benchmark to random partitions.

    Partition 0 gets its events one round after the others, so the shards of a first stage are always far apart.
    """

    def __init__(self, benchmark: str, events: Iterator[Event], readers: list[str]) -> None:
        self.topic = f"{RUN}-{benchmark}-events"
        self.groups = [f"aggrun.{RUN}-{benchmark}-{reader}" for reader in readers]
        self.events = workloads.out_of_order(events, OPTIONS.seed)
        self.dice = random.Random(f"partitions {OPTIONS.seed}")
        self.held: list[Event] = []
        self.sent = 0
        self.sent_before_round = 0
        harness.create_topics([self.topic], PARTITIONS, harness.FOR_EVER)
        self.producer = harness.producer({"queue.buffering.max.messages": 0, "linger.ms": 50})

    def send(self, count: int) -> list[Event]:
        """Sends what was held back, and draws more events. Returns all that it has sent."""
        due = [(0, event) for event in self.held]
        self.held = []
        for event in itertools.islice(self.events, count):
            partition = self.dice.randrange(PARTITIONS)
            if partition == 0:
                self.held.append(event)
            else:
                due.append((partition, event))
        for partition, event in due:
            self.producer.produce(self.topic, json.dumps(event.value), partition=partition, timestamp=event.at)
        expect(self.producer.flush(harness.PATIENCE) == 0, "records were not sent")
        self.sent_before_round = self.sent
        self.sent += len(due)
        return [event for _, event in due]

    def round_is_reached(self) -> bool:
        return all(committed(group) > self.sent_before_round for group in self.groups)


def committed(group: str) -> int:
    [answer] = ADMIN.list_consumer_group_offsets([ConsumerGroupTopicPartitions(group)]).values()
    return sum(max(p.offset, 0) for p in answer.result().topic_partitions)


def write_specs(campaigns_by_ad: dict[str, str]) -> Path:
    """Copies the specs into a folder with their table, and gives pipelines and topics the prefix of this run."""
    folder = WORK / RUN
    folder.mkdir()
    for spec in Path(__file__).parent.glob("*.yaml"):
        (folder / spec.name).write_text(re.sub(r"(nexmark|yahoo)-", rf"{RUN}-\1-", spec.read_text()))
    lines = [f"{ad},{campaign}\n" for ad, campaign in campaigns_by_ad.items()]
    (folder / "ads.csv").write_text("ad_id,campaign_id\n" + "".join(lines))
    return folder


def written(query: Query) -> list[tuple]:
    """Returns the results in a sink as the rows of its SQL."""
    rows = []
    for message in harness.messages(f"{RUN}-{query.sink}"):
        result = json.loads(message.value() or b"")
        opens = result["time"] * 1000 - query.dated
        _, stamp = message.timestamp()
        expect(stamp == opens + MIDDLE, f"{query.sink}: the Kafka timestamp {stamp} does not fit the time of {result}")
        row = (opens, *(result[field] for field in query.fields))
        rows += [row] * int(result.get("copies", 1))
    return rows


def play(workers: Workers, feeds: list[Feed], database: oracle.Oracle) -> None:
    def all_reached() -> bool:
        workers.restart_killed()
        return all(feed.round_is_reached() for feed in feeds)

    # The last round sends only what was held back.
    for count in [OPTIONS.events // OPTIONS.rounds] * OPTIONS.rounds + [0]:
        for feed in feeds:
            database.add(feed.send(count))
        harness.until("commits of the latest round", all_reached)

    for query in QUERIES:
        await_results(workers, query)


def await_results(workers: Workers, query: Query) -> None:
    """Waits for all but the last windows. Otherwise a stalled pipeline could write everything in the final run."""
    near_end = workloads.START + OPTIONS.events * 1000 // OPTIONS.rate - 40_000

    def is_near_end() -> bool:
        workers.restart_killed()
        return any(row[0] >= near_end for row in written(query))

    harness.until(f"all but the last windows of {query.sink}", is_near_end)


def tied_windows(rows: list[tuple]) -> int:
    return sum(count > 1 for count in Counter(row[0] for row in set(rows)).values())


def agrees(query: Query, rows: list[tuple]) -> bool:
    """Compares exactly, and counts a row that is written twice as a difference."""
    got = Counter(written(query))
    want = Counter(rows)
    if want and got == want:
        topic = f"{RUN}-{query.sink}"
        aborted = len(harness.messages(topic, "read_uncommitted")) - len(harness.messages(topic))
        print(f"ok  {query.sink}: {len(rows)} rows in {len({row[0] for row in rows})} windows; results in aborted transactions: {aborted}")
        return True
    missing = want - got
    extra = got - want
    print(f"FAIL {query.sink}: {missing.total()} of {len(rows)} rows are missing {list(missing)[:2]}, and {extra.total()} are extra {list(extra)[:2]}")
    return False


def judge(answers: dict[str, list[tuple]]) -> None:
    wrong = [query.sink for query in QUERIES if not agrees(query, answers[query.sql])]
    expect(not wrong, f"these sinks differ from SQLite: {', '.join(wrong)}")
    dead_letters = [topic for topic in harness.topics() if topic.startswith(RUN) and topic.endswith("-dead-letter")]
    expect(not dead_letters, f"there are dead letters in {dead_letters}")
    for name, sql in (("q5", oracle.Q5), ("q7", oracle.Q7)):
        ties = tied_windows(answers[sql])
        expect(ties > 0, f"these events have no tie in {name}; use more events or another seed")
        print(f"ok  {name} has a tie in {ties} windows")


def main() -> None:
    campaigns_by_ad = workloads.campaigns_by_ad(OPTIONS.seed)
    database = oracle.Oracle(campaigns_by_ad)
    specs = write_specs(campaigns_by_ad)
    nexmark = workloads.with_matched_bids(workloads.nexmark(OPTIONS.seed, OPTIONS.rate), OPTIONS.seed, OPTIONS.rate)
    # The benchmark has no unknown ad. This one makes the difference between an inner join and a left join visible.
    yahoo = workloads.yahoo(OPTIONS.seed, OPTIONS.rate, [*campaigns_by_ad, "unknown-ad"])
    with harness.cleaning_up(RUN):
        feeds = [Feed("nexmark", nexmark, ["q5", "steps", "hops", "q7", "q7-earliest", "q8"]), Feed("yahoo", yahoo, ["views"])]
        with closing(Workers(specs, WORKERS, LIFETIME, OPTIONS.seed)) as workers:
            play(workers, feeds, database)
        expect(workers.kills, "no worker was killed; the check needs more rounds, or a build with the tag failpoints")
        print(f"ok  {workers.kills.total()} kills during commits: {dict(workers.kills)}")
        (WORK / "final.log").write_text(harness.run_to_end(specs, "--instance", "worker-0"))
        judge(database.answers())


main()
