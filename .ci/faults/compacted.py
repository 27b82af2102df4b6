"""Checks compacted topics on a real Kafka, after its cleaner has run, against Python's statistics.

Four hours of exposures and of readings go to topics with a compaction lag of two hours. Keys repeat, so the cleaner thins
out the older half. All that is within the lag has to come out, and no result may lack a record.

Smaller topics have logs whose timestamps mislead: see MISLEADING, emptied_segment and advice.
"""

import json
import random
import re
import time
from datetime import datetime, timezone
from pathlib import Path

import harness
from confluent_kafka import TopicPartition
from confluent_kafka.admin import OffsetSpec
from harness import FOR_EVER, OPERATIONS, Object

NAME = harness.unique("compacted")
CAMERA, THINNED, WHOLE = (f"{NAME}-{name}" for name in ("camera", "thinned", "whole"))
MINUTE = 60_000
LAG, NOW = 120 * MINUTE, int(time.time()) // 60 * MINUTE
BEGIN, END = NOW - 2 * LAG, NOW - 20 * MINUTE
COMPACTED = {"cleanup.policy": "compact", "min.compaction.lag.ms": str(LAG), "segment.ms": str(5 * MINUTE), "min.cleanable.dirty.ratio": "0.01"}

DRAW = random.Random(1)
READINGS = [(ms, DRAW.gauss(0, 10)) for ms in range(BEGIN, END, 5000)]
EXPOSURES = [(ms + 7000, ms + 37_000) for ms in range(BEGIN, END, MINUTE)]
MINUTES = [(ms, ms + MINUTE) for ms in range(BEGIN, END, MINUTE)]


def produce() -> None:
    """Every seventh key is unique, so the cleaner leaves a part of each old window."""
    def key(i: int) -> str:
        return str(i) if i % 7 == 0 else "same"

    producer = harness.producer({"linger.ms": 1000})
    for since in range(BEGIN, END, 10 * MINUTE):  # a segment for each
        for i, (ms, x) in enumerate(READINGS):
            for topic in (THINNED, WHOLE) if since <= ms < since + 10 * MINUTE else ():
                producer.produce(topic, json.dumps({"x": x}), key(i), timestamp=ms)
        for i, (start, end) in enumerate(EXPOSURES):
            if since <= start < since + 10 * MINUTE:
                producer.produce(CAMERA, json.dumps({"began": start / 1000, "ended": end / 1000}), key(i), timestamp=end + 1000)
        harness.expect(producer.flush(60) == 0, "records are not written")
        if since == NOW - 60 * MINUTE:
            abort(since)


def abort(ms: int) -> None:
    """Leaves gaps in the offsets that are not those of the cleaner."""
    producer = harness.producer({"transactional.id": NAME})
    producer.init_transactions()
    producer.begin_transaction()
    producer.produce(THINNED, json.dumps({"x": 1e9}), "same", timestamp=ms)
    producer.produce(CAMERA, json.dumps({"began": ms / 1000, "ended": ms / 1000 + 5}), "same", timestamp=ms + 6000)
    producer.flush(60)
    producer.abort_transaction()


def compare(sink: str, windows: list[tuple[int, int]], all_from: int, none_before: int) -> None:
    """A sink has to have the windows that start from a time on, and may have those from an earlier one on."""
    found = harness.results(f"{NAME}-{sink}")
    got = {str(round(r.pop("time") * 1000 - r.pop("window_size") * 500)): r for r in found}
    harness.expect(len(found) == len(got), f"{sink}: results are repeated")
    want: dict[str, Object] = {}
    for start, end in windows:
        if start >= all_from or start >= none_before and str(start) in got:
            values = [x for ms, x in READINGS if start <= ms < end]
            want[str(start)] = {"count": len(values)} | {f"{op}_x": of(values) for op, of in OPERATIONS.items()}
    harness.compare(sink, got, want)


def pipeline(source: str, window: Object | str, sink: str) -> Object:
    return {"source": {"topics": source, "format": "json"}, "window": window, "operations": list(OPERATIONS), "sink": {"topic": f"{NAME}-{sink}", "partitions": 1}}


def backfill(source: str, sink: str) -> str:
    spec = harness.write_spec(sink, {f"{NAME}-{sink}": pipeline(source, "1m", sink)})
    since, until = (datetime.fromtimestamp(ms / 1000, timezone.utc).isoformat() for ms in (BEGIN, END))
    return harness.aggrun("backfill", spec, "--only-missing", "--from", since, "--to", until).output


def thinned_out() -> None:
    harness.create_topics([CAMERA, THINNED], 1, COMPACTED)
    harness.create_topics([WHOLE], 1, FOR_EVER)
    produce()
    for topic, written in {CAMERA: len(EXPOSURES), THINNED: len(READINGS)}.items():
        harness.until(f"the cleaner to thin out {topic}", lambda: len(harness.messages(topic)) < 0.7 * written, every=0.5)  # noqa: B023
    spans: Object = {"from": {"topic": CAMERA, "format": "json"}, "start": "began", "end": "ended", "wait": "10m"}
    pipelines = [pipeline(WHOLE, spans, "exposures"), pipeline(THINNED, spans, "both"), pipeline(THINNED, "1m", "minutes")]
    harness.run_to_end(harness.write_spec("spec", {p["sink"]["topic"]: p for p in pipelines}))
    backfill(THINNED, "backfill")
    later, inside = int(time.time() * 1000), LAG - LAG // 10
    compare("exposures", EXPOSURES, later - LAG, NOW - LAG - MINUTE)
    for sink, windows in {"both": EXPOSURES, "minutes": MINUTES, "backfill": MINUTES}.items():
        compare(sink, windows, later - inside + MINUTE, NOW - inside)


# The small topics have 60 records in each minute. Their padding makes about 60 records fill a segment, whatever their
# timestamps are, and keeps the cleaner from merging segments. They are compacted only once they are written.
SMALL = FOR_EVER | {"segment.bytes": str(2**20), "min.cleanable.dirty.ratio": "0.01"}
PADDED = json.dumps({"x": 1, "padding": " " * 16_000})
OLD = [BEGIN + i * MINUTE for i in range(3)]
RECENT = [END - 2 * MINUTE, END - MINUTE]

# These topics are cleaned before they get a lag. Each has the timestamps of its first records, and that lag.
MISLEADING = {
    "ahead": ([NOW + 50 * MINUTE], LAG),
    "passed": ([NOW - 50 * MINUTE + i for i in range(3)], LAG),
    "raised": ([], 10 * LAG),
}


def write(topic: str, records: list[tuple[int, str]]) -> None:
    """Writes records, given as timestamp and key, in batches of 10."""
    producer = harness.producer({"batch.num.messages": 10, "linger.ms": 1000})
    for ms, key in records:
        producer.produce(topic, PADDED, key, timestamp=ms)
    harness.expect(producer.flush(60) == 0, "records are not written")


def minutes(starts: list[int], key: str | None = None) -> list[tuple[int, str]]:
    """Returns the records of some minutes. Without a key, each has its own, so the cleaner removes none."""
    return [(ms, key or str(ms)) for start in starts for ms in range(start, start + MINUTE, 1000)]


def compact(topic: str, lag: int) -> None:
    harness.configure_topic(topic, {"cleanup.policy": "compact", "min.compaction.lag.ms": str(lag)})


def spec_of(name: str) -> Path:
    return harness.write_spec(name, {f"{NAME}-{name}": pipeline(f"{NAME}-{name}", "1m", f"{name}-run")})


def expect_minutes(sink: str, starts: list[int]) -> None:
    """A sink has to have these minutes, each with all its records, and no others."""
    got = sorted((round(r["time"] * 1000 - MINUTE / 2), r["count"]) for r in harness.results(f"{NAME}-{sink}"))
    harness.expect(got == [(start, 60) for start in starts], f"{sink}: (minutes ago, count) is {[((NOW - ms) // MINUTE, n) for ms, n in got]}")
    print(f"ok  {sink}: {len(got)} results")


def misleading(name: str) -> None:
    """The old minutes have lost most of their records, although the log begins with timestamps within its lag."""
    topic, (outliers, lag) = f"{NAME}-{name}", MISLEADING[name]
    harness.create_topics([topic], 1, SMALL)
    old = [(ms, str(ms) if ms % 30_000 == 0 else key) for ms, key in minutes(OLD, "same")]
    write(topic, [(ms, f"outlier {ms}") for ms in outliers] + old + minutes(RECENT))
    compact(topic, 0)
    harness.until(f"the cleaner to thin out {topic}", lambda: len(harness.messages(topic)) < 135, every=0.5)
    compact(topic, lag)
    harness.run_to_end(spec_of(name))
    expect_minutes(f"{name}-run", RECENT)
    backfill(topic, f"{name}-backfill")
    expect_minutes(f"{name}-backfill", RECENT)


def emptied_segment() -> None:
    """Kafka dates a segment without records by its file. If a lookup by time comes upon one, Kafka finds no record."""
    topic = f"{NAME}-emptied"
    harness.create_topics([topic], 1, SMALL)
    write(topic, minutes(OLD, "same") + minutes(RECENT))
    compact(topic, LAG)

    def finds_no_record() -> bool:
        (found,) = harness.ADMIN.list_offsets({TopicPartition(topic, 0): OffsetSpec.for_timestamp(RECENT[0])}).values()
        return bool(found.result().offset < 0)

    harness.until(f"the cleaner to empty a segment of {topic}", finds_no_record, every=0.5)
    harness.run_to_end(spec_of("emptied"))
    expect_minutes("emptied-run", RECENT)
    backfill(topic, "emptied-backfill")
    expect_minutes("emptied-backfill", RECENT)


def advice() -> None:
    """A topic has lost nothing. The messages name the lag that its history needs, and with that lag all is written."""
    topic = f"{NAME}-intact"
    harness.create_topics([topic], 1, SMALL)
    write(topic, minutes(OLD + RECENT))
    compact(topic, LAG)
    spec, advised = spec_of("intact"), {}
    for what, said in {"plan": harness.aggrun("plan", spec).output, "run": harness.run_to_end(spec), "backfill": backfill(topic, "intact-cut")}.items():
        words = " ".join(said.split())
        found = re.findall(r"min\.compaction\.lag\.ms to at least (\d+)", words)
        harness.expect(found and "cannot bring back" in words and "records are missing" not in words.lower(), f"{what} does not name the lag: {said[-3000:]}")
        advised[what] = int(found[0])
    compact(topic, min(advised.values()))
    backfill(topic, "intact-backfill")
    expect_minutes("intact-backfill", OLD + RECENT)


if __name__ == "__main__":
    with harness.cleaning_up(NAME):
        thinned_out()
        for case in MISLEADING:
            misleading(case)
        emptied_segment()
        advice()
