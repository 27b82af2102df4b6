"""Writes percentiles.json.gz: three series of 300 values, and the percentiles and the seven statistics of their first 1 to 300
values, as NumPy computes them.

    python3 percentiles.py         (needs numpy; the output is reproducible)

The test that reads it runs whole pipelines, and is in pipeline/command/eval.
"""

import gzip
import json
import random
from collections.abc import Callable
from pathlib import Path
from typing import Any

import numpy

PERCENTS = {"p1": 1, "p7": 7, "p25": 25, "p50": 50, "p95": 95, "p99": 99, "p999": 99.9}
LONGEST = 300
SEVEN: dict[str, Callable[[Any], Any]] = {  # main adds stdev, which a single value lacks.
    "min": lambda rows: rows.min(axis=1),
    "q1": lambda rows: numpy.quantile(rows, 0.25, axis=1, method="weibull"),
    "mean": lambda rows: rows.mean(axis=1),
    "median": lambda rows: numpy.median(rows, axis=1),
    "q3": lambda rows: numpy.quantile(rows, 0.75, axis=1, method="weibull"),
    "max": lambda rows: rows.max(axis=1),
}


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
    seven = {name: [statistic(table[:, :n]).tolist() for n in range(1, LONGEST + 1)] for name, statistic in SEVEN.items()}
    seven["stdev"] = [table[:, :n].std(axis=1, ddof=1).tolist() if n > 1 else [None] * len(series) for n in range(1, LONGEST + 1)]
    text = json.dumps({"series": series, "says": says | seven}, sort_keys=True)
    Path(__file__).with_suffix(".json.gz").write_bytes(gzip.compress(text.encode(), mtime=0))


if __name__ == "__main__":
    main()
