"""Writes trends.json.gz: pairs of columns, and what Python's statistics module says
of them. Numbers are hexadecimal floats.

    python3 trends.py          (the output is reproducible)
"""

import gzip
import json
import os
import random
import statistics


def case(rng: random.Random) -> dict[str, object]:
    """Times are eighths of a second, which a float holds exactly."""
    n = rng.choice([2, 3, 5, 10, 40])
    eighths = rng.sample(range(8 * 3600), n)
    trend, offset = rng.choice([0, 0.01, -3]), rng.choice([0, 20, 1e4])
    x = [offset + trend * t / 8 + rng.gauss(0, 1) for t in eighths]
    y = [rng.choice([1, -2]) * v + rng.gauss(0, 5) for v in x]
    return {
        "times": [1_798_000_000 * 10**9 + t * 125_000_000 for t in eighths],
        "x": [v.hex() for v in x],
        "y": [v.hex() for v in y],
        "slope": statistics.linear_regression([t / 8 for t in eighths], x).slope.hex(),
        "corr": statistics.correlation(x, y).hex(),
    }


def main() -> None:
    rng = random.Random(20240229)
    text = json.dumps([case(rng) for _ in range(100)], indent=0, sort_keys=True).encode()
    here = os.path.dirname(os.path.abspath(__file__))
    with open(os.path.join(here, "trends.json.gz"), "wb") as file:
        file.write(gzip.compress(text, mtime=0))


if __name__ == "__main__":
    main()
