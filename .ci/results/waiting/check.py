"""With a spec that sets neither grace nor idle, delayed records are counted, and the wait stops nothing. It needs Linux.

pauses   an observatory runs live in windows of a second and a minute, while producers pause and a worker is killed
memory   its windows of 10 s and of a minute get their whole wait within 1 GiB, and wait less under a small limit
history  a run with --until-end counts unsorted records as a backfill does, for at most twice the CPU time of `grace: 1s`
upgrade  an open month, open sessions and open spans go back and forth between the two programs

The program in $OLD is release 0.9.0, the last whose defaults were `grace: 1s` and `idle: 10s`. The shapes of --topics topics
are generated, unless --shapes names a file of them (see harness/shapes.py).
"""

from collections.abc import Callable
from pathlib import Path

import harness
import history
import memory
import pauses
import shapes
import upgrade

OPTIONS = harness.options(["upgrade", "memory", "pauses", "history"], topics=395, seed=1, shapes="")
SHAPES = shapes.load(Path(OPTIONS.shapes)) if OPTIONS.shapes else shapes.generate(OPTIONS.topics, OPTIONS.seed)

# Each part gets the name that its topics and pipelines begin with.
PARTS: dict[str, Callable[[str], None]] = {
    "pauses": lambda name: pauses.check(name, SHAPES, OPTIONS.seed),
    "memory": lambda name: memory.check(name, SHAPES, OPTIONS.seed),
    "history": lambda name: history.check(name, OPTIONS.seed),
    "upgrade": upgrade.check,
}

for part in OPTIONS.parts:
    with harness.cleaning_up(name := harness.unique(part)):
        PARTS[part](name)
