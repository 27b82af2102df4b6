"""Judges the export to PostgreSQL from outside, by a calculation from the raw events. The parts are:

faults       three workers export days and months with updates, while workers and the database fail and dumps are restored
versions     backfills, withdrawals, gaps and changes of the spec or the partitions never bring an old version back
values       unusual groups, names, windows and tables give the right rows or a clear message
alerts       with having and updates, a result is written as soon as it qualifies, and never before
access       the least privileges, PgBouncer and TLS work, and no output shows the password
connections  a failover and libpq's settings work, and the server's errors come with the right advice
plans        a plan warns of policies, subscribers, public access and other writers, and an outage is shown once
restores     restores and rewinds keep the rows that Kafka no longer has
writers      a second Kafka cluster does not overwrite the rows of the first
upkeep       policies, partitions, timeouts, long queries, idle tables, and the recipes of the guide
upgrades     the tables of the last release continue, also while both programs run
audits       an audit passes healthy tables, names exactly the damaged rows, and prints repairs that work
init         the spec from aggrun init fills a table without being edited

An argument is a part, or a pattern for some of its cases, such as 'versions/grow*'.
"""

import fnmatch
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from functools import partial

import access
import alerts
import audits
import connections
import dumps
import faults
import guide
import harness
import plans
import postgres
import proposals
import restores
import surprises
import tables
import upgrades
import upkeep
import values
import variables
import versions
import writers
from job import Job, new_job

PARTS = ["faults", "versions", "values", "alerts", "access", "connections", "plans", "restores", "writers", "upkeep", "upgrades", "audits", "init"]

# A topic has to hold more versions than the export writes in one batch, or an old version would never reach the table
# even if it was read in the wrong order. This is why the full size has thousands of customers.
OPTIONS = harness.options(PARTS, faults=30, restores=18, seed=1, customers=3000, stories=30, parallel=3)


def story(job: Job, steps: str, customers: int) -> str:
    return versions.Story(job, customers).play(steps)


SEEDS = range(OPTIONS.seed, OPTIONS.seed + OPTIONS.stories)
CASES: dict[str, Callable[[Job], str]] = {
    "faults/all": partial(faults.check, count=OPTIONS.faults, seed=OPTIONS.seed),
    "faults/dumps": partial(dumps.check, count=OPTIONS.restores, seed=OPTIONS.seed),
    **{f"versions/{name}": partial(story, steps=steps, customers=OPTIONS.customers) for name, steps in versions.STORIES.items()},
    **{f"versions/random-{seed}": partial(story, steps=versions.random_story(seed), customers=40) for seed in SEEDS},
    "versions/warnings": versions.warnings,
    "versions/tampering": versions.tampering,
    "values/groups": values.groups,
    "values/fields": values.fields,
    "values/long-fields": values.long_fields,
    **{f"values/field-{name}": partial(values.reserved_field, name=name.replace("-", "_")) for name in ["window-status", "window-start", "xmin"]},
    "values/bad-names": values.bad_names,
    "values/wide-row": partial(values.wide, count=1200),
    "values/wide-table": partial(values.wide, count=1800),
    "values/tags": values.tags,
    "values/sessions": values.sessions,
    "values/spans": values.spans,
    "values/shards": values.shards,
    "values/avro": values.avro,
    "values/typed": values.typed,
    "values/own-columns": tables.own_columns,
    "values/wrong-type": tables.wrong_type,
    "values/narrow-type": tables.narrow_type,
    "values/constraint": tables.constraint,
    "values/templates": tables.templates,
    "values/reset": tables.reset,
    "values/retyped": surprises.retyped,
    "values/locked": surprises.locked,
    "values/locked-table": partial(surprises.locked_exclusively, name="usage"),
    "values/locked-offsets": partial(surprises.locked_exclusively, name="aggrun_offsets"),
    "versions/blocked-from-the-start": surprises.blocked_from_the_start,
    "versions/deleted-source": surprises.deleted_source,
    "alerts/early": alerts.early,
    "alerts/raised": alerts.raised,
    "access/role": access.least_privileges,
    "access/no-ddl": access.no_ddl,
    "access/pooler": partial(access.pooler, create=False),
    "access/pooler-create": partial(access.pooler, create=True),
    "access/password": access.wrong_password,
    "access/certificate": access.wrong_certificate,
    **{f"access/malformed-{name}": partial(access.malformed, template=template) for name, template in access.MALFORMED.items()},
    **connections.CASES,
    **variables.CASES,
    **plans.CASES,
    **restores.CASES,
    **writers.CASES,
    **upkeep.CASES,
    **guide.CASES,
    **upgrades.CASES,
    **audits.CASES,
    **proposals.CASES,
}


def passes(name: str, shared: postgres.Server) -> bool:
    """Runs a case, and prints its verdict. A failure does not stop the other cases."""
    began = time.monotonic()
    part, case = name.split("/")
    try:
        with ExitStack() as stack:
            server = stack.enter_context(postgres.server()) if part == "faults" else shared
            outcome = CASES[name](stack.enter_context(new_job(server, case[:26])))
    except SystemExit as failure:
        print(f"FAIL {name}: {str(failure).removeprefix('FAIL ')}")
        return False
    except Exception:
        print(f"FAIL {name}: {traceback.format_exc()}")
        return False
    print(f"ok  {name} ({time.monotonic() - began:.0f} s): {outcome}")
    return True


def main() -> None:
    chosen: set[str] = set()
    for pattern in OPTIONS.parts:
        matches = fnmatch.filter(CASES, pattern if "/" in pattern else pattern + "/*")
        harness.expect(matches, f"{pattern} matches none of {list(CASES)}")
        chosen.update(matches)
    names = [name for name in CASES if name in chosen]
    with postgres.server() as shared, ThreadPoolExecutor(OPTIONS.parallel) as pool:
        verdicts = list(pool.map(lambda name: passes(name, shared), names))
    failed = [name for name, passed in zip(names, verdicts) if not passed]
    if failed:
        sys.exit(f"FAIL {len(failed)} of {len(names)} cases: {' '.join(failed)}")


if __name__ == "__main__":
    main()
