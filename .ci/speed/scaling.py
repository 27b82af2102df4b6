"""The CPU time of the busiest of 1, 2 and 4 workers, for each way of docs/guides/stages.md to share one topic.

keyed   `shard: partition`, grouped by the key of the records.
stages  Two stages, grouped by a field that occurs in all partitions.
slices  One pipeline for each worker, with `hash()` of that field.

The records are written in one transaction, which commits when the workers have equal shares. CPU time counts from then
until all records are in the last sinks, so it includes neither the start nor a rebalance. This needs Linux.
"""

import collections
import json
import random
import statistics
from contextlib import closing

import harness
from confluent_kafka import Producer
from harness import Object, expect
from workers import Recipe, Workers, partitions, stage, watch

OPTIONS = harness.options(("keyed", "stages", "slices"), windows=4, runs=3)
PARTITIONS = 16
GROUPS = 1000
START = 1_710_028_800_000  # in ms
RATE = 100_000  # records per second of event time
WINDOW = 10  # seconds
TAIL = 2  # seconds of records after the last window, which close it
RECORDS = (OPTIONS.windows * WINDOW + TAIL) * RATE
AGGREGATES = {"clicks": "count(ms)", "mean_ms": "mean(ms)", "worst_ms": "max(ms)"}


def pipelines_of(way: str, topic: str, workers: int) -> dict[str, Object]:
    """Returns the pipelines of a way, each under the name of its sink."""
    if way == "stages":
        return Recipe(topic, f"{WINDOW}s").pipelines
    window = {"size": f"{WINDOW}s", "grace": "1s"}
    if way == "keyed":
        sink = topic + "-users"
        return {sink: stage(topic, sink, window, group_by="$key", shard="partition", partitioner="crc32", aggregates=AGGREGATES)}
    slices = {}
    for n in range(workers):
        sink = f"{topic}-{n}"
        slices[sink] = stage(topic, sink, window, group_by="page", aggregates=AGGREGATES)
        slices[sink]["source"]["where"] = f"hash(page) % {workers} == {n}"
    return slices


def send_uncommitted(topic: str) -> Producer:
    dice = random.Random(1)
    one_second = []
    for n in range(RATE):
        user = f"user-{dice.randrange(GROUPS)}"
        click = {"user": user, "page": f"/page/{dice.randrange(GROUPS)}", "status": 200, "bytes": dice.randrange(100_000), "ms": dice.randrange(5000)}
        one_second.append((n * 1000 // RATE, user.encode(), json.dumps(click).encode()))
    producer = harness.producer({"transactional.id": topic, "transaction.timeout.ms": 900_000, "linger.ms": 50, "queue.buffering.max.messages": 0})
    producer.init_transactions()
    producer.begin_transaction()
    for second in range(RECORDS // RATE):
        for ms, key, value in one_second:
            producer.produce(topic, value, key, timestamp=START + second * 1000 + ms)
        expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")
    return producer


def is_balanced(workers: Workers, pipelines: dict[str, Object], topic: str) -> bool:
    """Returns whether all partitions are assigned, and each worker reads equally many of those of the source."""
    shares: collections.Counter[str] = collections.Counter()
    for name, pipeline in pipelines.items():
        source = pipeline["source"]["topics"]
        owners = workers.owners(name)
        if len(owners) < len(partitions(source)):
            return False
        if source == topic:
            shares.update(owners.values())
    return len({shares[instance] for instance in workers.running}) == 1


def measure(way: str, count: int) -> list[float]:
    """Returns the CPU seconds of each worker."""
    topic = harness.unique("stages")
    pipelines = pipelines_of(way, topic, count)
    last_sinks = [name for name, pipeline in pipelines.items() if "clicks" in pipeline["aggregates"]]
    for pipeline in pipelines.values():
        pipeline["idle"] = "off"  # The transaction does not become visible in all partitions at once.
    with harness.cleaning_up(topic):
        harness.create_topics([topic], PARTITIONS, harness.FOR_EVER)
        harness.create_topics(pipelines, 4, harness.FOR_EVER)
        with closing(watch(last_sinks)) as reader, Workers(harness.write_spec(topic, pipelines), count) as workers:
            producer = send_uncommitted(topic)
            harness.until("equal shares", lambda: is_balanced(workers, pipelines, topic))
            before = workers.cpu_seconds()
            producer.commit_transaction()
            missing = RECORDS - TAIL * RATE
            while missing > 0 and (message := reader.poll(harness.PATIENCE)):
                missing -= json.loads(message.value() or b"")["clicks"]
            after = workers.cpu_seconds()
            expect(missing == 0, f"{way} with {count} workers: {missing} records are missing")
            expect(is_balanced(workers, pipelines, topic), f"{way} with {count} workers: the shares have changed")
    return [end - begin for begin, end in zip(before, after)]


def main() -> None:
    runs: dict[tuple[str, int], list[list[float]]] = {(way, count): [] for way in OPTIONS.parts for count in (1, 2, 4)}
    for _ in range(OPTIONS.runs):  # The cases take turns, so that a busy spell of the machine affects them alike.
        for (way, count), measured in runs.items():
            measured.append(measure(way, count))
    print(f"CPU seconds for {RECORDS} records, medians of {OPTIONS.runs} runs")
    for (way, count), measured in runs.items():
        busiest = [max(seconds) for seconds in measured]
        together = statistics.median(map(sum, measured))
        print(f"ok  {way}, the busiest of {count}: {statistics.median(busiest):.2f} ({min(busiest):.2f} to {max(busiest):.2f}); together {together:.2f}")


main()
