"""Compares what a whole observatory costs with the last release, in $OLD. It needs Linux.

live     all topics send at the pace of the clock, and the workers and a read-only consumer run side by side
backlog  the topics of the mirror hold some minutes of records, and the programs take turns
copies   as live, with one and with three copies of every topic

Each pipeline computes kafka-aggregator's seven statistics for each second, from Avro to Avro. Both programs read the topics with
arrays, and their flat form, in which each element is a field. They have to write the same results.
The shapes of --topics topics are generated, unless --shapes names a file of them (see harness/shapes.py).

Each figure is a median, and covers only the program's own process. To measure the portable code, name a program that was built
with `-tags purego` in $AGGRUN.
"""

import copy
import hashlib
import json
import os
import re
import statistics
import threading
import time
from collections import defaultdict
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import costs
import harness
import processes
import shapes
import workers
from confluent_kafka import TopicPartition
from harness import AGGRUN, PATIENCE, REGISTRY_FLAGS, WORK, Object, expect
from shapes import Shape, Topic

OPTIONS = harness.options(["live", "backlog", "copies"], runs=3, topics=395, seconds=60, minutes=10, seed=1, shapes="")
SEVEN = ["min", "q1", "mean", "median", "stdev", "q3", "max"]
WARM_UP = 15  # In these seconds, all but the slowest topics get their first result.
MOST_FLAT_VALUES = 1400  # The schema of a result may have at most 10,000 fields.
MIRROR_HZ = 50  # The backlog has the topics that send this often.
MOST_GROWTH = 3.5  # for three times as many topics
TO_THE_END = ["--until-end", "--close-open"]
AT_ONCE = {"linger.ms": 0, "batch.num.messages": 1, "enable.idempotence": False, "acks": 1, "queue.buffering.max.messages": 0}

SHARE, MEMORY = "share of a core, live (%)", "peak memory, live (MB)"
START, DELAY = "CPU time of a start (s)", "delay of a result (s)"
BACKLOG, BACKLOG_MEMORY = "CPU time of the backlog (s)", "peak memory of the backlog (MB)"
# These say how many times as much as the last release this one may need. Commits follow fetches, whose phase differs by chance.
LIMITS = {SHARE: 1.25, MEMORY: 1.25, START: 1.25, DELAY: 1.03, BACKLOG: 1.25}
FORMS = ["flat", "arrays"]
Figures = dict[str, float]  # by the names above


class Site:
    """The topics of an observatory in one form, and their producer."""

    def __init__(self, name: str, chosen: list[Shape], has_arrays: bool) -> None:
        self.name = name
        self.has_arrays = has_arrays
        if not has_arrays:
            chosen = [shape.flat() for shape in chosen if shape.numbers() <= MOST_FLAT_VALUES]
        self.topics = [Topic(name, shape, OPTIONS.seed) for shape in chosen]
        self.producer = shapes.Producer(self.topics, AT_ONCE)

    def part(self, name: str) -> Site:
        """Returns the topics below a name, which keep their producer."""
        part = copy.copy(self)
        part.name = f"{self.name}.{name}"
        part.topics = [topic for topic in self.topics if topic.name.startswith(part.name + ".")]
        return part

    def send(self, topic: Topic, at: float) -> None:
        self.producer.client.produce(topic.name, topic.record(at)[1], partition=0)


class Contender(NamedTuple):
    """A program with a pipeline of its own, or the read-only consumer if it has no pipeline."""

    name: str
    program: str
    site: Site
    pipeline: str = ""
    has_old_statistics: bool = False  # 0.9.0 has other ones for one or two values.

    def sink(self, topic: Topic) -> str:
        return f"{self.pipeline}.{topic.name}"

    def command(self, records: int, *flags: str) -> list[str]:
        """The read-only consumer ends after a number of records."""
        if not self.pipeline:
            job = {"brokers": [harness.BROKERS], "topics": [topic.name for topic in self.site.topics], "records": records}
            return [self.program, "bench", "--job", json.dumps(job)]
        source: Object = {"topics": f"{self.site.name}.*", "time": shapes.TIME}
        if self.site.has_arrays:
            source |= {"fields": ["*", "*[:]"], "booleans": True}
        pipeline: Object = {"source": source, "window": "1s", "operations": SEVEN, "sink": {"topic": self.pipeline + ".{topic}", "partitions": 1}}
        if self.has_old_statistics:
            pipeline |= {"min_sample_size": 3, "small_sample": "first_value"}
        spec = harness.write_spec(self.pipeline, {self.pipeline: harness.short_wait(pipeline)})  # The last release waits no longer either.
        return harness.command("run", spec, *REGISTRY_FLAGS, *flags, program=self.program)

    def digests(self) -> dict[tuple[str, int], bytes]:
        """Returns a digest of each result, by the name of its shape and its time."""
        sources = {self.sink(topic): topic.name.removeprefix(self.site.name) for topic in self.site.topics}
        reader = harness.consumer({"enable.partition.eof": True})
        reader.assign([TopicPartition(sink, 0, 0) for sink in sources])
        found = {}
        ended: set[str | None] = set()
        while len(ended) < len(sources):
            message = reader.poll(PATIENCE)
            assert message is not None, f"waited {PATIENCE} s for the results of {self.name}"
            if message.error():
                ended.add(message.topic())
            else:
                value = (message.value() or b"")[5:]  # Each sink has its own schema id.
                found[sources[str(message.topic())], message.timestamp()[1]] = hashlib.sha256(value).digest()
        reader.close()
        return found


def line_up(flat: Site, arrays: Site, name: str) -> list[Contender]:
    return [
        Contender("old-flat", os.environ["OLD"], flat, f"old-flat-{name}"),
        Contender("flat", AGGRUN, flat, f"flat-{name}"),
        Contender("old-arrays", os.environ["OLD"], arrays, f"old-arrays-{name}"),
        Contender("arrays", AGGRUN, arrays, f"arrays-{name}"),
        Contender("read-only", AGGRUN, arrays),
    ]


def check_results(contenders: list[Contender]) -> None:
    """The checks of .ci/results judge the values. Here it is enough that no window is missing, and that the programs agree."""
    digests = {}
    for timed in contenders[:-1]:
        agreeing = timed._replace(pipeline=f"same-{timed.pipeline}", has_old_statistics=True)
        processes.run(agreeing.command(0, *TO_THE_END))
        digests[timed.name] = agreeing.digests()
        expect(timed.digests().keys() == digests[timed.name].keys(), f"{timed.name}: the run that was timed has other windows")
    missing = sorted(digests["flat"].keys() - digests["arrays"].keys())
    expect(not missing, f"the topics with arrays lack results, such as {missing[:3]}")
    for form in FORMS:
        want, got = digests[f"old-{form}"], digests[form]
        differing = sorted(key for key in want.keys() | got.keys() if got.get(key) != want.get(key))
        expect(want and not differing, f"{form}: {len(differing)} of {len(want)} results differ from the last release's, such as {differing[:3]}")
        print(f"ok  {form}: {len(want)} results have the same bytes as those of the last release", flush=True)


def play(sites: list[Site], seconds: int) -> None:
    """Sends each record when it is due, with the time of the clock."""
    first = int(time.time()) + 1
    for second in range(first, first + seconds):
        due = [(second + (n + topic.phase) / count, site, topic) for site in sites for topic in site.topics for count in [topic.due(second)] for n in range(count)]
        for at, site, topic in sorted(due, key=lambda record: record[0]):
            if (early := at - time.time()) > 0.001:
                time.sleep(early)
            site.send(topic, at)
    expect(time.time() < first + seconds + 1, "the machine is too busy to send the records in time")


class Delays(threading.Thread):
    """Notes how long after the end of its window each result of some topics can be read."""

    def __init__(self, contenders: list[Contender]) -> None:
        super().__init__(daemon=True)
        self.owners = {c.sink(topic): c.name for c in contenders if c.pipeline for topic in [t for t in c.site.topics if t.hz >= MIRROR_HZ][:8]}
        self.reader = workers.watch(self.owners)
        self.seconds: dict[str, list[float]] = defaultdict(list)
        self.is_done = False

    def run(self) -> None:
        while not self.is_done:
            if message := self.reader.poll(0.2):
                end = message.timestamp()[1] / 1000 + 0.5  # The timestamp of a result is the middle of its window.
                self.seconds[self.owners[str(message.topic())]].append(time.time() - end)
        self.reader.close()


def start(contender: Contender) -> processes.Process:
    """A worker serves its metrics, as it does under the Helm chart."""
    return processes.Process(contender.command(2**62, "--listen", "0"), WORK / f"{harness.unique(contender.name)}.log")


def await_assignment(contender: Contender, process: processes.Process) -> None:
    def has_all_topics() -> bool:
        process.expect_running()
        assigned = re.findall(r"assigned to this worker: .* partitions=(\d+)", process.log.read_text())
        return sum(map(int, assigned)) >= len(contender.site.topics)

    if contender.pipeline:
        harness.until(f"{contender.name} to start", has_all_topics, every=0.2)


def run_live(sites: list[Site], contenders: list[Contender], seconds: int) -> dict[str, Figures]:
    """A start costs all that a worker uses until the end of the warm-up, apart from its usual share of a core in that time."""
    with ExitStack() as stack:
        running = {contender.name: stack.enter_context(start(contender)) for contender in contenders}
        for contender in contenders:
            await_assignment(contender, running[contender.name])
        delays = Delays(contenders)
        delays.start()
        play(sites, WARM_UP)
        delays.seconds.clear()
        warm = {name: process.cpu_seconds() for name, process in running.items()}
        began = time.monotonic()
        play(sites, seconds)
        elapsed = time.monotonic() - began
        found = {}
        for contender in contenders:
            process = running[contender.name]
            process.expect_running()
            share = (process.cpu_seconds() - warm[contender.name]) / elapsed
            found[contender.name] = {SHARE: 100 * share, MEMORY: harness.peak_bytes(process.pid) / 1e6}
            if contender.pipeline:
                found[contender.name][START] = warm[contender.name] - share * WARM_UP
                found[contender.name][DELAY] = statistics.median(delays.seconds[contender.name])
        delays.is_done = True
        for process in running.values():
            process.stop()
    return found


def medians(runs: list[dict[str, Figures]]) -> dict[str, Figures]:
    return {name: {row: statistics.median(run[name][row] for run in runs) for row in figures} for name, figures in runs[0].items()}


def measure_live(sites: list[Site], contenders: list[Contender]) -> dict[str, Figures]:
    """Measures restarts, after one run that has created the sinks."""
    now = time.time()
    for site in sites:
        for topic in site.topics:  # Even a topic that sends once an hour has a record to show.
            site.send(topic, now)
        site.producer.flush()
    run_live(sites, contenders, 1)
    return medians([run_live(sites, contenders, OPTIONS.seconds) for _ in range(OPTIONS.runs)])


def judge(found: dict[str, Figures]) -> list[bool]:
    verdicts = []
    for row in found["arrays"]:
        print(f"    {row}: " + ", ".join(f"{name} {figures[row]:.4g}" for name, figures in found.items() if row in figures))
        for form in FORMS if row in LIMITS else []:
            ratio = found[form][row] / found[f"old-{form}"][row]
            verdicts.append(ratio <= LIMITS[row])
            print(f"{'ok ' if verdicts[-1] else 'BAD'} {form}: {ratio:.2f} times as much (at most {LIMITS[row]})", flush=True)
    return verdicts


def live(name: str, chosen: list[Shape]) -> list[bool]:
    flat = Site(f"{name}-flat", chosen, has_arrays=False)
    arrays = Site(f"{name}-arrays", chosen, has_arrays=True)
    contenders = line_up(flat, arrays, name)
    verdicts = judge(measure_live([flat, arrays], contenders))
    for contender in contenders[:-1]:  # They have stopped a moment apart, so one may have written more windows.
        processes.run(contender.command(0, *TO_THE_END))
    check_results(contenders)
    return verdicts


def copies(name: str, chosen: list[Shape]) -> list[bool]:
    """The smaller worker reads the first of the three copies, in the same run."""
    tripled = [shape._replace(name=f"copy{n}.{shape.name}") for n in range(3) for shape in chosen]
    whole = Site(name, tripled, has_arrays=True)
    found = measure_live([whole], [Contender("one", AGGRUN, whole.part("copy0"), f"one-{name}"), Contender("three", AGGRUN, whole, f"three-{name}")])
    verdicts = []
    for row in SHARE, MEMORY:
        growth = found["three"][row] / found["one"][row]
        verdicts.append(growth <= MOST_GROWTH)
        print(f"{'ok ' if verdicts[-1] else 'BAD'} {row}: {found['one'][row]:.4g} for one copy and {found['three'][row]:.4g} for three, which is {growth:.2f} times as much")
    return verdicts


def fill(site: Site, end: int) -> int:
    """Sends the backlog up to a second, and returns the number of its records."""
    seconds = 60 * OPTIONS.minutes
    for second in range(end - seconds, end):
        for topic in site.topics:
            site.producer.send(topic, second, MIRROR_HZ)
        site.producer.flush()
    return seconds * MIRROR_HZ * len(site.topics)


def backlog(name: str, chosen: list[Shape]) -> list[bool]:
    mirror = [shape for shape in chosen if shape.hz == MIRROR_HZ]
    flat = Site(f"{name}-flat", mirror, has_arrays=False)
    arrays = Site(f"{name}-arrays", mirror, has_arrays=True)
    now = int(time.time())
    records = {site: fill(site, now) for site in (flat, arrays)}
    runs = []
    for run in range(OPTIONS.runs):
        contenders = line_up(flat, arrays, f"{name}-{run}")
        measured = {c.name: costs.measure(c.command(records[c.site], *TO_THE_END))[0] for c in contenders}
        runs.append({name: {BACKLOG: cost.seconds, BACKLOG_MEMORY: cost.megabytes} for name, cost in measured.items()})
        check_results(contenders)
    return judge(medians(runs))


def main() -> None:
    chosen = shapes.load(Path(OPTIONS.shapes)) if OPTIONS.shapes else shapes.generate(OPTIONS.topics, OPTIONS.seed)
    parts = {"live": live, "backlog": backlog, "copies": copies}
    verdicts = []
    for part in OPTIONS.parts:
        with harness.cleaning_up(name := harness.unique(part)):
            verdicts += parts[part](name, chosen)
    expect(all(verdicts), "a goal was missed")


if __name__ == "__main__":
    main()
