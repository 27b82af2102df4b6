"""An everyday problem is told once, in few words, and with a first step.

Each case below has a worker of its own, because a progress line names only the worst problem of its worker. Once a problem
shows, no view of aggrun status may have a sentence twice, and it has to point to aggrun help. The outputs are kept as
status-*.txt, so that a reader can judge whether the first step leads to the cause.
"""

import json
import random
import re
import signal
import socket
import threading
import time
from collections import Counter
from collections.abc import Callable
from contextlib import ExitStack
from dataclasses import dataclass, field

import fleet
import harness
from fleet import KEPT, Worker
from harness import Object
from verdicts import FAILURES, check, within

PREFIX = harness.unique("shop")
LONGEST_PROGRESS_LINE = 300
HEALTHY_FOR = 15  # seconds before the faults begin
SHOWS_WITHIN = 150
DICE = random.Random(1)

# A fault changes the usual record. It also gets the number of records since the faults began, and returns None for no record.
Fault = Callable[[Object, int], Object | bytes | None]


def shifted(seconds: float, every: int) -> Fault:
    return lambda record, n: record | {"at": record["at"] + int(seconds * 1000)} if n % every == 0 else record


def renamed(record: Object, _: int) -> Object:
    return {"total_amount" if name == "amount" else name: value for name, value in record.items()}


@dataclass
class Case:
    code: str
    step: str  # what its message has to say
    fault: Fault = lambda record, _: record
    source: Object = field(default_factory=dict)
    rest: Object = field(default_factory=dict)  # further settings of the pipeline
    flags: list[str] = field(default_factory=list)


def lookup(table: str) -> Object:
    return {"lookup": {"price": {"file": f"{table}.csv", "key": {"item": "item"}}}}


def closed_port() -> int:
    with socket.create_server(("127.0.0.1", 0)) as free:
        return int(free.getsockname()[1])


ABSENT_REGISTRY = f"http://127.0.0.1:{closed_port()}"
COST = {"aggregates": {"cost": "sum(amount * price.unit)"}}
METERS = [0, 45_210, 22_480]
ENERGY = {"aggregates": {"used": "increase(kwh)"}}

# The names say nothing about the causes, since they appear in the messages.
CASES = {
    "alder": Case("late-records", "aggrun audit", shifted(-3 * 3600, every=10**9)),
    "beech": Case("late-records", "grace", shifted(-30, every=5)),
    "birch": Case("late-records", "time zone", shifted(-2 * 3600, every=3)),
    "cedar": Case("bad-records", "producer", lambda r, n: json.dumps(r).encode()[:40] if n % 50 == 0 else r),
    "elder": Case("future-records", "clock", shifted(3600, every=3)),
    "hazel": Case("too-many-groups", "group_by", lambda r, n: r | {"request": f"r{n}"}, rest={"group_by": ["item", "request"], "max_groups": 10}),
    "holly": Case("counter-drops", "series", lambda r, n: r | {"meter": n % 3, "kwh": r["kwh"] + METERS[n % 3]}, rest=ENERGY),
    "larch": Case("no-topic", "spelling", source={"topics": f"{PREFIX}-lrach*"}),
    "maple": Case("field-vanished", "total_amount", renamed),
    "olive": Case("field-type-changed", "producer", lambda r, _: r | {"amount": str(r["amount"])}, rest={"aggregates": None, "operations": ["mean"]}),
    "pecan": Case("lookup-misses", "row", lambda r, n: r | {"item": "cocoa"} if n % 10 == 0 else r, lookup("prices"), COST),
    "rowan": Case("topic-silent", "producers", lambda _, __: None, {"max_silence": "20s"}),
    "sumac": Case("unexpected-values", "record", lambda r, n: r | {"amount": -5} if n % 20 == 0 else r, {"expect": ["amount >= 0"]}),
    "thuja": Case("reload-rejected", "reload", source=lookup("rates"), rest=COST),
    "tulip": Case("sink-blocked", "max.message.bytes"),
    "wahoo": Case("id-reused", "producer", lambda r, _: r | {"id": 0}, {"unique": {"by": "id", "within": "10m"}}),
    "yucca": Case("pipeline-waiting", "registry", rest={"sink": {"format": "avro"}}, flags=["--sink-registry", ABSENT_REGISTRY]),
    "zelkova": Case("sink-blocked", "Create the topic"),
}


def topic_of(name: str) -> str:
    return f"{PREFIX}-{name}"


def start_worker(name: str, case: Case) -> Worker:
    source = {"topics": topic_of(name), "format": "json", "time": {"field": "at", "unit": "ms"}} | case.source
    pipeline = {"source": source, "window": "5s", "aggregates": {"revenue": "sum(amount)"}} | case.rest
    settings = {key: value for key, value in pipeline.items() if value is not None}
    return Worker(name, harness.write_spec(name, {name: harness.short_wait(settings)}), case.flags)


class Traffic(threading.Thread):
    """Sends ten records per second to each topic."""

    def __init__(self) -> None:
        super().__init__(daemon=True)
        self.faulty = False
        self.done = threading.Event()

    def run(self) -> None:
        producer = harness.producer()
        sent = since_faults = 0
        while not self.done.wait(0.1):
            sent += 1
            faulty = self.faulty
            usual = {"at": int(time.time() * 1000), "id": sent, "item": "tea", "request": "r", "amount": DICE.randint(1, 99), "kwh": 1000 + sent}
            for name, case in CASES.items():
                record = case.fault(usual, since_faults) if faulty else usual
                if record is not None:
                    producer.produce(topic_of(name), record if isinstance(record, bytes) else json.dumps(record).encode())
            since_faults += faulty
            producer.poll(0)
        producer.flush(harness.PATIENCE)


def cause_faults(traffic: Traffic, workers: dict[str, Worker]) -> None:
    traffic.faulty = True
    (harness.WORK / "rates.csv").write_text("item,unit\ntea,2,5\n")
    workers["thuja"].process.send_signal(signal.SIGHUP)
    harness.configure_topic(topic_of("tulip") + "-aggregated", {"max.message.bytes": "100"})  # This still admits transaction markers.
    harness.delete_topics({topic_of("zelkova") + "-aggregated"})


def views(name: str, worker: Worker) -> dict[str, str]:
    """Returns both forms of aggrun status. Asking the same worker twice gives the form for several workers."""
    return {
        "single": fleet.status_text(name, [worker]),
        "several": fleet.status_text(f"{name}-several", [worker, worker]),
    }


def repeated_sentences(text: str) -> list[str]:
    """Splits a text at the ends of sentences, lines, labels and table cells, and returns the pieces of five words or more that repeat."""
    pieces = (piece.strip(" .`") for piece in re.split(r"(?<=[.?]) |(?<!run): |\n|  ", text))
    return [piece for piece, times in Counter(pieces).items() if times > 1 and len(piece.split()) >= 5]


def judge(name: str, case: Case, worker: Worker) -> None:
    shown = views(name, worker)
    for view, text in shown.items():
        check(not repeated_sentences(text), f"{name}: the view {view} repeats no sentence", repeated_sentences(text))
    before, pointer, _ = shown["single"].partition(f"aggrun help {case.code}")
    check(pointer, f"{name}: the status points to the help for {case.code}", before)
    check(case.step in before, f"{name}: the message names {case.step}", before)
    long_lines = [line for line in progress_lines(worker) if len(line) > LONGEST_PROGRESS_LINE]
    check(not long_lines, f"{name}: its {len(progress_lines(worker))} progress lines are short", long_lines)


def progress_lines(worker: Worker) -> list[str]:
    return [line for line in worker.logged("INFO") if "Progress since the last report" in line]


def run(cleanup: ExitStack) -> None:
    for table in ("prices", "rates"):
        (harness.WORK / f"{table}.csv").write_text("item,unit\ntea,2\n")
    harness.create_topics(map(topic_of, CASES), 1, harness.FOR_EVER)
    traffic = Traffic()
    traffic.start()
    cleanup.callback(traffic.join)
    cleanup.callback(traffic.done.set)
    workers = {name: start_worker(name, case) for name, case in CASES.items()}
    for worker in workers.values():
        cleanup.callback(worker.process.kill)
    harness.until("the sinks", lambda: {topic_of(name) + "-aggregated" for name in ("tulip", "zelkova")} <= harness.topics())
    time.sleep(HEALTHY_FOR)

    cause_faults(traffic, workers)

    def unreported() -> list[str]:
        return [name for name, case in CASES.items() if not workers[name].logged("WARN|ERROR", case.code)]

    check(within(SHOWS_WITHIN, lambda: not unreported()), "each worker reports its problem", unreported())
    before = len(progress_lines(workers["maple"]))  # This problem is the last to appear.
    check(within(SHOWS_WITHIN, lambda: len(progress_lines(workers["maple"])) > before), "a progress line follows")
    for name, case in CASES.items():
        judge(name, case, workers[name])


def main() -> None:
    KEPT.mkdir(parents=True, exist_ok=True)
    with harness.cleaning_up(PREFIX), harness.cleaning_up(fleet.GROUP), ExitStack() as cleanup:
        run(cleanup)
    harness.expect(not FAILURES, "\nFAIL ".join(FAILURES))


if __name__ == "__main__":
    main()
