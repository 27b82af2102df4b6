"""Checks that one topic's trouble pauses only its own shard, and that the step which the status advises is enough.

Each part runs a live worker on a pattern that matches a healthy topic and a troubled one.

large     The troubled topic gets a batch of 36 MB once it is decompressed.
checksum  A byte of a batch is changed in the broker's log segment, so the check needs the Kafka of .ci/harness/stack.
header    The header of a batch is zeroed there, so that the broker cannot read it, and is restored later.
samples   The median of the troubled topic exceeds max_samples.
"""

import itertools
import json
import os
import re
import signal
import time
from collections.abc import Iterable
from pathlib import Path

import harness
import processes
import servers
from harness import AGGRUN, WORK, Object, expect

START = 1_767_225_600  # in s. The other times are seconds after it, and a record has its time as the value of a counter.
END = 600
RANGE = ("--from", "2026-01-01T00:00:00Z", "--to", "2026-01-01T00:10:00Z")
BATCH = range(100, 130, 10)  # the times of the unreadable batch, which begins at offset 10
CROWD = 500  # how many further records the part `samples` sends at the time 100
MARK = "FRAGILE"
HEADER_SIZE = 61  # of a batch, in bytes
KINDS: dict[str, Object] = {
    "median": {"aggregates": {"n": "count()", "middle": "median(total)"}},
    "unique": {"aggregates": {"n": "count()"}},
    "counter": {"aggregates": {"n": "increase(total)"}},
    "sessions": {"aggregates": {"n": "count()"}, "window": {"session": "15s", "grace": "1s"}},
}

Results = list[tuple[float, str]]  # the value n and the warnings of each result


def times(start: int, end: int) -> list[int]:
    """Returns every tenth second, except for a break every 100 seconds, which ends a session."""
    return [t for t in range(start, end, 10) if t % 100 != 90 or t < 100]


def expected(kind: str, sent: list[int], lost: Iterable[int] = ()) -> Results:
    """Returns the results that the last of the sent records has closed."""
    kept = sorted(t for t in sent if t not in lost)
    groups = [[kept[0]]]
    for previous, t in itertools.pairwise(kept):
        begins_window = t - previous > 15 if kind == "sessions" else t // 60 != previous // 60
        if begins_window:
            groups.append([])
        groups[-1].append(t)
    wanted = []
    for before, group in zip([[0], *groups], groups):
        first, last = (group[0] - 15, group[-1] + 15) if kind == "sessions" else (group[0] // 60 * 60, group[0] // 60 * 60 + 59)
        is_beside = bool(lost) and first <= BATCH[-1] and last >= BATCH[0] - 10
        warnings = "bad-records,windows-partial" if kind == "counter" else "windows-partial"
        wanted.append((float(group[-1] - before[-1] if kind == "counter" else len(group)), warnings if is_beside else ""))
    return wanted[:-1]


def results(sink: str) -> Results:
    found = harness.messages(sink) if sink in harness.topics() else []
    found.sort(key=lambda m: m.timestamp()[1])
    headers = [dict(m.headers() or {}).get("aggrun-warnings") for m in found]
    return [(json.loads(m.value() or b"")["n"], h.decode() if isinstance(h, bytes) else "") for m, h in zip(found, headers)]


def send(topic: str, seconds: Iterable[int], padding: str = "", codec: str = "none", copy: int = 0) -> None:
    """Sends the records of some times in one batch."""
    producer = harness.producer({"compression.type": codec, "linger.ms": 60_000, "batch.size": 50_000_000, "message.max.bytes": 50_000_000})
    producer.list_topics(topic, timeout=harness.PATIENCE)  # A producer that has to wait for metadata may divide the batch.
    for t in seconds:
        record = {"id": f"r{t}", "total": t, "copy": copy, "padding": padding}
        producer.produce(topic, json.dumps(record), partition=0, timestamp=(START + t) * 1000)
    expect(producer.flush(harness.PATIENCE) == 0, "records were not sent")


def segment_of(topic: str) -> Path:
    instance = Path(os.environ.get("AGGRUN_REAL_DIR", harness.ROOT / ".kafka"))
    found = list(instance.glob(f"data/*/{topic}-0/*.log"))
    expect(len(found) == 1, f"{instance} has no log segment of {topic}. Set AGGRUN_REAL_DIR to the folder of the test Kafka.")
    return found[0]


def overwrite(topic: str, position: int, content: bytes) -> bytes:
    """Changes some bytes of the topic's log segment, and returns what was there."""
    with segment_of(topic).open("r+b") as segment:
        before = os.pread(segment.fileno(), len(content), position)
        os.pwrite(segment.fileno(), content, position)
    return before


class Case:
    """A worker that runs a pipeline of each kind on the two topics."""

    def __init__(self, name: str, kinds: Iterable[str]) -> None:
        self.name, self.kinds = name, list(kinds)
        self.good, self.bad = f"{name}-good", f"{name}-bad"
        self.sent: dict[str, list[int]] = {self.good: [], self.bad: []}
        self.address = f"127.0.0.1:{servers.free_port()}"
        harness.create_topics(self.sent, 1, harness.FOR_EVER)

    def spec(self, dismiss: list[str], max_samples: int, sinks: str = "out") -> Path:
        pipelines = {}
        for kind in self.kinds:
            source: Object = {"topics": f"{self.name}-*", "format": "json"} | ({"dismiss": dismiss} if dismiss else {})
            if kind == "unique":
                source["unique"] = {"by": "id", "within": "1d"}
            else:
                source["where"] = "copy == 0"
            sink = {"topic": f"{sinks}-{kind}-{{topic}}", "config": harness.FOR_EVER}
            common = {"source": source, "window": {"size": "1m", "grace": "1s"}, "idle": "1h", "sink": sink}
            pipelines[f"{kind}-{self.name}"] = common | KINDS[kind] | ({"max_samples": max_samples} if kind == "median" else {})
        return harness.write_spec(f"{sinks}-{self.name}", pipelines)

    def start(self, spec: Path) -> None:
        self.worker = harness.start(spec, WORK / f"{self.name}.log", "--listen", self.address)

    def play(self, start: int, end: int, *topics: str) -> None:
        for topic in topics or self.sent:
            send(topic, times(start, end))
            self.sent[topic] += times(start, end)

    def await_results(self, topic: str, lost: Iterable[int] = (), sinks: str = "out") -> None:
        for kind in self.kinds:
            sink, want = f"{sinks}-{kind}-{topic}", expected(kind, self.sent[topic], lost)

            def has_all(sink: str = sink, count: int = len(want)) -> bool:
                self.worker.expect_running()
                return len(results(sink)) >= count

            harness.until(f"{len(want)} results in {sink}", has_all, every=0.5)
            expect(results(sink) == want, f"{sink} has {results(sink)}, want {want}")

    def await_pause(self, phrase: str = "out-{kind}-{topic}, which reads {topic}, is paused") -> str:
        """Returns the status once it names the troubled topic for each pipeline."""
        status = ""

        def names_it() -> bool:
            nonlocal status
            self.worker.expect_running()
            expect("group-rejoined" not in self.worker.log.read_text(), f"the worker rejoins its group; see {self.worker.log}")
            status = " ".join(processes.run([AGGRUN, "status", self.address], code=None).output.split())
            return all(phrase.format(kind=kind, topic=self.bad) in status for kind in self.kinds)

        harness.until(f"the status to name {self.bad}", names_it, every=0.5)
        expect(f"reads {self.good}" not in status, status)
        return status


def check(part: str, name: str) -> None:
    case = Case(name, ["median"] if part == "samples" else KINDS)
    case.play(0, BATCH[0])
    case.start(case.spec([], 200))
    case.await_results(case.good)
    case.await_results(case.bad)

    lost: Iterable[int] = BATCH
    if part == "large":
        send(case.bad, BATCH, "a" * 12_000_000, "zstd")
    elif part == "checksum":
        expect(case.worker.stop() == 0, "the worker has failed")  # It would otherwise read the batch before it is damaged.
        send(case.bad, BATCH, MARK)
        overwrite(case.bad, segment_of(case.bad).read_bytes().index(MARK.encode()), b"f")
        case.start(case.spec([], 200))
    else:
        lost = ()
        send(case.bad, [BATCH[0]] * CROWD)
        case.sent[case.bad] += [BATCH[0]] * CROWD
    send(case.bad, [90], copy=1)  # Deduplication has to remember the records from before the batch.
    if part == "samples":
        case.await_pause()  # Later records would close the window, and free its values.

    case.play(BATCH.start, BATCH.stop, case.good)
    for start, end in itertools.pairwise((BATCH.stop, 260, 380, 520)):
        case.play(start, end)
        case.await_results(case.good)
    status = case.await_pause()
    print(f"ok  {part}: the healthy topic's results are exact and keep coming, and the status names the other", flush=True)

    dismiss = sorted(set(re.findall(r"add (\S+) to source\.dismiss", status)))
    expect(dismiss == [f"{case.bad}/0/10"] if lost else "aise max_samples" in status, status)
    max_samples = 200 if lost else 10_000
    spec = case.spec(dismiss, max_samples)
    case.worker.send_signal(signal.SIGHUP)
    case.await_results(case.bad, lost)
    case.play(520, END + 20)
    case.await_results(case.bad, lost)
    case.await_results(case.good)
    print(f"ok  {part}: after the advised step, {len(list(lost))} records are missing", flush=True)

    harness.aggrun("backfill", case.spec(dismiss, max_samples, "again"), "--overwrite", *RANGE)
    for topic, missing in ((case.good, ()), (case.bad, lost)):
        case.await_results(topic, missing, "again")
    allowed = ("--allow", "windows-partial", "--allow", "bad-records") if lost else ()
    lines = [json.loads(line) for line in harness.aggrun("audit", spec, *RANGE, "--format", "json", *allowed).stdout.splitlines()]
    equal = sum(sink["equal"] for size in lines[-1]["summary"]["sizes"] for sink in size["sinks"])
    written = sum(len(results(f"out-{kind}-{topic}")) for kind in case.kinds for topic in case.sent)
    expect(equal == written and not lines[-1]["summary"].get("rejected"), f"want {written} equal results: {lines}")
    expect(case.worker.stop() == 0, "the worker has failed")
    print(f"ok  {part}: a backfill and an audit agree with the worker's {written} results", flush=True)


def check_header(name: str) -> None:
    case = Case(name, ["unique"])
    case.play(0, BATCH[0])
    case.start(case.spec([], 200))
    case.await_results(case.bad)

    case.worker.send_signal(signal.SIGSTOP)
    time.sleep(3)  # The worker's last fetch has to end, or it would bring the batch before it is damaged.
    position = segment_of(case.bad).stat().st_size
    case.play(BATCH[0], 260)
    header = overwrite(case.bad, position, bytes(HEADER_SIZE))
    case.worker.send_signal(signal.SIGCONT)
    case.await_pause("Topic {topic}, partition 0 cannot be fetched at offset 10")
    case.play(260, 380)
    case.await_results(case.good)
    print("ok  header: the healthy topic's results are exact and keep coming, and the status names the other", flush=True)

    overwrite(case.bad, position, header)
    case.await_results(case.bad)
    expect(case.worker.stop() == 0, "the worker has failed")
    print("ok  header: once the broker has an intact copy, no record is missing", flush=True)


def main() -> None:
    for part in harness.options(("large", "checksum", "header", "samples")).parts:
        name = harness.unique(part)
        with harness.cleaning_up(name):
            if part == "header":
                check_header(name)
            else:
                check(part, name)


if __name__ == "__main__":
    main()
