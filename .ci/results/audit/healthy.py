"""The audit raises no false alarm: random healthy pipelines pass, with as many equal results as Python computes.

Each batch is audited twice. Within explicit bounds, the number of equal results has to be exact. The same holds from
earliest to latest, unless a log was cut. The audit then has to estimate which windows are complete, and may leave out
those that begin shortly after the cut.
"""

import random

import campaign
import generator
import oracle
from campaign import Batch
from generator import END, MAX_GAP, MINUTE, NOON, Case
from oracle import Results

# Windows straddle the second of these bounds.
BEGINS = [NOON, NOON + 7 * MINUTE]
CLOSE_OPEN = "closed by --close-open"


def draw(seed: int, name: str) -> Case:
    rng = random.Random(f"healthy {seed}")
    while True:
        case = generator.draw_case(rng, name)
        if all(oracle.can_be_audited(case, begin, END) for begin in BEGINS):
            return case


def beyond_doubt(case: Case, results: Results) -> Results:
    """Returns the results that an audit has to check, whatever it estimates about the records that were cut."""
    if not case.has("cut source", "cut results"):
        return results
    sizes = case.sizes()
    # The deleted records may have been ahead of their timestamps by max_future, and out of order by the grace period.
    doubt = case.cut + 10 * MINUTE + (MAX_GAP if case.has("counters") else 0)
    return {key: values for key, values in results.items() if key.start > doubt + sizes[key.sink]}


def play(batch: Batch, seeds: range) -> None:
    cases = [draw(seed, f"{batch.name}-{seed}") for seed in seeds]
    close_open = batch.number % 4 == 3
    begin = BEGINS[batch.number % 2]

    def written(_: Case, results: Results) -> Results:
        return results if close_open else oracle.closed(results)

    def everything(case: Case) -> Results:
        return written(case, oracle.truth(case))

    def afternoon(case: Case) -> Results:
        return oracle.within(case, oracle.truth(case), begin, END)

    for case in cases:
        batch.deploy(case)
    batch.play_day(*(["--close-open"] if close_open else []))
    batch.tally[CLOSE_OPEN] += len(cases) if close_open else 0
    batch.check_kafka("before the audit", oracle.truth, written)
    batch.cut_logs()
    batch.check_passes(cases, campaign.EVERYTHING, lambda case: beyond_doubt(case, everything(case)), everything)
    batch.check_passes(cases, campaign.between(begin, END), afternoon, afternoon)


if __name__ == "__main__":
    campaign.main("healthy", play, [*campaign.VARIETY, CLOSE_OPEN, "partial results before the audit", "revised results before the audit"])
