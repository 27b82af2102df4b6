"""Checks that every command stays within 1 GiB on backlogs, large records and bad records.

Each command runs in a control group with that limit if the machine allows one. SCALE multiplies the pipelines of `crowd`, the
records and partitions of `long`, the records of `large` and `bad`, and the partitions of `start`.
"""

import base64
import contextlib
import json
import os
import random
import re
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import harness
from harness import AGGRUN, BROKERS, WORK, Object, expect
from processes import Process
from workers import await_read, lags, stage, watch

LIMIT = 1 << 30
HOUR = 1_767_225_600_000  # in ms; all records lie in the hour that begins then
RANGE = ("--from", "2026-01-01T00:00:00Z", "--to", "2026-01-01T01:00:00Z")


class Cost(NamedTuple):
    peak: int  # bytes
    idle: float  # seconds in which the process has used no CPU


@contextlib.contextmanager
def control_group() -> Iterator[list[str]]:
    """Yields what a command line has to begin with to run in a child of our control group, which is nothing if there is none."""
    groups = dict(line.split(":")[1:] for line in Path("/proc/self/cgroup").read_text().splitlines())
    root, setting = (f"memory{groups['memory']}", "memory.limit_in_bytes") if "memory" in groups else (f".{groups['']}", "memory.max")
    group = Path("/sys/fs/cgroup") / root / harness.unique("aggrun")
    with contextlib.ExitStack() as stack:
        prefix = ["sh", "-c", f'echo $$ >{group}/cgroup.procs && exec "$@"', "sh"]
        try:
            group.mkdir()
            stack.callback(group.rmdir)
            (group / setting).write_text(str(LIMIT))
        except OSError:
            prefix = []
        yield prefix


def measure(what: str, *arguments: str | Path, codes: tuple[int, ...] = (0,), prints: str = "") -> Cost:
    """`prints` is a pattern that shows that the command has done its work."""
    log = WORK / f"{harness.unique('memory')}.log"
    began = time.monotonic()
    peak, cpu = 0, 0.0
    with control_group() as prefix, Process([*prefix, AGGRUN, *arguments, "--brokers", BROKERS], log) as process:
        while process.poll() is None and peak < LIMIT:
            peak = max(peak, harness.peak_bytes(process.pid))
            cpu = process.cpu_seconds()
            time.sleep(0.01)
    seconds = time.monotonic() - began
    told = f"{what}: exit code {process.returncode}, {peak >> 20} MiB, {seconds:.1f} s, {cpu:.1f} s of CPU, {'in a' if prefix else 'without a'} control group"
    output = log.read_text()
    expect(peak < LIMIT and process.returncode in codes and re.search(prints, output), f"{told}\n{output[-2000:]}")
    print("ok ", told, flush=True)
    return Cost(peak, seconds - cpu)


def run(what: str, spec: Path, *flags: str) -> Cost:
    return measure(what, "run", "-f", spec, "--until-end", "--memory-limit", "1GiB", *flags)


def fill(topic: str, partitions: int, values: Iterable[bytes], compresses: bool, first_time: int = HOUR) -> None:
    settings = {"compression.type": "zstd" if compresses else "none", "message.max.bytes": 12_000_000, "linger.ms": 50}
    producer = harness.producer(settings)
    if topic not in harness.topics():
        harness.create_topics([topic], partitions, harness.FOR_EVER | {"max.message.bytes": "12000000"})
    unsent = 0
    for i, value in enumerate(values):
        producer.produce(topic, value, partition=i % partitions, timestamp=first_time + i)
        unsent += len(value)
        if unsent > 50e6:
            producer.flush()
            unsent = 0
    producer.flush()


def padded(count: int, size: int, compresses: bool, end: bytes = b"}") -> Iterator[bytes]:
    padding = b"a" * size if compresses else base64.b64encode(os.urandom(size))[:size]
    return (b'{"v":%d,"pad":"%s"%s' % (i, padding, end) for i in range(count))


def wide(count: int, compresses: bool) -> Iterator[bytes]:
    """Returns JSON with 100 fields, of which 90,000 records have about 150 MB."""
    rng = random.Random(1)
    rows = [b"".join(b',"field_%d":%d.5' % (f, rng.randrange(7 if compresses else 10**6)) for f in range(100)) for _ in range(20)]
    return (b'{"v":%d%s}' % (i, rows[i % len(rows)]) for i in range(count))


def spec_of(topic: str, count: int = 1, where: str = "v >= 0") -> Path:
    pipeline: Object = {"source": {"topics": [topic], "format": "json", "where": where}, "window": "1h", "operations": ["mean"]}
    names = [f"{topic}-{count}-{i}" for i in range(count)]
    return harness.write_spec(topic, {name: pipeline | {"sink": {"topic": name, "format": "json", "config": harness.FOR_EVER}} for name in names})


def other_commands(topic: str, spec: Path, *mode: str) -> list[Cost]:
    """`mode` is that of the backfill. The exit codes 1 and 2 are for what these commands find in the records."""
    first = min(json.loads(spec.read_text())["pipelines"])
    return [
        measure(f"{topic}: plan", "plan", "-f", spec, codes=(0, 1), prints="Plan: "),
        measure(f"{topic}: backfill", "backfill", "-f", spec, *RANGE, *mode, prints=r"3/3 computing windows.* of=[1-9]"),
        measure(f"{topic}: audit", "audit", "-f", spec, *RANGE, codes=(0, 2), prints="The audit"),
        measure(f"{topic}: explain", "explain", "-f", spec, "--at", "2026-01-01T00:30:00Z", "--only", first, codes=(0, 2), prints="recomputed +published"),
        measure(f"{topic}: init", "init", topic, codes=(0, 1), prints="pipelines|cannot be read"),
        measure(f"{topic}: tail", "tail", topic, "-n", "200", codes=(0, 1), prints=r"(?i)\bv\b|smaller -n"),
    ]


def crowd(topic: str, scale: int, compresses: bool) -> None:
    """Pipelines with little state catch up on the same topic."""
    fill(topic, 4, wide(90_000, compresses), compresses)
    one = run(f"{topic}: one pipeline", spec_of(topic))
    many = run(f"{topic}: {12 * scale} pipelines", spec_of(topic, 12 * scale), "--close-open")
    expect(scale > 1 or many.peak <= 2 * one.peak, "twelve pipelines need more than twice the memory of one")
    other_commands(topic, spec_of(topic, 12 * scale), "--overwrite")


def long(topic: str, scale: int, compresses: bool) -> None:
    """Twelve pipelines catch up on more partitions and records."""
    fill(topic, 4 * scale, wide(90_000 * scale, compresses), compresses)
    run(f"{topic}: 12 pipelines", spec_of(topic, 12))


def time_results(topic: str, sink: str, delays: dict[float, float], stop: threading.Event) -> None:
    """Sends live records, and notes by the end of each window how many seconds later its result has arrived."""
    producer = harness.producer()
    with contextlib.closing(watch([sink])) as reader:
        while not stop.is_set():
            producer.produce(topic, b'{"v":1}')
            producer.flush()
            while message := reader.poll(0.1):
                end = json.loads(message.value() or b"")["time"] + 0.5
                delays[end] = time.time() - end


def neighbour(topic: str, _scale: int, compresses: bool) -> None:
    """A live pipeline writes a window each second, while eleven others are idle, catch up, or are blocked by their sinks."""
    live, sink, others = f"{topic}-live", f"{topic}-sink", [f"{topic}-{i}" for i in range(11)]
    harness.create_topics([live, sink, *others], 1, harness.FOR_EVER)
    harness.create_topics([topic], 4, harness.FOR_EVER)
    sources = {sink: (live, "1s")} | dict.fromkeys(others, (topic, "10s"))
    plain = {name: stage(source, name, window, operations=["mean"]) for name, (source, window) in sources.items()}
    spec = harness.write_spec(topic, {name: harness.short_wait(pipeline) for name, pipeline in plain.items()})
    log = WORK / f"{topic}.log"
    delays: dict[float, float] = {}

    def worst_delay(wait: Callable[[], object]) -> float:
        """Returns the worst delay of the windows that end during a wait, or in the five seconds after it."""
        began = time.time()
        wait()
        ended = time.time() + 5
        harness.until("the live results", lambda: max(delays.copy(), default=0) > ended)
        return max(delay for end, delay in delays.copy().items() if began <= end <= ended)

    def catch_up() -> None:
        fill(topic, 4, wide(90_000, compresses), compresses)
        expect(all(sum(lags(name, topic).values()) > 0 for name in others), "the pipelines have kept up with their backlog")
        for name in others:
            await_read(name, topic)

    def block() -> None:
        for name in others:
            harness.configure_topic(name, {"max.message.bytes": "100"})
        fill(topic, 4, wide(90_000, compresses), compresses, first_time=HOUR + 100_000)
        harness.until("eleven blocked pipelines", lambda: log.read_text().count("sink-blocked") >= len(others))

    stop = threading.Event()
    with harness.start(spec, log, "--memory-limit", "1GiB"), contextlib.ExitStack() as stack:
        timer = threading.Thread(target=time_results, args=(live, sink, delays, stop))
        timer.start()
        stack.callback(timer.join)
        stack.callback(stop.set)
        harness.until("the first live result", lambda: delays)
        usual, behind, blocked = map(worst_delay, (lambda: None, catch_up, block))
    told = f"{topic}: results come after {usual:.1f} s, {behind:.1f} s beside a backlog, and {blocked:.1f} s beside blocked pipelines"
    expect(max(behind, blocked) < usual + 5, told)
    print("ok ", told, flush=True)


def large(topic: str, scale: int, compresses: bool) -> None:
    """A worker starts with an edited spec behind records of 10 MB, which are too large, and behind good ones of 1 MB."""
    for name, count, size in ((f"{topic}-10mb", 200, 10_000_000), (f"{topic}-1mb", 1000, 1_000_000)):
        fill(name, 1, padded(10, 10, compresses), compresses)
        run(f"{name}: the first version", spec_of(name))
        fill(name, 1, padded(10, 10, compresses), compresses)
        fill(name, 1, padded(count * scale, size, compresses), compresses)
        edited = spec_of(name, where="v == 3")
        # With more than 1,000 unusable records at the end, the edited spec rightly refuses to take over.
        code, prints = (1, "does not take over") if size > 1 << 20 and count * scale > 1000 else (0, "aggregated")
        measure(f"{name}: run", "run", "-f", edited, "--until-end", "--memory-limit", "1GiB", codes=(code,), prints=prints)
        other_commands(name, edited, "--sink", f"{name}-trial")
        harness.delete_topics({name})


def bad(topic: str, scale: int, compresses: bool) -> None:
    """A backlog has 20,000 bad records of 100 kB."""
    fill(topic, 1, padded(10, 10, compresses), compresses)
    fill(topic, 1, padded(20_000 * scale, 100_000, compresses, end=b""), compresses)
    run(f"{topic}: run", spec_of(topic), "--close-open")
    other_commands(topic, spec_of(topic), "--overwrite")


def start(topic: str, scale: int, compresses: bool) -> None:
    """The checks of a start read the last records of 64 partitions, which have 900 kB each."""
    fill(topic, 64 * scale, padded(17 * 64 * scale, 900_000, compresses), compresses)
    started = run(f"{topic}: run", spec_of(topic), "--start", "latest")
    expect(started.idle < 10 * scale, f"the start has waited for {started.idle:.0f} s")
    # The backfill of release 0.9.0 is idle for over 80 s here.
    idle = max(cost.idle for cost in other_commands(topic, spec_of(topic), "--sink", f"{topic}-trial"))
    expect(idle < 40 * scale, f"a command has waited for {idle:.0f} s")


def main() -> None:
    parts = {part.__name__: part for part in (crowd, long, neighbour, large, bad, start)}
    options = harness.options(parts, scale=1, kinds="zstd,plain")
    for name in options.parts:
        for kind in options.kinds.split(","):
            topic = harness.unique(f"{name}-{kind}")
            with harness.cleaning_up(topic):
                parts[name](topic, options.scale, kind == "zstd")


if __name__ == "__main__":
    main()
