"""Runs aggrun and other programs. This module needs no Kafka, so checks that bring their own can use it too."""

import atexit
import faulthandler
import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from pathlib import Path
from typing import Any, NamedTuple

TIMEOUT = 600  # These seconds only have to end a hang, so they leave room for a full size on a busy machine.

# A check that runs out of time gets SIGTERM. A script that imports this module then prints its stacks, which show where it hung.
faulthandler.register(signal.SIGTERM, chain=True)


class Ran(NamedTuple):
    returncode: int
    stdout: str
    stderr: str

    @property
    def output(self) -> str:
        return self.stdout + self.stderr


def run(command: Sequence[str | Path], code: int | None = 0, log: Path | None = None, timeout: float = TIMEOUT, **how: Any) -> Ran:
    """Runs a command to its end, and fails the check unless it exits with `code`. With None, the caller judges the exit code.

    The command and its output are appended to the log, if there is one. `how` has settings of Popen, such as env and cwd.
    """
    typed = shlex.join(map(str, command))
    began = time.monotonic()
    try:
        ended = subprocess.run(command, capture_output=True, timeout=timeout, **how)
    except subprocess.TimeoutExpired as hung:
        sys.exit(f"FAIL waited {timeout} s for {typed}\n{(hung.stderr or b'')[-3000:].decode(errors='replace')}")
    ran = Ran(ended.returncode, ended.stdout.decode(), ended.stderr.decode())  # Text mode would alter the line breaks in a CSV.
    if log:
        with log.open("a") as to:
            to.write(f"$ {typed}\n{ran.output}exit {ran.returncode} after {time.monotonic() - began:.1f} s\n")
    if code is not None and ran.returncode != code:
        sys.exit(f"FAIL {typed} exits with {ran.returncode}, want {code}\n{ran.stdout[-3000:]}{ran.stderr[-3000:]}")
    return ran


class Process(subprocess.Popen[Any]):
    """A worker or a server, whose output is appended to a log. It is killed at the end of a `with` block, or else of the script."""

    def __init__(self, command: Sequence[str | Path], log: Path, **how: Any) -> None:
        self.log = log
        with log.open("a") as to:
            super().__init__(command, stdout=to, stderr=to, **how)
        atexit.register(self.kill)

    def __exit__(self, *_: object) -> None:
        self.kill()

    def kill(self) -> None:
        """Sends SIGKILL unless the process has ended, and waits until it is gone."""
        super().kill()
        self.wait()

    def stop(self, number: int = signal.SIGTERM, timeout: float = TIMEOUT) -> int:
        """Asks the process to end, and returns its exit code. If it takes too long, it is killed and the check fails."""
        with self:
            self.send_signal(number)
            return self.wait(timeout)

    def cpu_seconds(self) -> float:
        """Returns the user and system time that the process has used so far. It needs Linux."""
        stat = Path(f"/proc/{self.pid}/stat").read_text().rpartition(")")[2].split()
        return (int(stat[11]) + int(stat[12])) / os.sysconf("SC_CLK_TCK")

    def expect_running(self) -> None:
        if self.poll() is not None:
            sys.exit(f"FAIL the process of {self.log} has ended with {self.returncode}\n{self.log.read_text()[-3000:]}")
