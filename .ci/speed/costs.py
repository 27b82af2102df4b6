"""The CPU time and peak memory of a command. Measuring them needs Linux."""

import statistics
from collections.abc import Iterable
from typing import NamedTuple

import processes
import servers
from harness import PATIENCE, WORK


class Cost(NamedTuple):
    seconds: float  # This is user and system time.
    megabytes: float  # This is the peak of resident memory.

    def __str__(self) -> str:
        return f"{self.seconds:.1f} s and {self.megabytes:.0f} MB"


def median(costs: Iterable[Cost]) -> Cost:
    return Cost(*map(statistics.median, zip(*costs)))


def measure(command: list[str]) -> tuple[Cost, str]:
    """Returns the cost and the output of a command. GNU time starts it, because the peak memory of our own child would include that of Python."""
    servers.need("/usr/bin/time:time", "setpriv:util-linux")
    figures = WORK / "time"
    # A timeout kills only GNU time, so setpriv makes the command end together with its parent.
    ran = processes.run(["/usr/bin/time", "-o", figures, "-f", "%U %S %M", "setpriv", "--pdeathsig", "KILL", *command], timeout=15 * PATIENCE)
    user, system, kibibytes = map(float, figures.read_text().split())
    return Cost(user + system, kibibytes * 1024 / 1e6), ran.stdout
