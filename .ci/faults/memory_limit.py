"""Very many groups on a real Kafka.

Each part but `growth` runs a pipeline whose state grows with a random id, beside a healthy one, under a limit of 512 MB.
The first has to stop with its message, and the second has to get every result right. The check needs no control group:
it names the limit in AGGRUN_MEMORY_LIMIT, and compares it with the peak resident memory that Linux reports.

In `growth`, request ids get the warning about growing groups, and a million devices and 20,000 users do not.
"""

import collections
import os
import random
import re
import urllib.request
from pathlib import Path

import harness
from harness import WORK, Object, expect

LIMIT = 512_000_000
PARTITIONS = 4
START = 1_710_028_800_000  # 10 March 2024, in ms
RUNAWAYS: dict[str, Object] = {
    "groups": {"group_by": "id"},
    "two": {"group_by": "id"},
    "snapshots": {"group_by": "id", "window": "1d", "max_replay": 1_000_000},
    "commit": {"group_by": "id", "window": "1m", "aggregates": {"middle": "median(v)"}},
    "sessions": {"group_by": "id", "window": {"session": "10m", "max": "1h"}},
    "distinct": {"aggregates": {"ids": "count_distinct(id)"}},
    "carry": {
        "group_by": "id",
        "window": "5s",
        "max_gap": "1h",
        "max_samples": 1 << 30,
        "aggregates": {"used": "increase(v)"},
    },
}
OPTIONS = harness.options((*RUNAWAYS, "growth"), records=2_400_000)


def send_requests(
    topic: str, first: int, count: int, want: collections.Counter[tuple[int, int]]
) -> None:
    """Sends 10 records per ms of event time, and adds them to the sums by window and site."""
    dice = random.Random(first)
    producer = harness.producer({"linger.ms": 50, "compression.type": "lz4"})
    for n in range(first, first + count):
        at = START + n // 10
        value = f'{{"id":"{dice.getrandbits(64):0120x}","n":{n},"site":{n % 7},"v":{n % 100}}}'
        producer.produce(topic, value, partition=n % PARTITIONS, timestamp=at)
        want[at // 10_000 * 10 + 5, n % 7] += n % 100
        if n % 50_000 == 0:
            producer.flush(harness.PATIENCE)
    expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


def find(pattern: str, path: Path) -> str:
    return str(re.findall(pattern, path.read_text())[0])


def runaway(part: str, topic: str, want: collections.Counter[tuple[int, int]]) -> None:
    name = f"{topic}-{part}"
    common = {
        "source": {"topics": topic, "format": "json"},
        "window": "5m",
        "idle": "1h",
        "aggregates": {"total": "sum(v)"},
    }
    runaways = ["runaway", "second"] if part == "two" else ["runaway"]
    settings = dict.fromkeys(runaways, RUNAWAYS[part]) | {
        "healthy": {"group_by": "site", "window": "10s"}
    }
    pipelines = {
        p: harness.short_wait(common | own) | {"sink": {"topic": f"{name}-{p}", "config": harness.FOR_EVER}}
        for p, own in settings.items()
    }
    flags = ["--group", name, "--listen", "127.0.0.1:0", "--pprof"]
    log = WORK / f"{name}.log"
    worker = harness.start(harness.write_spec(name, pipelines), log, *flags, env=os.environ | {"AGGRUN_MEMORY_LIMIT": str(LIMIT)})

    def stopped() -> list[str]:
        worker.expect_running()
        peak = harness.peak_bytes(worker.pid)
        expect(0 < peak < LIMIT, f"{part}: the peak is {peak} bytes; see {log}")
        return sorted(
            set(
                re.findall(
                    r"running out of memory.*? pipeline=(\w+) code=pipeline-stopped",
                    log.read_text(),
                )
            )
        )

    try:
        harness.until(f"{part} to stop", lambda: len(stopped()) >= len(runaways))
        # These records come after the stop, and close all windows so far.
        newest = max(window for window, _ in want)
        closed = sorted(want.items())
        send_requests(topic, ((newest + 10) * 1000 - START) * 10, 20_000, want)
        harness.until(
            "the healthy results",
            lambda: len(harness.results(f"{name}-healthy")) >= len(closed),
            every=1,
        )
        got = sorted(
            ((r["time"], r["site"]), r["total"])
            for r in harness.results(f"{name}-healthy")
        )
        expect(got == closed, f"{part}: the healthy pipeline has other results")
        expect(stopped() == runaways, f"{part}: {stopped()} have stopped")
        address = find(r"http://127.0.0.1:\d+", log)
        with urllib.request.urlopen(
            address + "/livez", timeout=harness.PATIENCE
        ) as answer:
            expect(answer.status == 200, f"{part}: /livez fails")
        peak = harness.peak_bytes(worker.pid)
        with urllib.request.urlopen(
            address + "/debug/pprof/heap?gc=1&debug=1", timeout=harness.PATIENCE
        ) as answer:
            now = int(re.findall(rb"# HeapAlloc = (\d+)", answer.read())[0])
        expect(now < LIMIT / 4, f"{part}: {now} bytes are still in use")
        print(
            f"ok  {part}: a peak of {peak // 10**6} MB, {now // 10**6} MB of heap afterwards, {len(got)} healthy results",
            flush=True,
        )
    finally:
        worker.stop()


def growth(topic: str) -> None:
    pipelines = {
        name: {
            "source": {"topics": topic, "format": "json", "derive": {"who": who}},
            "group_by": "who",
            "window": {"size": "10s", "grace": "1s"},
            "aggregates": {"total": "sum(v)"},
            "having": "total < 0",  # Nobody reads the results.
            "sink": f"{topic}-{name}",
        }
        for name, who in {
            "requests": "n",
            "devices": "n % 1000000",
            "users": "n % 20000",
        }.items()
    }
    log = harness.run_to_end(harness.write_spec(topic, pipelines), "--group", topic)
    warned = set(re.findall(r"pipeline=(\w+) code=groups-growing", log))
    expect(warned == {"requests"}, log)
    print("ok  growth: only the request ids get a warning")


def main() -> None:
    topic = harness.unique("memory")
    with harness.cleaning_up(topic):
        want: collections.Counter[tuple[int, int]] = collections.Counter()
        harness.create_topics([topic], PARTITIONS, harness.FOR_EVER)
        send_requests(topic, 0, OPTIONS.records, want)
        for part in OPTIONS.parts:
            if part == "growth":
                growth(topic)
            else:
                runaway(part, topic, want)


if __name__ == "__main__":
    main()
