"""Checks that results outlast retention on three brokers with Kafka's own defaults, which keep 7 days on one replica.
No spec sets a retention unless that is its subject, and each part reads its sinks only after retention has run.

history     A first run over last month's records keeps the results of a rollup, an updates topic and a second stage.
sources     A source that keeps 365 days on two replicas gets such a sink, as plan says. Settings in the spec win.
            The state and dead-letter topics get two replicas too.
backfill    A backfill keeps its results in the sink that --sink creates.
discovered  A live worker keeps the old results of a topic that its wildcard finds later.
existing    A run and a backfill refuse a sink that would delete their results, and the printed command cures that.
"""

import json
import time
from pathlib import Path

import harness
from confluent_kafka import TopicPartition
from confluent_kafka.admin import ConfigResource, NewTopic, ResourceType
from harness import ADMIN, PATIENCE, WORK, Object, expect

OPTIONS = harness.options(["history", "sources", "backfill", "discovered", "existing"])
DAY = 86_400
LAST_MONTH = (int(time.time()) - 30 * DAY - DAY // 2) // 60 * 60  # Sinks round this age up to 31 days.
MINUTES = 5  # Each source has one record for each of these minutes.
EVERYTHING = ("--from", "earliest", "--to", "latest")


def create_source(name: str, replicas: int = 1, config: dict[str, str] | None = None) -> None:
    """Creates a topic whose records were written just now, and have last month's times in a field."""
    ADMIN.create_topics([NewTopic(name, 1, replicas, config=config or {})])[name].result()
    producer = harness.producer()
    for minute in range(MINUTES):
        producer.produce(name, json.dumps({"at": LAST_MONTH + minute * 60, "x": 1}))
    expect(producer.flush(PATIENCE) == 0, "records were not sent")


def pipeline(topics: str, sink: Object, **more: object) -> Object:
    source = {"topics": topics, "format": "json", "time": "at"}
    return {"source": source, "sink": {"partitions": 1} | sink, "window": "1m", "aggregates": {"n": "sum(x)"}} | more


def spec_of(name: str, sink: Object, **more: object) -> Path:
    return harness.write_spec(name, {name: pipeline(name, sink, **more)})


def await_retention() -> None:
    """Waits until each broker has twice removed an old record, so that one complete check has begun after this call."""
    brokers = list(ADMIN.list_topics(timeout=PATIENCE).brokers)
    name = harness.unique("canary")
    ADMIN.create_topics([NewTopic(name, len(brokers), replica_assignment=[[broker] for broker in brokers])])[name].result()
    producer, reader = harness.producer(), harness.consumer()

    def is_empty(partition: int) -> bool:
        start, end = reader.get_watermark_offsets(TopicPartition(name, partition), PATIENCE)
        return start == end

    for _ in range(2):
        for partition in range(len(brokers)):
            producer.produce(name, "old", partition=partition, timestamp=LAST_MONTH * 1000)
        expect(producer.flush(PATIENCE) == 0, "records were not sent")
        harness.until("retention to run", lambda: all(map(is_empty, range(len(brokers)))), every=0.5)
    reader.close()


def expect_kept(totals: dict[str, int]) -> None:
    """Compares how many records the final results of some topics count, once retention has run."""
    await_retention()
    got = {topic: sum(r["n"] for r in harness.results(topic) if r.get("window_status", "final") == "final") for topic in totals}
    expect(got == totals, f"after retention, the results count {got} records instead of {totals}")


def durability(topic: str) -> tuple[int, int]:
    """Returns the whole days of a topic's retention, and its replication factor."""
    [described] = ADMIN.describe_configs([ConfigResource(ResourceType.TOPIC, topic)]).values()
    partitions = ADMIN.list_topics(topic, timeout=PATIENCE).topics[topic].partitions
    return int(described.result()["retention.ms"].value) // (DAY * 1000), len(partitions[0].replicas)


def history() -> None:
    name = harness.unique("history")
    create_source(name)
    first = pipeline(name, {"topic": name + "-{size}"}, rollups=["1h"], updates={"every": "10s"})
    second = {"source": {"topics": f"{name}-1m", "format": "json"}, "sink": f"{name}-later", "window": "10m", "aggregates": {"n": "sum(n)"}}
    said = harness.run_to_end(harness.write_spec(name, {name: first, f"{name}-second": second}))
    expect_kept({f"{name}-{suffix}": MINUTES for suffix in ("1m", "1h", "1m-updates", "1h-updates", "later")})
    expect("sink-retention" not in said, f"there is nothing to warn of: {said}")


def sources() -> None:
    name = harness.unique("sources")
    create_source(name, 2, {"retention.ms": str(365 * DAY * 1000)})
    spec = spec_of(name, {"topic": f"{name}-out"}, window="1d")
    planned = " ".join(harness.aggrun("plan", spec).output.split())
    harness.run_to_end(spec)
    got = durability(f"{name}-out")
    expect(got == (365 + 31, 2), f"the sink has these days and replicas: {got}")
    expect("retention 396.5 days, replication at least 2" in planned, f"plan does not show the sink's settings: {planned}")

    own = pipeline(name, {"topic": f"{name}-own", "replication": 1, "config": {"retention.ms": "60d"}})
    harness.run_to_end(harness.write_spec(name, {f"{name}-own": own}))
    got = durability(f"{name}-own")
    expect(got == (60, 1), f"the sink with settings in the spec has these days and replicas: {got}")
    expect_kept({f"{name}-out": MINUTES, f"{name}-own": MINUTES})

    counted = pipeline(name, {"topic": f"{name}-counted"}, aggregates={"n": "increase(x)"})
    producer = harness.producer()
    producer.produce(name, "not JSON")
    expect(producer.flush(PATIENCE) == 0, "the record was not sent")
    harness.run_to_end(harness.write_spec(name, {f"{name}-counted": counted}))
    for topic in (f"aggrun-state.aggrun.{name}-counted", f"{name}-counted-dead-letter"):
        expect(durability(topic)[1] == 2, f"{topic} has these days and replicas: {durability(topic)}")


def backfill() -> None:
    name = harness.unique("backfill")
    create_source(name)
    harness.aggrun("backfill", spec_of(name, {"topic": f"{name}-out"}, start="latest"), *EVERYTHING, "--sink", f"{name}-again")
    expect_kept({f"{name}-again": MINUTES})


def discovered() -> None:
    name = harness.unique("discovered")
    harness.create_topics([f"{name}-a"], 1)
    spec = harness.write_spec(name, {name: harness.short_wait(pipeline(f"{name}-*", {"topic": "out-{topic}"}))})
    log, sink = WORK / f"{name}.log", f"out-{name}-b"
    with harness.start(spec, log) as worker:
        harness.until("the first sink", lambda: f"out-{name}-a" in harness.topics())
        # The topic is usually found with its records, and in any case with this retention.
        create_source(f"{name}-b", 2, {"retention.ms": str(90 * DAY * 1000)})
        harness.until("the second sink", lambda: sink in harness.topics())
        expect(durability(sink)[1] == 2, f"the sink has these days and replicas: {durability(sink)}")
        harness.until("the results of the closed windows", lambda: len(harness.results(sink)) >= MINUTES - 2, every=1)
        expect(worker.stop() == 0, f"the worker has failed, see {log}")
    harness.run_to_end(spec)
    expect_kept({sink: MINUTES})


def existing() -> None:
    for verb, flags in {"run": ("--until-end", "--close-open"), "backfill": (*EVERYTHING, "--only-missing")}.items():
        name = harness.unique(f"existing-{verb}")
        sink = f"{name}-out"
        create_source(name)
        harness.create_topics([sink], 1)
        spec = spec_of(name, {"topic": sink})
        said = harness.aggrun(verb, spec, *flags, code=1).output
        expect(f"--entity-name {sink} --add-config retention.ms=-1" in said, f"{verb} does not print the command: {said}")
        expect(durability(sink) == (7, 1), f"{verb} has changed the existing sink")
        harness.configure_topic(sink, {"retention.ms": "-1"})
        harness.aggrun(verb, spec, *flags)
        expect_kept({sink: MINUTES})


if __name__ == "__main__":
    for part in OPTIONS.parts:
        {"history": history, "sources": sources, "backfill": backfill, "discovered": discovered, "existing": existing}[part]()
        print(f"ok  {part}")
