"""Workers that are killed in the middle of their commits, and restarted. They need the build with failpoints."""

import collections
import itertools
import os
import random
import signal
from pathlib import Path

import harness
from harness import WORK, expect
from processes import Process

# cmd/aggrun/failpoints.go explains these points. A worker passes them only while it has work to commit.
POINTS = ("offsets", "produced", "end-sent", "begin", "committed")


class Workers:
    def __init__(self, spec: Path, count: int, lifetime: int, seed: int) -> None:
        """Starts workers, each of which passes its point between lifetime / 2 and lifetime times before it is killed."""
        self.spec = spec
        self.lifetime = lifetime
        self.dice = random.Random(seed)
        self.points = itertools.cycle(POINTS)
        self.kills: collections.Counter[str] = collections.Counter()
        self.running = {f"worker-{n}": self.start(f"worker-{n}") for n in range(count)}

    def start(self, instance: str) -> tuple[Process, str]:
        point = next(self.points)
        passes = self.dice.randint(self.lifetime // 2, self.lifetime)
        environment = os.environ | {"AGGRUN_FAIL": f"{point}:{passes}"}
        flags = ["--instance", instance, "--session-timeout", "6s", "--on-stop", "exit"]
        return harness.start(self.spec, WORK / f"{instance}.log", *flags, env=environment), point

    def restart_killed(self) -> None:
        for instance, (process, point) in self.running.items():
            if process.poll() is None:
                continue
            log = process.log.read_text()
            expect(process.returncode == -signal.SIGKILL, f"{instance} ended with status {process.returncode}: {log[-3000:]}")
            self.kills[point] += 1
            self.running[instance] = self.start(instance)

    def close(self) -> None:
        for process, _ in self.running.values():
            process.kill()
