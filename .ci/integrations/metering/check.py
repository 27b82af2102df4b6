"""Follows the usage metering guide on Kafka and PostgreSQL, and compares its tables with what Python computes.

month       A month of 200 customers with kills, retries, sign-ups and five faults is closed by the guide's routine.
expiring    Another such month is closed and disputed while its topic loses the records from before it.
trial       The guide's sample gives the bills that it shows, and a crash loses none of today's totals and corrections.
            This part keeps all of the guide's durations, so it can take minutes.
upgrade     An open month that the release in $OLD has left continues, with and without `expect` and its first records.
backdating  A backdated row of a lookup table moves usage to another plan, as the guide to lookup tables describes.
"""

import argparse
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import harness
import month
import released
import servers
import trial
from guides import NAME

PARTS: dict[str, Callable[[servers.PostgreSQL], None]] = {
    "month": lambda db: month.check(db, OPTIONS.events, OPTIONS.kills, OPTIONS.seed, expiring=False),
    "expiring": lambda db: month.check(db, OPTIONS.events, OPTIONS.kills, OPTIONS.seed + 1, expiring=True),
    "trial": trial.check,
    "upgrade": released.check_upgrades,
    "backdating": released.check_backdating,
}
OPTIONS: argparse.Namespace = harness.options(PARTS, events=3000, kills=15, seed=1)  # The events are those of one day.

if __name__ == "__main__":
    trial.check_example()
    with harness.cleaning_up(NAME), servers.postgresql() as server, ThreadPoolExecutor() as pool:
        for running in [pool.submit(PARTS[part], server) for part in OPTIONS.parts]:
            running.result()
