"""A live worker reads topics in all four codecs, with text groups and `unique`, and has to equal Python.

A worker decompresses batches into buffers that it uses again. Go tests overwrite a returned buffer, so a cache that
compares new bytes with kept ones merely misses there. Here it would find a false match: all records have the same layout
and length, so each text lands exactly where another one was. A group lasts for a few batches, which gives the buffer of
its first one the time to come back.

live   the four codecs, from Confluent's client
java   zstd at the levels 21 and 22 from Kafka's own producer, which announces windows of 64 and 128 MiB for any batch
"""

import collections
import json
import random
import time

import harness
import processes
import workers
from harness import ROOT, WORK, Object, expect

OPTIONS = harness.options(("live", "java"), minutes=100)
CODECS = ["gzip", "snappy", "lz4", "zstd"]
BATCH = 50  # records
PAUSE = 0.1  # These seconds let most batches be fetched alone. No result depends on them.
START = 1710028800  # This is 10 March 2024, in seconds since the epoch.


def batches(count: int, seed: int) -> list[list[Object]]:
    """Returns a batch for every ten seconds, in which some records repeat an earlier one. A group lasts for a few batches."""
    dice = random.Random(seed)
    found: list[list[Object]] = []
    group: Object = {}
    for n in range(count):
        if not group or dice.random() < 0.4:
            group = {"site": f"site-{dice.randrange(30):02}", "note": f"in zone-{dice.randrange(9)}"}
        records: list[Object] = []
        for _ in range(BATCH):
            fresh = group | {"at": START + 10 * n, "id": f"{dice.getrandbits(64):016x}", "v": dice.randrange(100, 1000)}
            records.append(dice.choice(records) if records and dice.random() < 0.1 else fresh)
        if found and found[-1][0]["site"] == group["site"] and n % 6:
            records[-1] = dice.choice(found[-1])
        found.append(records)
    return found


def pipeline(topic: str) -> Object:
    source = {"topics": topic, "format": "json", "time": {"field": "at", "unit": "s"}}
    return {
        "source": source | {"derive": {"zone": "word(note, 1)"}, "unique": ["site", "id"]},
        "window": {"size": "1m", "grace": "1s"},
        "group_by": ["site", "zone"],  # A field and a derived text take different paths.
        "idle": "off",
        "aggregates": {"total": "sum(v)"},
        "sink": {"topic": "{topic}-out", "config": harness.FOR_EVER},
    }


def compare(topic: str, records: list[Object]) -> None:
    want: dict[str, Object] = collections.defaultdict(lambda: {"count": 0, "total": 0})
    for r in {(r["site"], r["id"]): r for r in records}.values():
        of = want[f"{r['site']} {r['note'].split()[1]} {r['at'] // 60 * 60 + 30}"]
        of["count"] += 1
        of["total"] += r["v"]
    results = harness.results(topic + "-out")
    got = {f"{r['site']} {r['zone']} {r['time']:.0f}": {"count": r["count"], "total": r["total"]} for r in results}
    expect(len(got) == len(results), f"{topic} has a window twice")
    harness.compare(topic, got, dict(want))


def live(name: str) -> None:
    """Each codec has a pipeline of its own, and therefore its own buffers."""
    producers = {f"{name}-{codec}": harness.producer({"compression.type": codec, "linger.ms": 1000}) for codec in CODECS}
    harness.create_topics(producers, 1, harness.FOR_EVER)
    closed = 6 * OPTIONS.minutes  # batches; two more close their last window
    planned = {topic: batches(closed + 2, seed) for seed, topic in enumerate(producers)}
    spec = harness.write_spec(name, {topic: pipeline(topic) for topic in producers})
    with harness.start(spec, WORK / f"{name}.log") as worker:
        for n in range(closed + 2):
            for topic, producer in producers.items():
                for record in planned[topic][n]:
                    producer.produce(topic, json.dumps(record), partition=0)
                expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")
            if n == 0:
                for topic in producers:
                    workers.await_read(topic, topic)
            time.sleep(PAUSE)
        for topic in producers:
            worker.expect_running()
            await_last_window(topic, START + 60 * OPTIONS.minutes - 30)
            compare(topic, [record for batch in planned[topic][:closed] for record in batch])
        expect(worker.stop() == 0, f"the worker has failed: {worker.log}")


def await_last_window(topic: str, middle: int) -> None:
    harness.until(f"the last window of {topic}", lambda: any(r["time"] == middle for r in harness.results(topic + "-out")))


def java(name: str) -> None:
    for level in (21, 22):
        topic = f"{name}-level{level}"
        harness.create_topics([topic], 1, harness.FOR_EVER)
        records = [record for batch in batches(18, level) for record in batch]
        command = ["java", "-Xmx256m", "-XX:TieredStopAtLevel=1", "-cp", f"{ROOT}/.kafka/jars/kafka/lib/*", "org.apache.kafka.tools.ConsoleProducer"]
        command += ["--bootstrap-server", harness.BROKERS, "--topic", topic, "--compression-codec", "zstd", "--batch-size", "1000000"]
        command += ["--command-property", f"compression.zstd.level={level}"]
        processes.run(command, input="".join(json.dumps(record) + "\n" for record in records).encode())
        harness.run_to_end(harness.write_spec(topic, {topic: pipeline(topic)}))
        compare(topic, records)


def main() -> None:
    name = harness.unique("codecs")
    with harness.cleaning_up(name):
        if "live" in OPTIONS.parts:
            live(name)
        if "java" in OPTIONS.parts:
            java(name)


main()
