"""Summarises every number and boolean of an observatory with one short spec, on two live workers that are killed now and then.

One pipeline has seven statistics for each second, and another has four for minutes and hours. Both select their fields with
`["*", "*[:]"]`. The shapes of --topics topics are generated, unless --shapes names a file of them (see harness/shapes.py).
The check also reports the workers' memory and CPU time, for which it needs Linux.

Event time runs at the pace of the clock, but one or two hours behind it, so that an hour ends in the middle of the run. At
the end, it jumps to the next hour, which closes the remaining windows without any record being ahead of the clock.

No verdict depends on the machine's speed, because a stalled producer cannot make a record late. A topic gets each second's
records in one batch, and the longer windows have `idle: off`.
"""

import json
import random
import re
import time
from collections import defaultdict
from pathlib import Path

import harness
import judge
import processes
import servers
import shapes
from confluent_kafka import KafkaError, Message, TopicPartition
from confluent_kafka.admin import OffsetSpec
from harness import ADMIN, PATIENCE, REGISTRY_FLAGS, Object, expect
from judge import Sink, Windows
from shapes import Topic
from workers import Workers

OPTIONS = harness.options(topics=395, seconds=300, kills=8, seed=1, shapes="")
NAME = harness.unique("observatory")
PREFIX = f"{NAME}.telemetry"
SEVEN = ["min", "q1", "mean", "median", "stdev", "q3", "max"]
FOUR = ["min", "mean", "max", "stdev"]
HOUR = 3600
HISTORY = 5  # These seconds are sent before the live ones, so that plan has records to try.
OF_KILL = "worker-lost"  # This is the only warning that the check gives a reason for.
BEGAN = time.monotonic()

# After the jump, a worker takes the records for those of a fast clock until they are most of the last 64. At this many
# records a second, that takes five seconds, and one second of the widest topic still fits into a batch.
CLOSING_RATE = 8


def ok(what: str) -> None:
    print(f"ok  {what} ({time.monotonic() - BEGAN:.0f} s)", flush=True)


def write_spec() -> Path:
    source = {"topics": f"{PREFIX}.*", "time": shapes.TIME, "fields": ["*", "*[:]"], "booleans": True, "missing": [shapes.NO_VALUE]}
    seconds = {"window": "1s", "operations": SEVEN, "sink": {"partitions": 1}}
    longer = {"window": "1m", "rollups": ["1h"], "operations": FOUR, "idle": "off", "sink": {"topic": "stats-{size}.{topic}", "partitions": 1}}
    common = {"source": source}
    return harness.write_spec("observatory", {f"{NAME}-seconds": harness.short_wait(common | seconds), f"{NAME}-longer": harness.short_wait(common | longer)})


def sinks_of(topic: Topic) -> list[Sink]:
    return [
        Sink(f"{topic.name}-aggregated", topic, 1, SEVEN),
        Sink(f"stats-1m.{topic.name}", topic, 60, FOUR),
        Sink(f"stats-1h.{topic.name}", topic, HOUR, FOUR),
    ]


def plan(spec: Path) -> None:
    output = harness.aggrun("plan", spec, "--strict", *REGISTRY_FLAGS, log=harness.WORK / "plan.log").output
    expect("numbers-not-aggregated" not in output, f"plan says that numbers are left out:\n{output[-3000:]}")


class Fleet(Workers):
    """Two workers, with what they say about themselves and what they have cost."""

    def __init__(self, spec: Path) -> None:
        self.log_starts: dict[str, int] = {}  # The log of each running process begins at this byte of its file.
        self.peaks: list[int] = []  # These are the bytes of each process that has ended.
        self.cpu = 0.0  # These are the seconds of all processes that have ended.
        super().__init__(spec, 2, "--listen", "0", *REGISTRY_FLAGS)

    def start(self, instance: str) -> None:
        log = self.log(instance)
        self.log_starts[instance] = log.stat().st_size if log.exists() else 0
        super().start(instance)

    def note_cost(self, instance: str) -> None:
        self.running[instance].expect_running()
        self.peaks.append(harness.peak_bytes(self.running[instance].pid))
        self.cpu += dict(zip(self.running, self.cpu_seconds()))[instance]

    def kill_and_start(self, instance: str) -> None:
        self.note_cost(instance)
        self.kill(instance)
        self.start(instance)

    def stop(self) -> None:
        for instance in self.running:
            self.note_cost(instance)
        for process in self.running.values():
            process.terminate()
        for process in self.running.values():
            expect(process.wait(PATIENCE) == 0, f"{process.log} ends with {process.returncode}")

    def url(self, instance: str) -> str:
        """Returns the address of a worker, or an empty string until it listens."""
        self.running[instance].expect_running()
        log = self.log(instance).read_bytes()[self.log_starts[instance] :].decode(errors="replace")
        found = re.search(r"(http://127\.0\.0\.1:\d+)/metrics", log)
        return found[1] if found else ""

    def pipelines(self, instance: str) -> list[Object]:
        url = self.url(instance)
        return json.loads(servers.ask(f"{url}/status.json"))["pipelines"] if url else []

    def are_sharing(self) -> bool:
        return all(len(self.clients(f"{NAME}-{pipeline}")) == len(self.running) for pipeline in ("seconds", "longer"))

    def clients(self, pipeline: str) -> list[str]:
        """Returns the workers that have partitions of a pipeline."""
        for process in self.running.values():
            process.expect_running()
        [answer] = ADMIN.describe_consumer_groups([f"aggrun.{pipeline}"]).values()
        return [] if answer.exception() else [member.client_id for member in answer.result().members if member.assignment.topic_partitions]

    def is_working(self, instance: str) -> bool:
        """Reports whether a worker has committed records in both pipelines since its start."""
        url = self.url(instance)
        metrics = servers.ask(f"{url}/metrics") if url else ""
        return len(set(re.findall(r'(?m)^aggrun_records_total\{.*pipeline="([^"]+)".*\} [1-9]', metrics))) == 2

    def have_recovered(self) -> bool:
        """Reports whether both workers are back. A worker that has noticed a kill says so until it sees the other one again."""
        if not self.are_sharing() or not all(map(self.url, self.running)):
            return False
        codes = [problem["code"] for instance in self.running for pipeline in self.pipelines(instance) for problem in pipeline["problems"]]
        return OF_KILL not in codes

    def troubles(self) -> list[str]:
        """Returns all that is not calm in the status of the running workers, and in the logs, which include those that were killed."""
        harness.until("the workers to recover from the kills", self.have_recovered, every=1)
        status = processes.run([harness.AGGRUN, "status", "--strict", *map(self.url, self.running)], code=None, log=harness.WORK / "status.log")
        found = [status.output] if status.returncode != 0 else []
        for instance in self.running:
            for pipeline in self.pipelines(instance):
                lists = ["problems", "windows_with_warnings", "written_with_warnings"]
                found += [f"{instance} has {key} in {pipeline['name']}: {pipeline[key]}" for key in lists if pipeline.get(key)]
            alarms = re.findall(r"(?m)^.* level=(?:WARN|ERROR) .*$", self.log(instance).read_text())
            found += [f"{instance} has logged {line}" for line in alarms if f"code={OF_KILL}" not in line.split()]
        return found


class Night:
    """The producers of all topics, and what they have sent."""

    def __init__(self, topics: list[Topic]) -> None:
        self.topics = topics
        self.producer = shapes.Producer(topics, {"linger.ms": 60_000})  # Nothing leaves before a flush.
        self.sent: dict[Topic, Windows] = {topic: {} for topic in topics}  # by the second
        self.hour = (int(time.time()) - PATIENCE) // HOUR * HOUR - HOUR  # This hour begins in the middle of the run.
        self.first_live = self.hour - OPTIONS.seconds // 2
        self.jump = self.hour + HOUR  # All windows before this time have to be written.

    def send_second(self, second: int, counts: dict[Topic, int]) -> None:
        for topic, count in counts.items():
            if count:
                self.sent[topic][second] = self.producer.send(topic, second, count)
        self.producer.flush()

    def send_usual(self, elapsed: int) -> None:
        """Sends one second at the topics' own rates. The live seconds count from 0, so those of the history are negative."""
        # Even a topic that sends once an hour gets two records in the history, in the first live second and in the last.
        least = 2 if elapsed in (-HISTORY, 0, OPTIONS.seconds - 1) else 0
        self.send_second(self.first_live + elapsed, {topic: max(topic.due(elapsed), least) for topic in self.topics})

    def play(self, fleet: Fleet) -> None:
        """Sends the records of each second when it is over. A kill waits until its victim is at work, even if that prolongs the run."""
        dice = random.Random(OPTIONS.seed)
        interval = OPTIONS.seconds / (OPTIONS.kills + 1)
        kills = [(interval * (n + dice.uniform(0.5, 1.5)), f"worker{dice.randrange(2) if n > 1 else n}") for n in range(OPTIONS.kills)]
        began = time.monotonic()
        elapsed = 0
        while elapsed < OPTIONS.seconds or kills:
            expect(elapsed < OPTIONS.seconds + PATIENCE * OPTIONS.kills or not kills, "a worker does not get to work")
            time.sleep(max(0, began + elapsed + 1 - time.monotonic()))
            self.send_usual(elapsed)
            elapsed += 1
            if kills and kills[0][0] <= elapsed and fleet.is_working(kills[0][1]):
                _, victim = kills.pop(0)
                time.sleep(dice.random() / 2)  # The worker may be reading this second's records, or committing their results.
                fleet.kill_and_start(victim)

    def windows(self, sink: Sink) -> Windows:
        windows: Windows = defaultdict(list)
        for second, readings in self.sent[sink.source].items():
            windows[second // sink.size * sink.size] += readings
        return dict(windows)

    def due(self, sink: Sink) -> list[int]:
        return sorted({second // sink.size * sink.size for second in self.sent[sink.source] if second < self.jump})


class Reader:
    """Collects the committed records of all sinks. They are decoded later, one sink at a time, because they would fill the memory."""

    def __init__(self, sinks: list[Sink]) -> None:
        self.sinks = sinks
        self.messages: dict[str, list[Message]] = {sink.name: [] for sink in sinks}
        self.read_to: dict[str, int] = {}  # The end of each sink was last found at this offset.
        self.consumer = harness.consumer({"enable.partition.eof": True})
        self.consumer.assign([TopicPartition(sink.name, 0, 0) for sink in sinks])

    def read(self, seconds: float) -> None:
        deadline = time.monotonic() + seconds
        while (left := deadline - time.monotonic()) > 0:
            for message in self.consumer.consume(1000, left):
                if error := message.error():
                    expect(error.code() == KafkaError._PARTITION_EOF, f"{message.topic()}: {error}")
                    self.read_to[str(message.topic())] = message.offset() or 0
                else:
                    self.messages[str(message.topic())].append(message)

    def has_reached(self, sink: Sink, start: int) -> bool:
        """Reports whether a sink has got as far as a window. The timestamp of a result is the middle of its window."""
        messages = self.messages[sink.name]
        return bool(messages) and messages[-1].timestamp()[1] >= start * 1000

    def read_to_end(self) -> None:
        """Reads all that was committed. A transaction that a worker has left open hides the rest, so the workers must have stopped."""
        answers = ADMIN.list_offsets({TopicPartition(sink.name, 0): OffsetSpec.latest() for sink in self.sinks})
        ends = {partition.topic: answer.result().offset for partition, answer in answers.items()}

        def is_read() -> bool:
            self.read(0.5)
            return all(self.read_to.get(sink, 0) >= end for sink, end in ends.items())

        harness.until("the ends of the sinks", is_read, every=0)
        self.consumer.close()


def close_windows(night: Night, reader: Reader) -> None:
    """Sends records of the next hour until the last window before that hour is in each sink."""
    last_windows = [(sink, night.due(sink)[-1]) for sink in reader.sinks]
    second = night.jump
    while waiting := [sink for sink, start in last_windows if not reader.has_reached(sink, start)]:
        expect(second < night.jump + PATIENCE, f"waited {PATIENCE} s for the last windows of {len(waiting)} sinks, such as {waiting[0].name}")
        night.send_second(second, {sink.source: CLOSING_RATE for sink in waiting})
        reader.read(1)
        second += 1


def judge_sinks(night: Night, reader: Reader) -> None:
    referee = judge.Judge(OPTIONS.seed)
    found = []
    for sink in reader.sinks:
        due = night.due(sink)
        results = map(judge.decode, reader.messages[sink.name])
        found += [f"{sink.name}: {fault}" for fault in referee.faults(sink, results, night.windows(sink), due, referee.sample(due))]
    expect(not found, f"{len(found)} faults around the hour {night.hour}:\n" + "\n".join(found[:30]))
    ok(f"{referee.tally['results']} results in {len(reader.sinks)} sinks were written once, with all their fields and no warning")
    ok(f"{referee.tally['values']} values in {referee.tally['sampled']} results, from every sink, equal Python's")

    mixed = next(sink for sink in reader.sinks if len({field.is_array for field in sink.numeric_fields()}) == 2)
    result = judge.decode(reader.messages[mixed.name][0])
    ok(f"the judge finds {judge.check_itself(mixed, result, night.windows(mixed)[int(result.start())])} kinds of damage")


def describe(topics: list[Topic]) -> str:
    fields = [field for topic in topics for field in topic.fields if field.type != "string"]
    arrays = [field for field in fields if field.is_array]
    plain = [field for field in fields if not field.is_array]
    expect({field.name for field in arrays} & {field.name for field in plain}, "no name is an array in one topic and a number in another")
    return f"{len(topics)} topics with {len(plain)} plain numbers and booleans, and {sum(field.length for field in arrays)} in {len(arrays)} arrays"


def main() -> None:
    chosen = shapes.load(Path(OPTIONS.shapes)) if OPTIONS.shapes else shapes.generate(OPTIONS.topics, OPTIONS.seed)
    topics = [Topic(PREFIX, shape, OPTIONS.seed) for shape in chosen]
    sinks = [sink for topic in topics for sink in sinks_of(topic)]
    spec = write_spec()
    with harness.cleaning_up(NAME):
        night = Night(topics)
        for elapsed in range(-HISTORY, 0):
            night.send_usual(elapsed)
        plan(spec)
        ok(f"plan --strict passes for {describe(topics)}")

        fleet = Fleet(spec)
        with fleet:
            harness.until("the workers to share the topics", fleet.are_sharing, every=0.5)
            night.play(fleet)
            records = sum(len(readings) for seconds in night.sent.values() for readings in seconds.values())
            ok(f"{records} records were sent, and workers were killed {OPTIONS.kills} times")

            listed = ADMIN.list_topics(timeout=PATIENCE).topics
            wrong = [sink.name for sink in sinks if sink.name not in listed or len(listed[sink.name].partitions) != 1]
            expect(not wrong, f"{len(wrong)} sinks are missing or have several partitions, such as {wrong[:3]}")
            reader = Reader(sinks)
            close_windows(night, reader)
            troubles = fleet.troubles()
            plan(spec)
            ok("the last windows are written, and plan --strict still passes")
            fleet.stop()
        print(f"    The largest of {len(fleet.peaks)} worker processes had {max(fleet.peaks) / 1e6:.0f} MB, and together they used {fleet.cpu:.1f} s of CPU time.")

        reader.read_to_end()
        judge_sinks(night, reader)
        expect(not troubles, f"the workers report {len(troubles)} troubles:\n" + "\n".join(troubles[:10]))
        ok("the status is calm, and the logs have no warning apart from those of the kills")


if __name__ == "__main__":
    main()
