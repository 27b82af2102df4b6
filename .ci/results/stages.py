"""Two stages on 16 partitions and three workers lose no record, and write no result twice.

kills    The backlog comes in portions that leave the partitions hours apart. In each portion, a worker is killed as
         soon as one of its results reaches a sink, and restarted. A kill counts only if it leaves uncommitted work.
backlog  The recipe runs with `idle: 10s` on a backlog that is complete at the start. One partition is empty, and
         some end hours early. A worker is killed at the first result, and does not come back.
"""

import collections
import json
import random
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import harness
from confluent_kafka import Consumer, Message
from harness import Object, expect
from workers import Recipe, Workers, await_read, lags, watch

OPTIONS = harness.options(("kills", "backlog"), kills=20, rate=40, seed=1)  # rate: records per second of the busiest partition
PARTITIONS = 16
PAGES = 5
# These times are in seconds.
START = 1_710_028_800
WINDOW = 10
HOUR = 3600


class Clicks:
    """Writes the source, and remembers the values of each window and page."""

    def __init__(self, topic: str) -> None:
        self.topic = topic
        self.dice = random.Random(OPTIONS.seed)
        self.producer = harness.producer({"queue.buffering.max.messages": 0})
        self.reached = [START] * PARTITIONS
        self.values: dict[tuple[int, str], list[int]] = collections.defaultdict(list)

    def send(self, until: list[int]) -> None:
        """Fills each partition up to its own time. Partition 0 has 16 times as many records as partition 15."""
        for partition, end in enumerate(until):
            for at in range(self.reached[partition] * 1000, end * 1000, 1000 * (partition + 1) // OPTIONS.rate):
                page = f"p{self.dice.randrange(PAGES)}"
                ms = self.dice.randrange(100_000)
                self.values[at // 1000 // WINDOW * WINDOW + WINDOW // 2, page].append(ms)
                self.producer.produce(self.topic, json.dumps({"page": page, "ms": ms}), partition=partition, timestamp=at)
        self.reached = until
        expect(self.producer.flush(harness.PATIENCE) == 0, "records were not sent")

    def wanted(self, end: int) -> dict[str, Object]:
        return {
            f"{middle} {page}": {"clicks": len(values), "mean_ms": sum(values) / len(values), "worst_ms": max(values)}
            for (middle, page), values in self.values.items() if middle < end
        }


def judge(what: str, recipe: Recipe, clicks: Clicks, end: int) -> None:
    """Waits for the windows up to a time, and compares them with the records."""
    want = clicks.wanted(end)
    last = {key for key in want if key.startswith(f"{end - WINDOW // 2} ")}
    key_of = lambda result: f"{result['time']:.0f} {result['page']}"
    await_read(recipe.parts, recipe.topic)
    harness.until("the last window", lambda: last <= set(map(key_of, harness.results(recipe.whole))), every=1)

    parts = [r for r in harness.results(recipe.parts) if r["time"] < end]
    whole = [r for r in harness.results(recipe.whole) if r["time"] < end]
    sent = sum(r["clicks"] for r in want.values())
    counted = sum(r["clicks"] for r in whole)
    expect(len({(key_of(r), r["partition"]) for r in parts}) == len(parts), f"{what}: the first stage has a result twice")
    expect(len(set(map(key_of, whole))) == len(whole), f"{what}: the second stage has a result twice")
    expect(counted == sent, f"{what}: of {sent} records, the first stage has {sum(r['n'] for r in parts)} and the second {counted}")
    got = {key_of(r): {name: r[name] for name in ("clicks", "mean_ms", "worst_ms")} for r in whole}
    harness.compare(f"{what}, {sent} records", got, want)


def count_aborted(sink: str) -> int:
    """Returns how many results the kills have cut off in the middle of a transaction."""
    return len(harness.messages(sink, "read_uncommitted")) - len(harness.messages(sink))


def next_result(reader: Consumer) -> Message:
    message = reader.poll(harness.PATIENCE)
    if message is None or message.error():
        raise SystemExit(f"FAIL waited {harness.PATIENCE} s for a result")
    return message


def kill_writer(workers: Workers, clicks: Clicks, pipeline: str, source: str) -> bool:
    """Sends a portion, and kills the first worker that writes a result of a pipeline. Returns whether it was at work."""
    owners = workers.await_owners(pipeline, source)
    with closing(watch([pipeline], "read_uncommitted")) as reader, ThreadPoolExecutor() as background:
        sending = background.submit(clicks.send, [reached + clicks.dice.randrange(120, 600) for reached in clicks.reached])
        result = json.loads(next_result(reader).value() or b"")
        victim = owners[int(result.get("partition", 0))]  # The second stage has one shard.
        workers.kill(victim)
        at_work = any(lag > 0 and owners[partition] == victim for partition, lag in lags(pipeline, source).items())
        sending.result()
    workers.start(victim)
    return at_work


def kills(recipe: Recipe, clicks: Clicks) -> None:
    # On a slow machine, the pause between two portions could make a partition idle, and its next records late.
    recipe.pipelines[recipe.parts]["idle"] = "off"
    clicks.send([START + clicks.dice.randrange(60, 3 * HOUR) for _ in range(PARTITIONS)])
    turns = [(recipe.parts, recipe.topic), (recipe.whole, recipe.parts)]
    with Workers(recipe.spec(), 3, "--session-timeout", "6s") as workers:
        made = 0
        at_work = 0
        while at_work < OPTIONS.kills:
            at_work += kill_writer(workers, clicks, *turns[made % 2])
            made += 1
        end = max(clicks.reached) // WINDOW * WINDOW
        clicks.send([end + 600] * PARTITIONS)
        judge(f"{made} kills, {at_work} of them at work, in {(end - START) / HOUR:.1f} hours", recipe, clicks, end)
    print(f"    aborted results: {count_aborted(recipe.parts)} of the first stage, {count_aborted(recipe.whole)} of the second")


def backlog(recipe: Recipe, clicks: Clicks) -> None:
    end = START + 4 * HOUR
    clicks.send([end] * (PARTITIONS - 4) + [end - HOUR, end - 3 * HOUR, START + 60, START])
    with closing(watch([recipe.parts], "read_uncommitted")) as reader, Workers(recipe.spec(), 3, "--session-timeout", "6s") as workers:
        next_result(reader)
        workers.kill("worker0")
        judge("a backlog of 4 hours and a lost worker", recipe, clicks, end)


def main() -> None:
    for part in OPTIONS.parts:
        recipe = Recipe(harness.unique("stages"), f"{WINDOW}s")
        with harness.cleaning_up(recipe.topic):
            recipe.create_topics(PARTITIONS)
            {"kills": kills, "backlog": backlog}[part](recipe, Clicks(recipe.topic))


main()
