"""Waiting for problems, and recording what has held."""

import time
from collections.abc import Callable

BEGAN = time.monotonic()
LINGER = 300  # problems.Linger, in seconds
STEADY = 140  # A worker has to see a partition busy for two minutes before it reports that the partition has stopped.
FAILURES: list[str] = []


def check(holds: object, what: str, evidence: object = "") -> None:
    """Records a verdict. The check continues after a failure, because another run would take many minutes."""
    print(f"{'ok  ' if holds else 'FAIL'} {time.monotonic() - BEGAN:4.0f} s  {what}", flush=True)
    if not holds:
        print(str(evidence)[:4000], flush=True)
        FAILURES.append(what)


def within(seconds: float, done: Callable[[], object]) -> bool:
    deadline = time.monotonic() + seconds
    while not done():
        if time.monotonic() > deadline:
            return False
        time.sleep(1)
    return True


def sleep_until(moment: float) -> None:
    time.sleep(max(0, moment - time.monotonic()))
