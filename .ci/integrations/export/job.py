"""One pipeline with an export, together with its topics, its database and its workers."""

import json
import os
import re
import time
import urllib.request
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

import harness
import processes
import servers
import table
import workers
from confluent_kafka import OFFSET_BEGINNING, ConsumerGroupTopicPartitions, KafkaError, Message, TopicPartition
from harness import ADMIN, AGGRUN, PATIENCE, WORK, Object, expect
from postgres import PASSWORD, Database, Server

PRODUCER = harness.producer()
ZONES = ["America/St_Johns", "Asia/Kathmandu", "Pacific/Chatham"]
UPDATES = {"every": "1s", "revise": "9000d"}  # The clock decides what can be revised, and the events have fixed dates.
FIRST_DAY = 1759276800  # This is 1 October 2025, in seconds since the epoch.


def day(n: int) -> int:
    return FIRST_DAY + n * table.DAY


def produce(topic: str, value: bytes, at: float, partition: int = 0) -> None:
    while True:
        try:
            return PRODUCER.produce(topic, value, timestamp=int(at * 1000), partition=partition)
        except BufferError:
            PRODUCER.poll(0.1)


def remaining(topic: str) -> list[Message]:
    """Returns the committed records of a topic. Unlike harness.messages, it copes with a log whose start was deleted."""
    reader = harness.consumer({"enable.partition.eof": True, "fetch.wait.max.ms": 10})
    unfinished = set(workers.partitions(topic))
    reader.assign([TopicPartition(topic, p, OFFSET_BEGINNING) for p in unfinished])
    found = []
    while unfinished:
        message = reader.poll(PATIENCE)
        assert message is not None, f"waited {PATIENCE} s for the end of {topic}"
        if error := message.error():
            expect(error.code() == KafkaError._PARTITION_EOF, f"{topic}: {error}")
            unfinished.discard(message.partition() or 0)
        else:
            found.append(message)
    reader.close()
    return found


class Worker:
    def __init__(self, job: Job, instance: str, program: str = AGGRUN) -> None:
        self.log = WORK / f"{job.label}-{instance}.log"
        self.url = f"http://127.0.0.1:{servers.free_port()}"
        flags = ["--instance", instance, "--session-timeout", "6s", "--listen", self.url.removeprefix("http://"), *job.worker_flags]
        self.process = processes.Process(job.command("run", *flags, program=program), self.log, env=job.environment(instance))

    def get(self, path: str, accept: str = "*/*") -> str:
        """Returns a page of the worker, or "" if the worker does not answer."""
        try:
            with servers.direct().open(urllib.request.Request(self.url + path, headers={"Accept": accept}), timeout=10) as answer:
                return answer.read().decode()
        except OSError:
            return ""

    def problems(self) -> list[Object] | None:
        """Returns the active problems, or None if the worker does not answer."""
        text = self.get("/status.json")
        if not text:
            return None
        return [problem for pipeline in json.loads(text)["pipelines"] or [] for problem in pipeline.get("problems") or []]


def said(problem: Object) -> str:
    """Returns all that a problem tells its reader about the present case."""
    return "\n".join(example.get(part) or "" for example in problem["examples"] for part in ("subject", "message", "action", "command"))


def command_of(problem: Object) -> str:
    """Returns the command that a problem offers as its repair."""
    command = problem["examples"][0].get("command")
    expect(command, f"{problem['code']} has no command: {said(problem)}")
    return command


class Job:
    """By default, the pipeline adds up the field v for each customer and day, and exports to the table usage."""

    def __init__(self, name: str, database: Database) -> None:
        self.name = name
        self.label = name  # The names of the spec and the logs begin with it.
        self.database = database
        self.url = database.url()
        self.sink = f"{name}-1d"
        self.workers: dict[str, Worker] = {}
        self.worker_flags: list[str] = []
        self.source: Object = {"topics": [name], "format": "json", "time": {"field": "at", "unit": "s"}}
        self.pipeline: Object = {
            "source": self.source,
            "group_by": "customer",
            "window": "1d",
            "idle": "off",
            "aggregates": {"total": "sum(v)"},
            "sink": {"topic": name + "-{size}", "config": harness.FOR_EVER},
            "export": "usage",
        }
        self.create_source()

    def create_source(self) -> None:
        harness.create_topics([self.name], 1, harness.FOR_EVER)

    def send(self, events: Iterable[Object], topic: str = "") -> None:
        for event in events:
            produce(topic or self.name, json.dumps(event).encode(), event["at"])
        PRODUCER.flush()

    def spec(self) -> Path:
        path = WORK / f"{self.label}.json"
        pipeline = harness.short_wait(self.pipeline)  # The cases close a day with a record of the next minute.
        text = json.dumps({"databases": {"billing": {"postgres": {"env": "DATABASE_URL"}}}, "pipelines": {self.name: pipeline}})
        if not path.exists() or path.read_text() != text:  # A worker that is starting must not find an empty file.
            path.write_text(text)
        return path

    def environment(self, instance: str = "worker0") -> dict[str, str]:
        """PGHOST and PGPORT make sure that even a malformed connection string leads to the check's own server."""
        return os.environ | harness.SERVER_VARIABLES | {
            "DATABASE_URL": self.url,
            "PGHOST": "127.0.0.1",
            "PGPORT": str(self.database.server.port),
            "PGAPPNAME": instance,
            "TZ": ZONES[int(instance[-1]) % len(ZONES)],
        }

    def command(self, verb: str, *flags: str, program: str = AGGRUN) -> list[str]:
        return [program, *verb.split(), "-f", str(self.spec()), *flags]

    def attempt(self, command: list[str], code: int | None = None) -> processes.Ran:
        """Runs a command of aggrun, which must neither panic nor print the password. By default, it may fail."""
        ran = processes.run(command, code, WORK / f"{self.label}-commands.log", timeout=2 * PATIENCE, env=self.environment())
        expect_harmless(" ".join(command), ran.output)
        return ran

    def call(self, verb: str, *flags: str, program: str = AGGRUN) -> str:
        return self.attempt(self.command(verb, *flags, program=program), code=0).output

    def run(self, *flags: str, program: str = AGGRUN) -> str:
        return self.call("run", "--until-end", "--instance", "worker0", *flags, program=program)

    def backfill(self, *flags: str) -> str:
        return self.call("backfill", "--from", "earliest", "--to", "latest", "--overwrite", *flags)

    def start(self, instance: str = "worker0", program: str = AGGRUN) -> Worker:
        self.workers[instance] = Worker(self, instance, program)
        return self.workers[instance]

    def kill(self, instance: str = "worker0") -> None:
        worker = self.workers.pop(instance)
        worker.process.kill()
        expect_harmless(str(worker.log), worker.log.read_text())

    def stop(self, instance: str = "worker0") -> None:
        self.workers[instance].process.stop(timeout=PATIENCE)
        self.kill(instance)

    def until(self, what: str, done: Callable[[], object], explain: Callable[[], str] = str) -> None:
        """Waits for something while all workers keep running."""
        deadline = time.monotonic() + PATIENCE
        pause = 0.2
        while not done():
            for worker in self.workers.values():
                worker.process.expect_running()
            if time.monotonic() > deadline:
                problems = [f"{p['code']}: {said(p)[:600]}" for p in self.problems()]
                expect(False, f"waited {PATIENCE} s for {what}: {explain()}\n    problems: {problems}")
            time.sleep(pause)
            pause = min(pause * 1.2, 1)

    def throughout(self, seconds: float, check: Callable[[], object]) -> None:
        """Repeats a check for some time, to show that something does not happen."""
        end = time.monotonic() + seconds

        def is_over() -> bool:
            check()
            return time.monotonic() > end

        self.until(f"{seconds} s to pass", is_over)

    def problems(self) -> list[Object]:
        return [problem for worker in self.workers.values() for problem in worker.problems() or []]

    def has_problem(self, code: str) -> bool:
        return any(p["code"] == code for p in self.problems())

    def await_rows(self, want: list[Object], got: Callable[[], list[Object]] | None = None) -> None:
        read = got or (lambda: self.database.rows("usage"))
        self.until("the right rows", lambda: not table.differences(read(), want), lambda: table.summary(table.differences(read(), want)))

    def expect_rows(self, want: list[Object], name: str = "usage") -> None:
        table.expect_equal(f"the table {name}", self.database.rows(name), want)

    def await_problem(self, code: str, *words: str) -> Object:
        """Waits until a worker reports a problem that mentions all the words."""
        found: list[Object] = []

        def reported() -> bool:
            found.extend(p for p in self.problems() if p["code"] == code and all(word in said(p) for word in words))
            return bool(found)

        self.until(f"the problem {code} with the words {words}", reported)
        with (WORK / "messages.log").open("a") as log:
            log.write(f"{self.name}: {code}\n{said(found[0])}\n\n")
        return found[0]

    def await_cleared(self, code: str) -> None:
        def cleared() -> bool:
            answers = [worker.problems() for worker in self.workers.values()]
            return all(problems is not None and all(p["code"] != code for p in problems) for problems in answers)

        self.until(f"{code} to clear", cleared)

    def expect_no_lag(self, topic: str) -> None:
        """Checks that the export's consumer group has committed an offset beyond every result of a topic."""
        [answer] = ADMIN.list_consumer_group_offsets([ConsumerGroupTopicPartitions(f"aggrun.{self.name}.export")]).values()
        committed = {p.partition: p.offset for p in answer.result().topic_partitions if p.topic == topic}
        last = {m.partition() or 0: m.offset() or 0 for m in remaining(topic)}
        behind = [partition for partition, offset in last.items() if committed.get(partition, -1) <= offset]
        expect(not behind, f"the export's group has committed {committed} in {topic}, whose last results are at {last}")


def expect_harmless(where: str, output: str) -> None:
    for part in PASSWORD.split("-"):
        leak = re.search(rf".{{0,200}}{part}.{{0,100}}", output) if part in output else None
        expect(not leak, f"{where} shows a part of the password: {leak and leak[0]}")
    expect("panic:" not in output, f"{where}: {output[-3000:]}")


@contextmanager
def new_job(server: Server, title: str, history: bool = True) -> Iterator[Job]:
    name = harness.unique(f"export-{title}")
    with harness.cleaning_up(name):
        job = Job(name, Database(server, name, history))
        try:
            yield job
            for instance in list(job.workers):
                job.kill(instance)
        finally:
            for worker in job.workers.values():
                worker.process.kill()
