"""An observatory whose producers pause, and the workers that read it.

A producer that pauses keeps its records, and delivers them afterwards in their order and with their own times.
"""

import io
import json
import re
import time
from collections import Counter
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple

import fastavro
import harness
import registries
import servers
import shapes
from confluent_kafka import KafkaError, TopicPartition
from confluent_kafka.admin import NewPartitions
from harness import ADMIN, AGGRUN, PATIENCE, REGISTRY_FLAGS, WORK, expect
from processes import Process
from shapes import Shape, Topic

SEVEN = ["min", "q1", "mean", "median", "stdev", "q3", "max"]
MOST_STALL = 20  # If the script itself stalls for more seconds, a pause of 90 s may outlast the default wait.

Counts = Counter[tuple[str, int]]  # These are numbers of records, by their source topic and the second at which their window starts.


class Pause(NamedTuple):
    """What the producer that pauses has for itself, and for how long it pauses."""

    alone_in: str  # "topic", "partition" or "nothing"
    seconds: int


class Night:
    """The producers of all topics, and what they have produced. Each pause is given to one topic with several records a second.

    Unless the producer that pauses is alone in its topic, it has every other record, and a punctual one has the rest.
    """

    def __init__(self, name: str, chosen: list[Shape], seed: int, pauses: list[Pause]) -> None:
        self.name = name
        self.topics = [Topic(f"{name}.telemetry", shape, seed) for shape in chosen]
        self.producer = shapes.Producer(self.topics, {"linger.ms": 3000, "queue.buffering.max.messages": 0})
        fast = [topic for topic in self.topics if topic.hz >= 2]
        self.pauses = dict(zip(fast[: len(pauses)], pauses, strict=True))
        self.held: dict[Topic, list[bytes]] = {topic: [] for topic in self.pauses}
        self.produced: Counts = Counter()
        for topic, pause in self.pauses.items():
            if pause.alone_in == "partition":
                self.add_partition(topic.name)

    def add_partition(self, topic: str) -> None:
        ADMIN.create_partitions([NewPartitions(topic, 2)])[topic].result()
        harness.until(f"the second partition of {topic}", lambda: len(self.producer.client.list_topics(topic, PATIENCE).topics[topic].partitions) == 2)

    def send_second(self, second: int, pauses_begin: int) -> None:
        for topic in self.topics:
            pause = self.pauses.get(topic)
            count = topic.due(second)
            for n in range(count):
                _, record = topic.record(second + (n + 0.5) / count)
                if pause and (pause.alone_in == "topic" or n % 2):
                    self.held[topic].append(record)
                else:
                    self.producer.client.produce(topic.name, record, partition=0)
                self.produced[topic.name, second] += 1
            if pause and not pauses_begin <= second < pauses_begin + pause.seconds:
                for record in self.held[topic]:
                    self.producer.client.produce(topic.name, record, partition=1 if pause.alone_in == "partition" else 0)
                self.held[topic].clear()

    def send_live(self, second: int, pauses_begin: int) -> None:
        """Sends the records of a second when it is over. If the next one is over too, a busy broker gets both together."""
        time.sleep(max(0, second + 1 - time.time()))
        self.send_second(second, pauses_begin)
        if time.time() < second + 2:
            self.producer.flush()
        expect(time.time() < second + MOST_STALL, "the machine is too busy to send the records in time")

    def spec(self, label: str, topics: list[Topic] | None = None, **settings: object) -> Path:
        """Writes a pipeline with the seven statistics of all topics, or of some."""
        selected = [topic.name for topic in topics] if topics else f"{self.name}.telemetry.*"
        source = {"topics": selected, "time": shapes.TIME, "fields": ["*", "*[:]"], "booleans": True, "missing": [shapes.NO_VALUE]}
        sink = {"topic": self.sink(label, "{size}", "{topic}"), "partitions": 1}
        name = f"{self.name}-{label}"
        return harness.write_spec(name, {name: {"source": source, "operations": SEVEN, "sink": sink} | settings})

    @staticmethod
    def sink(label: str, size: str, topic: str) -> str:
        return f"{label}-{size}.{topic}"

    def miscounted(self, label: str, size: str, seconds: int, topics: list[Topic]) -> dict[tuple[str, int], tuple[int, int]]:
        """Returns the counted and the produced records of each window in which they differ."""
        want: Counts = Counter()
        sources = {self.sink(label, size, topic.name): topic.name for topic in topics}
        names = set(sources.values())
        for (topic, second), count in self.produced.items():
            if topic in names:
                want[topic, second // seconds * seconds] += count
        got = read_counts(sources)
        return {window: (got[window], want[window]) for window in got.keys() | want.keys() if got[window] != want[window]}


@cache
def schema_up_to_count(schema_id: int) -> Any:
    """Returns the first fields of a sink's schema. The check `observatory` judges the others, which take long to decode."""
    schema = json.loads(registries.client(harness.SINK_REGISTRY).get_schema(schema_id).schema_str or "")
    names = [field["name"] for field in schema["fields"]]
    needed = 1 + max(names.index(name) for name in ("time", "window_size", "count"))
    return fastavro.parse_schema(schema | {"fields": schema["fields"][:needed]})


def read_counts(sources: dict[str, str]) -> Counts:
    """Reads the committed results of some sinks, which are given with their sources. No result may repeat or have a warning."""
    counts: Counts = Counter()
    reader = harness.consumer({"enable.partition.eof": True})
    reader.assign([TopicPartition(sink, 0, 0) for sink in sources])
    ended: set[str] = set()
    while len(ended) < len(sources):
        message = reader.poll(PATIENCE)
        assert message is not None, f"waited {PATIENCE} s for the ends of the sinks"
        sink = str(message.topic())
        if error := message.error():
            expect(error.code() == KafkaError._PARTITION_EOF, f"{sink}: {error}")
            ended.add(sink)
            continue
        value = message.value() or b""
        result: Any = fastavro.schemaless_reader(io.BytesIO(value[5:]), schema_up_to_count(int.from_bytes(value[1:5], "big")), None)
        window = sources[sink], round(result["time"] - result["window_size"] / 2)
        expect(window not in counts, f"{sink} has the window {window[1]} twice")
        expect("aggrun-warnings" not in dict(message.headers() or []), f"{sink} has a warning on the window {window[1]}")
        counts[window] = result["count"]
    reader.close()
    return counts


class Worker:
    """A worker whose name and address outlast a restart."""

    def __init__(self, spec: Path, *flags: str, instance: str = "a", program: str = AGGRUN) -> None:
        self.address = f"127.0.0.1:{servers.free_port()}"
        self.log = WORK / f"{spec.stem}-{instance}.log"
        self.command = harness.command("run", spec, *REGISTRY_FLAGS, "--instance", instance, "--listen", self.address, *flags, program=program)
        self.start()

    def start(self) -> None:
        self.process = Process(self.command, self.log)

    def __enter__(self) -> Worker:
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()

    def has_partitions(self) -> bool:
        self.process.expect_running()
        return "assigned to this worker" in self.log.read_text()

    def metric(self, name: str, label: str = "") -> float:
        """Returns the sum of a metric's series, or of those that have a label such as `fate="late"`."""
        self.process.expect_running()
        return sum(map(float, re.findall(rf"(?m)^{name}\{{.*{label}.*\}} (\S+)$", servers.ask(f"http://{self.address}/metrics"))))

    def peak_bytes(self) -> int:
        self.process.expect_running()
        return harness.peak_bytes(self.process.pid)

    def stop(self) -> None:
        self.process.expect_running()
        expect(self.process.stop() == 0, f"the worker of {self.log} ends with {self.process.returncode}")


def problems(log: str) -> set[str]:
    """Returns the codes of the warnings and errors in a log."""
    return set(re.findall(r"(?m)^.* level=(?:WARN|ERROR) .* code=(\S+)", log))
