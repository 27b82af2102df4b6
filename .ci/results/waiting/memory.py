"""Measures the observatory's seven statistics under a memory limit, since exact quartiles keep every value of a waiting window.

Each case first runs with --until-end on a backlog. Then a live worker reads the same backlog, and continues with live records
for long enough to hold all waiting windows again. Meanwhile, a producer that shares its partition pauses for almost two minutes.
"""

import os
import time
from contextlib import ExitStack
from pathlib import Path
from typing import NamedTuple

import harness
from harness import AGGRUN, REGISTRY_FLAGS, WORK, expect
from night import Night, Pause, Worker, problems
from processes import TIMEOUT, Process
from shapes import Shape

BACKLOG_SECONDS = 300
LIVE_SECONDS = 200
PAUSE = Pause("nothing", 115)
SHORTENED = "wait-shortened"
MIB = 1 << 20


class Case(NamedTuple):
    window: str
    mebibytes: int
    waits_less: bool
    is_old: bool = False

    def __str__(self) -> str:
        return f"{'0.9.0 with ' if self.is_old else ''}windows of {self.window} under {self.mebibytes} MiB"

    def program(self) -> str:
        return os.environ["OLD"] if self.is_old else AGGRUN

    def flags(self) -> list[str]:
        return ["--memory-limit", f"{self.mebibytes}MiB"]

    def spec(self, night: Night, mode: str) -> Path:
        return night.spec(f"{mode}{CASES.index(self)}", window=self.window)

    def judge(self, mode: str, peak: int, log: Path) -> None:
        is_shortened = SHORTENED in problems(log.read_text())
        expect(is_shortened == self.waits_less, f"{self}, {mode}: {log} {'has' if is_shortened else 'lacks'} the problem {SHORTENED}")
        expect(0 < peak < self.mebibytes * MIB, f"{self}, {mode}: the peak is {peak // MIB} MiB")
        print(f"ok  {self}, {mode}: the peak is {peak // MIB} MiB{', and the worker says that it waits less' if is_shortened else ''}", flush=True)


CASES = [
    Case("10s", 1024, waits_less=False),
    Case("1m", 1024, waits_less=False),
    Case("10s", 400, waits_less=True),
    Case("10s", 400, waits_less=False, is_old=True),
]


def run_to_end(night: Night, case: Case) -> None:
    spec = case.spec(night, "batch")
    command = harness.command("run", spec, *REGISTRY_FLAGS, "--until-end", *case.flags(), program=case.program())
    peak = 0
    deadline = time.monotonic() + TIMEOUT
    with Process(command, WORK / f"{spec.stem}.log") as process:
        while process.poll() is None:
            expect(time.monotonic() < deadline, f"waited {TIMEOUT} s for {process.log}")
            peak = max(peak, harness.peak_bytes(process.pid))
            time.sleep(0.05)
    expect(process.returncode == 0, f"{case}: the run ends with {process.returncode}\n{process.log.read_text()[-3000:]}")
    case.judge("with --until-end", peak, process.log)


def await_read(night: Night, worker: Worker) -> None:
    """Waits until a worker has committed all records. That may take any time, as long as it makes progress."""

    def unread() -> float:
        return night.produced.total() - worker.metric("aggrun_records_total")

    while (before := unread()) > 0:
        harness.until(f"{worker.log} to read any of {before} records", lambda: unread() < before, every=2)


def run_live(night: Night) -> None:
    with ExitStack() as stack:
        running = {case: stack.enter_context(Worker(case.spec(night, "live"), *case.flags(), program=case.program())) for case in CASES}
        for worker in running.values():
            harness.until(f"the start in {worker.log}", worker.has_partitions, every=0.5)
        for case, worker in running.items():
            await_read(night, worker)
            case.judge("catching up", worker.peak_bytes(), worker.log)

        now = int(time.time())
        for second in range(now, now + LIVE_SECONDS):
            night.send_live(second, pauses_begin=now + 10)
        night.producer.flush()
        for case, worker in running.items():
            await_read(night, worker)
            case.judge("live", worker.peak_bytes(), worker.log)
            late = worker.metric("aggrun_records_total", 'fate="late"')
            expect((late > 0) == (case.waits_less or case.is_old), f"{case}: a pause of {PAUSE.seconds} s has made {late:.0f} records late")
            worker.stop()


def check(name: str, chosen: list[Shape], seed: int) -> None:
    night = Night(name, chosen, seed, [PAUSE])
    now = int(time.time())
    for second in range(now - BACKLOG_SECONDS, now):
        night.send_second(second, pauses_begin=0)
    night.producer.flush()
    for case in CASES:
        run_to_end(night, case)
    run_live(night)
