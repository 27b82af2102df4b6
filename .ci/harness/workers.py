"""Worker processes for a check, the offsets of their topics and consumer groups, and the manual's two stages."""

import re
import time
from collections.abc import Iterable
from pathlib import Path

import harness
from confluent_kafka import Consumer, ConsumerGroupState, ConsumerGroupTopicPartitions, KafkaError, KafkaException, TopicPartition
from confluent_kafka.admin import OffsetSpec
from harness import ADMIN, WORK, Object
from processes import Process


class Workers:
    """Processes that run one spec. They are killed at the end of a `with` block."""

    def __init__(self, spec: Path, count: int, *flags: str) -> None:
        self.spec = spec
        self.flags = flags
        self.running: dict[str, Process] = {}
        for n in range(count):
            self.start(f"worker{n}")

    def __enter__(self) -> Workers:
        return self

    def __exit__(self, *_: object) -> None:
        for instance in list(self.running):
            self.kill(instance)

    def log(self, instance: str) -> Path:
        return WORK / f"{self.spec.stem}-{instance}.log"

    def start(self, instance: str) -> None:
        self.running[instance] = harness.start(self.spec, self.log(instance), "--instance", instance, "--client-id", instance, *self.flags)

    def kill(self, instance: str) -> None:
        self.running.pop(instance).kill()

    def owners(self, pipeline: str) -> dict[int, str]:
        """Returns the worker of each assigned partition, or nothing unless the group is stable and has all workers."""
        for process in self.running.values():
            process.expect_running()
        [answer] = ADMIN.describe_consumer_groups(["aggrun." + pipeline]).values()
        try:
            group = answer.result()
        except KafkaException:  # A new Kafka has no group coordinator yet.
            return {}
        if group.state != ConsumerGroupState.STABLE or len(group.members) != len(self.running):
            return {}
        return {p.partition: member.client_id for member in group.members for p in member.assignment.topic_partitions}

    def await_owners(self, pipeline: str, topic: str) -> dict[int, str]:
        """Waits until each partition of a pipeline's source has a worker, and returns these workers."""
        owners: dict[int, str] = {}

        def all_assigned() -> bool:
            nonlocal owners
            owners = self.owners(pipeline)
            return bool(owners) and len(owners) == len(partitions(topic))

        harness.until(f"the workers to share {topic}", all_assigned)
        return owners

    def cpu_seconds(self) -> list[float]:
        """Returns the user and system time that each worker has used so far."""
        return [process.cpu_seconds() for process in self.running.values()]

    def peak_megabytes(self) -> int:
        """Returns the largest resident memory that a worker has had so far."""
        statuses = "".join(Path(f"/proc/{process.pid}/status").read_text() for process in self.running.values())
        return max(int(kilobytes) for kilobytes in re.findall(r"VmHWM:\s*(\d+)", statuses)) // 1024


def start_and_kill(spec: Path, log: Path, *flags: str, after: str, seconds: float) -> None:
    """Starts a worker with an empty log, and kills it some seconds after it has logged a text."""
    log.write_text("")
    with harness.start(spec, log, *flags) as worker:
        harness.until(f"{after!r} in {log}", lambda: after in log.read_text() or worker.poll() is not None)
        worker.expect_running()
        time.sleep(seconds)


def partitions(topic: str) -> list[int]:
    return list(ADMIN.list_topics(topic, timeout=harness.PATIENCE).topics[topic].partitions)


def ends(topic: str) -> dict[int, int]:
    found: dict[int, int] = {}

    def all_answer() -> bool:
        answers = ADMIN.list_offsets({TopicPartition(topic, p): OffsetSpec.latest() for p in partitions(topic)})
        found.update({p.partition: answer.result().offset for p, answer in answers.items() if not answer.exception()})
        return len(found) == len(answers)

    harness.until(f"the end offsets of {topic}", all_answer)  # A new topic is listed before its leaders answer.
    return found


def delete_records(topic: str, before: dict[int, int] | None = None) -> None:
    """Deletes the records before an offset in each given partition, as retention does. By default, no record remains."""
    offsets = ends(topic) if before is None else before
    for deleted in ADMIN.delete_records([TopicPartition(topic, p, offset) for p, offset in offsets.items()]).values():
        deleted.result()


def commits(pipeline: str) -> list[TopicPartition]:
    """Returns the offsets that a pipeline has committed. It waits for a new broker to load its group coordinator."""
    not_ready = (KafkaError.NOT_COORDINATOR, KafkaError.COORDINATOR_LOAD_IN_PROGRESS, KafkaError.COORDINATOR_NOT_AVAILABLE)
    deadline = time.monotonic() + harness.PATIENCE
    while True:
        [answer] = ADMIN.list_consumer_group_offsets([ConsumerGroupTopicPartitions("aggrun." + pipeline)]).values()
        try:
            return [p for p in answer.result().topic_partitions if p.offset >= 0]
        except KafkaException as error:
            if error.args[0].code() not in not_ready or time.monotonic() > deadline:
                raise
        time.sleep(0.1)


def lags(pipeline: str, topic: str) -> dict[int, int]:
    """Returns the number of offsets in each partition that a pipeline has not committed yet."""
    committed = {p.partition: p.offset for p in commits(pipeline)}
    return {p: end - committed.get(p, 0) for p, end in ends(topic).items()}


def await_read(pipeline: str, topic: str) -> None:
    """Waits until a pipeline has committed all of a topic. A backlog may take any time, as long as it keeps shrinking."""

    def unread() -> int:
        return sum(lags(pipeline, topic).values())

    while before := unread():
        harness.until(f"{pipeline} to read any of the remaining {before} offsets of {topic}", lambda: unread() < before)


def watch(topics: Iterable[str], isolation: str = "read_committed") -> Consumer:
    """Returns a consumer of the records that are written to some topics from now on."""
    reader = harness.consumer({"isolation.level": isolation, "fetch.wait.max.ms": 100})
    reader.assign([TopicPartition(topic, p, end) for topic in topics for p, end in ends(topic).items()])
    return reader


def stage(source: str, sink: str, window: object, **more: object) -> Object:
    return {"source": {"topics": source, "format": "json"}, "window": window, "sink": {"topic": sink, "config": harness.FOR_EVER}} | more


class Recipe:
    """The two stages of docs/guides/stages.md. Each pipeline has the name of its sink, and the first has a short wait."""

    def __init__(self, topic: str, window: str) -> None:
        self.topic = topic
        self.parts = topic + "-parts"
        self.whole = topic + "-whole"
        partial = {"n": "count(ms)", "total": "sum(ms)", "worst": "max(ms)"}
        combined = {"clicks": "sum(n)", "mean_ms": "sum(total) / sum(n)", "worst_ms": "max(worst)"}
        self.pipelines = {
            self.parts: harness.short_wait(stage(topic, self.parts, window, group_by=["$partition", "page"], shard="partition", aggregates=partial)),
            self.whole: stage(self.parts, self.whole, window, group_by="page", aggregates=combined),
        }

    def create_topics(self, source_partitions: int) -> None:
        """Creates the sinks too, so that they can be watched before a worker starts."""
        harness.create_topics([self.topic], source_partitions, harness.FOR_EVER)
        harness.create_topics(self.pipelines, 4, harness.FOR_EVER)

    def spec(self) -> Path:
        return harness.write_spec(self.topic, self.pipelines)
