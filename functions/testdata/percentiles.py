"""Writes percentiles.json.gz: three series of 300 values, and what numpy.percentile says about their first 1 to 300 values.

    python3 percentiles.py         (needs numpy; the output is reproducible)

The test that reads it runs whole pipelines, and is in pipeline/internal/command/eval.
"""

import gzip
import json
import random
from pathlib import Path

import numpy

PERCENTS = {"p1": 1, "p7": 7, "p25": 25, "p50": 50, "p95": 95, "p99": 99, "p999": 99.9}
LONGEST = 300


def main() -> None:
    dice = random.Random(58)
    series = [
        [round(dice.gauss(0, 1), 4) for _ in range(LONGEST)],
        [round(dice.lognormvariate(4, 2), 1) for _ in range(LONGEST)],
        [dice.randrange(-2, 3) for _ in range(LONGEST)],
    ]
    table = numpy.array(series)
    # says[name][n - 1] has the percentile of the first n values of each series.
    says = {name: [numpy.percentile(table[:, :n], percent, axis=1).tolist() for n in range(1, LONGEST + 1)] for name, percent in PERCENTS.items()}
    text = json.dumps({"series": series, "says": says}, sort_keys=True)
    Path(__file__).with_suffix(".json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


if __name__ == "__main__":
    main()
