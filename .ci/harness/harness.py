"""What the Python checks on a real Kafka share. They use Confluent's client, so nothing of aggrun checks itself.

`make check` provides a Kafka, the program and an empty folder, and names them in the environment.
"""

import argparse
import json
import math
import os
import re
import statistics
import sys
import time
import uuid
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

import processes
from confluent_kafka import Consumer, KafkaError, Message, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, AlterConfigOpType, ConfigEntry, ConfigResource, NewTopic, ResourceType

Object = dict[str, Any]

BROKERS = os.environ["AGGRUN_TEST_BROKERS"]
SOURCE_REGISTRY = os.environ["AGGRUN_TEST_SOURCE_REGISTRY"]
SINK_REGISTRY = os.environ["AGGRUN_TEST_SINK_REGISTRY"]
AGGRUN = os.environ["AGGRUN"]
WORK = Path(os.environ["WORK"])
ROOT = Path(__file__).resolve().parents[2]

# A check can tell aggrun where the servers are with flags, or in its environment.
REGISTRY_FLAGS = ["--source-registry", SOURCE_REGISTRY, "--sink-registry", SINK_REGISTRY]
SERVER_VARIABLES = {"AGGRUN_BROKERS": BROKERS, "AGGRUN_SOURCE_REGISTRY": SOURCE_REGISTRY, "AGGRUN_SINK_REGISTRY": SINK_REGISTRY}

CLIENT: Object = {"bootstrap.servers": BROKERS, "log_level": 3}  # errors only
ADMIN = AdminClient(CLIENT)
PATIENCE = 120  # seconds
FOR_EVER = {"retention.ms": "-1"}  # for topics whose records have old timestamps
OPERATIONS: dict[str, Callable[[list[float]], float]] = {"min": min, "max": max, "mean": statistics.fmean, "count": len}


def options(parts: Iterable[str] = (), **sizes: int | str) -> argparse.Namespace:
    """Reads the command line: a flag for each size or other setting, and the names of parts. The defaults are the full size."""
    parser = argparse.ArgumentParser(description=sys.modules["__main__"].__doc__, formatter_class=argparse.RawTextHelpFormatter)
    for name, default in sizes.items():
        parser.add_argument(f"--{name}", type=type(default), default=default)
    if parts:
        parser.add_argument("parts", nargs="*", default=list(parts))
    return parser.parse_args()


def unique(name: str) -> str:
    """Returns a name that no other check on the same Kafka has."""
    return f"{name}-{uuid.uuid4().hex[:8]}"


def expect(holds: object, what: object) -> None:
    if not holds:
        sys.exit(f"FAIL {what}")


def until(what: str, done: Callable[[], object], every: float = 0.1) -> None:
    deadline = time.monotonic() + PATIENCE
    while not done():
        expect(time.monotonic() < deadline, f"waited {PATIENCE} s for {what}")
        time.sleep(every)


def topics() -> set[str]:
    return set(ADMIN.list_topics(timeout=PATIENCE).topics)


def create_topics(names: Iterable[str], partitions: int, config: dict[str, str] | None = None) -> None:
    new = [NewTopic(name, partitions, config=config or {}) for name in names]
    for created in ADMIN.create_topics(new).values():
        created.result()
    until("new topics to be listed", lambda: topics() >= {t.topic for t in new})


def configure_topic(topic: str, settings: dict[str, str]) -> None:
    changes = [ConfigEntry(name, value, incremental_operation=AlterConfigOpType.SET) for name, value in settings.items()]
    for changed in ADMIN.incremental_alter_configs([ConfigResource(ResourceType.TOPIC, topic, incremental_configs=changes)]).values():
        changed.result()

    def applied() -> bool:
        (described,) = ADMIN.describe_configs([ConfigResource(ResourceType.TOPIC, topic)]).values()
        return all(described.result()[name].value == value for name, value in settings.items())

    until(f"the settings of {topic}", applied)


def delete_topics(names: set[str]) -> None:
    if names:
        for deleted in ADMIN.delete_topics(list(names)).values():
            deleted.result()
        until("deleted topics to be gone", lambda: not topics() & names)


@contextmanager
def cleaning_up(name: str) -> Iterator[None]:
    """Deletes all topics at its end that have a name in theirs: sources, sinks and state topics."""
    try:
        yield
    finally:
        delete_topics({topic for topic in topics() if name in topic})


def producer(settings: Object | None = None) -> Producer:
    return Producer(CLIENT | {"enable.idempotence": True} | (settings or {}))


def consumer(settings: Object | None = None) -> Consumer:
    """Returns a consumer that is assigned its partitions, and commits nothing."""
    return Consumer(CLIENT | {"group.id": unique("check"), "enable.auto.commit": False, "isolation.level": "read_committed"} | (settings or {}))


def messages(topic: str, isolation: str = "read_committed") -> list[Message]:
    """Returns the records of all partitions of a topic, by default only the committed ones."""
    reader, found = consumer({"enable.partition.eof": True, "isolation.level": isolation}), []
    ended: set[int | None] = set()
    partitions = ADMIN.list_topics(topic, timeout=PATIENCE).topics[topic].partitions
    expect(partitions, f"there is no topic {topic}")
    reader.assign([TopicPartition(topic, p, 0) for p in partitions])
    while len(ended) < len(partitions):
        if (m := reader.poll(PATIENCE)) is None:
            sys.exit(f"FAIL waited {PATIENCE} s for the end of {topic}")
        if (error := m.error()) is None:
            found.append(m)
        else:
            expect(error.code() == KafkaError._PARTITION_EOF, f"{topic}: {error}")
            ended.add(m.partition())
    reader.close()
    return found


def results(topic: str) -> list[Object]:
    """Returns the results in a sink of JSON."""
    return [json.loads(m.value() or b"") for m in messages(topic)]


def short_wait(pipeline: Object) -> Object:
    """Returns a pipeline with `grace: 1s` and `idle: 10s`, unless it sets them.

    The defaults wait for up to two minutes, and make a run with --until-end fail if a record is late. So this is for a
    check that waits for live results, closes a window with a record just after its end, or sends late records on purpose.
    """
    window = pipeline["window"]
    settings = {"size": window} if isinstance(window, str) else window
    return {"idle": "10s"} | pipeline | {"window": {"grace": "1s"} | settings}


def write_spec(name: str, pipelines: Object) -> Path:
    spec = WORK / f"{name}.json"
    spec.write_text(json.dumps({"pipelines": pipelines}))
    return spec


def command(verb: str, spec: Path, *flags: str, program: str = AGGRUN) -> list[str]:
    return [program, verb, "-f", str(spec), "--brokers", BROKERS, *flags]


def start(spec: Path, log: Path, *flags: str, env: dict[str, str] | None = None) -> processes.Process:
    """Starts a worker, whose output is appended to a log."""
    return processes.Process(command("run", spec, *flags), log, env=env)


def peak_bytes(pid: int) -> int:
    """Returns the peak resident memory of a child, or 0 once it has ended. Its rusage would include the peak of this process."""
    found = re.search(r"VmHWM:\s*(\d+)", Path(f"/proc/{pid}/status").read_text())
    return int(found[1]) * 1024 if found else 0


def aggrun(verb: str, spec: Path, *flags: str, program: str = AGGRUN, code: int | None = 0, log: Path | None = None) -> processes.Ran:
    """Runs a command on a spec and the check's Kafka. Other command lines go to processes.run, which explains `code` and `log`."""
    return processes.run(command(verb, spec, *flags, program=program), code, log)


def run_to_end(spec: Path, *flags: str, close_open: bool = True) -> str:
    """Has a worker read all that there is, and returns what it prints."""
    flags += ("--close-open",) if close_open else ()
    return aggrun("run", spec, "--until-end", *flags).output


def compare(what: str, got: dict[str, Object], want: dict[str, Object], tolerance: float = 1e-12) -> None:
    """Compares results by their keys. Only a mean may differ, by the order in which it is added up."""
    expect(want and got.keys() == want.keys(), f"{what}: {sorted(got.keys() ^ want.keys())[:5]}")
    for key, values in want.items():
        expect(got[key].keys() == values.keys(), f"{what}: {key}: {got[key].keys() ^ values.keys()}")
        for name, v in values.items():
            near = name.startswith("mean_") and math.isclose(got[key][name], v, rel_tol=tolerance, abs_tol=tolerance)
            expect(got[key][name] == v or near, f"{what}: {key}: {name} is {got[key][name]!r}, want {v!r}")
    print(f"ok  {what}: {len(want)} results, {sum(map(len, want.values()))} values")


def with_values(result: Object) -> Object:
    """Returns a result without the fields that had no values."""
    return {name: v for name, v in result.items() if v is not None and not (name.startswith("count_") and v == 0)}
