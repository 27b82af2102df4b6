"""The cast of a release day: topics with their producers, two workers, and the sinks as a consumer sees them."""

import json
import re
import time
from collections import defaultdict
from collections.abc import Callable, Iterable
from pathlib import Path

import harness
import instruments
import judge
import processes
import servers
from confluent_kafka import ConsumerGroupTopicPartitions, KafkaError, Message, TopicPartition
from confluent_kafka.admin import OffsetSpec
from harness import ADMIN, PATIENCE, Object, expect
from instruments import Instrument
from registry_proxy import Proxy

# All times are in milliseconds.
ROLLUP = 4000
GRACE = 2000
SIZES = {"1s": 1000, "4s": ROLLUP}

# Something happens to each of the first topics. The others are called steady, or quiet if they are nearly silent.
ROLES = ["gains", "narrows", "loses", "retypes", "orphaned", "hasty", "recreated", "late", "withdrawn"]


def role_of(number: int) -> str:
    if number < len(ROLES):
        return ROLES[number]
    return "quiet" if number % 5 == 4 else "steady"


def sinks_of(topics: Iterable[Instrument]) -> set[str]:
    return {f"stats-{size}.{topic.topic}" for topic in topics for size in SIZES}


class Day:
    def __init__(self, name: str, count: int) -> None:
        self.name = name
        self.topics = [Instrument(f"{name}.{role_of(n)}-{n}", n) for n in range(count)]
        self.cast = dict(zip(ROLES, self.topics))
        self.records: dict[Instrument, list[Object]] = defaultdict(list)  # These have to be counted.
        self.ends: dict[Instrument, dict[int, int]] = {}  # These are the end offsets of the partitions.
        self.harmed: dict[Instrument, range] = {}  # The windows of these times are lost.
        self.uncertain: dict[Instrument, range] = {}  # These may warn that a deleted topic could have had records for them.
        self.dawn = (int(time.time() * 1000) // ROLLUP - 1) * ROLLUP
        self.now = self.dawn  # The next records begin at this event time.
        self.workers: dict[str, processes.Process] = {}
        self.starts = 0
        self.registries = [Proxy(harness.SOURCE_REGISTRY), Proxy(harness.SINK_REGISTRY)]
        self.flags = ["--source-registry", self.registries[0].url, "--sink-registry", self.registries[1].url]
        self.pipeline: Object = instruments.pipeline(name, {"size": "1s", "grace": f"{GRACE}ms"}, "4s") | {"idle": "off", "export": "statistics"}
        self.results: dict[str, list[judge.Result]] = defaultdict(list)
        self.reader = harness.consumer({"fetch.wait.max.ms": 100, "enable.partition.eof": True})
        self.read_to: dict[str, int] = {}  # The reader has last found the end of each sink at this offset.

    def write_spec(self, name: str = "live", **changes: object) -> Path:
        spec = harness.WORK / f"{name}.json"
        spec.write_text(json.dumps({"databases": {"archive": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": {self.name: self.pipeline | changes}}))
        return spec

    def aggrun(self, verb: str, *flags: str, spec: Path | None = None, code: int | None = 0) -> processes.Ran:
        return harness.aggrun(verb, spec or self.spec, *self.flags, *flags, code=code, log=harness.WORK / "commands.log")

    # The producers

    def create(self, topics: list[Instrument]) -> None:
        for count in 1, 2:
            if names := [topic.topic for topic in topics if self.partitions(topic) == count]:
                harness.create_topics(names, count)
        for topic in topics:
            topic.register()
            self.ends[topic] = {}
        # A new producer knows nothing of deleted topics. It sends nothing before a flush, and then one batch to each partition.
        self.producer = harness.producer({"linger.ms": 60_000})
        self.producer.list_topics(timeout=PATIENCE)

    def partitions(self, topic: Instrument) -> int:
        return 2 if topic.number % 6 == 4 else 1

    def play(self, duration: int, topics: list[Instrument] | None = None) -> None:
        """Sends the records of the next stretch of event time, out of order by less than the grace period."""
        time.sleep(max(0, (self.now + duration) / 1000 - time.time()))  # No record is ahead of the clock.
        for topic in topics or self.topics:
            stamps = [stamp + topic.random.randrange(250) for stamp in range(self.now, self.now + duration, 250)]
            if role_of(topic.number) == "quiet":
                stamps = [stamp for stamp in stamps if (stamp - self.dawn) % 10_000 < 250]
            for n, stamp in enumerate(sorted(stamps, key=lambda stamp: stamp + topic.random.randrange(GRACE // 2))):
                # Once partitions can be idle, a window stays together in one batch, so that a stall cannot make a part of it late.
                self.send(topic, stamp, n % self.partitions(topic) if self.pipeline["idle"] == "off" else 0)
        self.flush()
        self.now += duration

    def skip_to(self, seconds: float) -> None:
        """Moves the event time to the first window of the rollup that begins after a time of the clock."""
        self.now = max(self.now, (int(seconds * 1000) // ROLLUP + 1) * ROLLUP)

    def send(self, topic: Instrument, stamp: int, partition: int = 0) -> None:
        def delivered(error: KafkaError | None, message: Message) -> None:
            expect(error is None, f"{topic.topic}: {error}")
            self.ends[topic][partition] = (message.offset() or 0) + 1

        record = topic.measure(stamp)
        self.records[topic].append(record)
        self.producer.produce(topic.topic, topic.encode(record), partition=partition, on_delivery=delivered)

    def flush(self) -> None:
        expect(self.producer.flush(PATIENCE) == 0, "the brokers do not take the records")

    # The workers

    def start(self, *flags: str) -> None:
        self.spec = self.write_spec()
        for instance in "east", "west":
            self.start_worker(instance, *flags)

    def start_worker(self, instance: str, *flags: str) -> None:
        self.starts += 1
        log = harness.WORK / f"worker-{self.starts}-{instance}.log"
        self.workers[instance] = harness.start(self.spec, log, *self.flags, "--instance", instance, "--listen", "0", *flags)

    def stop(self) -> None:
        for worker in self.workers.values():
            worker.terminate()
        for worker in self.workers.values():
            expect(worker.wait(PATIENCE) == 0, f"{worker.log} ends with {worker.returncode}")

    def until(self, what: str, done: Callable[[], object]) -> None:
        """Is like harness.until, but fails at once if a worker has ended."""

        def is_done() -> object:
            for worker in self.workers.values():
                worker.expect_running()
            return done()

        harness.until(what, is_done, every=0.3)

    def problems(self, code: str) -> str:
        """Returns what the workers say about the active problems with a code."""
        found = []
        for worker in self.workers.values():
            if address := re.search(r"(http://127\.0\.0\.1:\d+)/metrics", worker.log.read_text()):
                pipelines = json.loads(servers.ask(f"{address[1]}/status.json"))["pipelines"] or []
                found += [json.dumps(problem) for pipeline in pipelines for problem in pipeline.get("problems") or [] if problem["code"] == code]
        return "\n".join(found)

    def await_problem(self, code: str, topic: Instrument) -> str:
        self.until(f"{code} for {topic.topic}", lambda: topic.topic in self.problems(code))
        return self.problems(code)

    def await_sharing(self) -> None:
        """Waits until both workers have partitions."""

        def are_sharing() -> bool:
            [answer] = ADMIN.describe_consumer_groups([f"aggrun.{self.name}"]).values()
            return not answer.exception() and sum(bool(member.assignment.topic_partitions) for member in answer.result().members) == 2

        self.until("the workers to share the topics", are_sharing)

    def await_read(self, topics: list[Instrument] | None = None) -> None:
        """Waits until the workers have committed the offsets of all records."""

        def is_read() -> bool:
            [answer] = ADMIN.list_consumer_group_offsets([ConsumerGroupTopicPartitions(f"aggrun.{self.name}")]).values()
            if answer.exception():  # The coordinator is moving.
                return False
            committed = {(p.topic, p.partition): p.offset for p in answer.result().topic_partitions}
            return all(committed.get((topic.topic, p), 0) >= end for topic in topics or self.topics for p, end in self.ends[topic].items())

        self.until("the workers to commit all records", is_read)

    # The sinks

    def read_sinks(self) -> None:
        """Adds to self.results all that the sinks have committed by now."""
        sinks = [TopicPartition(sink, 0, 0) for sink in sinks_of(self.topics)]
        if not self.reader.assignment():
            self.reader.assign(sinks)
        ends = self.sink_ends()

        def are_read() -> bool:
            while messages := self.reader.consume(1000, 0.05):
                for message in messages:
                    sink = str(message.topic())
                    if not (error := message.error()):
                        self.results[sink].append(judge.decode(message))
                    elif error.code() == KafkaError._PARTITION_EOF:
                        self.read_to[sink] = message.offset() or 0
            return all(self.read_to.get(sink, 0) >= end for sink, end in ends.items())

        harness.until("the ends of the sinks", are_read, every=0)

    def await_results(self, topics: list[Instrument] | None = None, through: int | None = None) -> None:
        """Waits until the windows of all sizes are written through an event time, which by default is that of the last record."""

        def are_written() -> bool:
            self.read_sinks()
            for topic in topics or self.topics:
                last = through or max((record["stamp"] for record in self.records[topic]), default=None)
                for size, length in SIZES.items():
                    if last and not any(result.start + length > last for result in self.results[f"stats-{size}.{topic.topic}"]):
                        return False
            return True

        self.until("the last windows", are_written)

    def sink_ends(self) -> dict[str, int]:
        """Returns the end offsets of the sinks, which include open transactions."""
        ends: dict[str, int] = {}

        def all_answer() -> bool:
            harness.topics()  # This tells the client of new leaders.
            answers = ADMIN.list_offsets({TopicPartition(sink, 0): OffsetSpec.latest() for sink in sinks_of(self.topics)})
            ends.update({p.topic: answer.result().offset for p, answer in answers.items() if not answer.exception()})
            return len(ends) == len(answers)

        harness.until("the end offsets of the sinks", all_answer)
        return ends
