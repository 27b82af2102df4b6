"""Goes from a topic to a filled table with init, plan and run, as a new user does."""

import collections
import json
import re
import statistics
import time
import uuid
from collections.abc import Callable
from functools import partial

import table
from harness import AGGRUN, WORK, expect
from job import PRODUCER, Job, produce

LONG = "long" * 17
EVENTS = 120


def propose(job: Job, *flags: str) -> str:
    PRODUCER.flush()
    ran = job.attempt([AGGRUN, "init", job.name, *flags])
    expect(ran.returncode == 0 and not ran.stderr, ran.stdout + ran.stderr)
    return ran.stdout


def plan_and_run(job: Job, text: str) -> None:
    PRODUCER.flush()
    spec = WORK / f"{job.name}.yaml"
    spec.write_text(text)
    for arguments in (["plan", "--strict"], ["run", "--until-end", "--close-open"]):
        job.attempt([AGGRUN, *arguments, "-f", str(spec)], code=0)


def usage(job: Job) -> str:
    """The sample has one event a second. Afterwards, each second has three that differ only in their ids."""
    began = int(time.time()) - 3600
    minutes: dict[int, list[int]] = collections.defaultdict(list)

    def send(seconds: range, each: int) -> None:
        for at in sorted(list(seconds) * each):
            quantity = 1 + at % 7
            event = {"id": str(uuid.uuid4()), "at": table.stamp(at), "customer": f"c{at % 4}", "qty": quantity}
            minutes[at - at % 60].append(quantity)
            for _ in range(2 if at % 10 == 0 else 1):
                produce(job.name, json.dumps(event).encode(), at)

    job.database.sql("CREATE SCHEMA metering AUTHORIZATION app")
    send(range(began, began + 200), 1)
    text = propose(job, "--export", "metering.Usage per minute")
    send(range(began + 200, began + 400), 3)
    plan_and_run(job, text)
    want = [
        table.row(f"{job.name}-aggregated", at, at + 60, {"count": len(q), "mean_qty": statistics.fmean(q), "min_qty": min(q), "max_qty": max(q)})
        for at, q in minutes.items()
    ]
    job.expect_rows(want, 'metering."Usage per minute"')
    return f"{len(want)} rows count each of 800 events once"


def uncommented(job: Job, template: str, rows: int = 1) -> str:
    """Takes the offers of a spec that was written without --export. Each record has a number of rows."""
    began = int(time.time()) - 3600
    for i in range(EVENTS):
        at = began + i
        value = template
        for name, part in {"i": i, "g": i % 3, "x": i * 7 % 30 + 0.5, "s": at, "clf": time.strftime("%d/%b/%Y:%T +0000", time.gmtime(at))}.items():
            value = value.replace(f"<{name}>", str(part))
        produce(job.name, value.encode(), at)
    plan_and_run(job, re.sub(r"# (?=(group_by|types|export|databases): )", "", propose(job)))
    got = job.database.rows(job.name.replace("-", "_") + "_results")
    expect(sum(r["count"] for r in got) == EVENTS * rows, got)
    expect(all((v is None) == (name == "aggrun_warnings") for r in got for name, v in r.items()), got)
    return f"{len(got)} rows with {len(got[0])} columns count all records"


TEMPLATES = {
    "text": '192.0.2.1 - - [<clf>] "GET /<i> HTTP/1.1" 20<g> <i> "-" "curl"',
    "tags": "cpu,host=h<g>,xmin=a busy=<x>,jobs=<g>i <s>000000000",
    "telegraf": '{"name":"cpu","tags":{"host":"h<g>"},"fields":{"busy":<x>},"timestamp":<s>}',
    "cloudevents": '{"specversion":"1.0","source":"s<g>","id":"e<i>","type":"use","data":{"qty":<x>}}',
    "odd-names": '{"xmin":"a<g>","window_status":"b<g>","my site":"s<g>","PM2.5":<x>,"PM2_5":<x>,"t[C]":<x>,"T":<x>,"t":<x>,"count":<x>,"größe":<x>}',
    "long-names": '{"@":"a<g>","@_a":<x>,"@_b":<x>,"@_c":<i>,"@_d":<i>,"@_e":[<x>,1],"@_f":[<x>'.replace("@", LONG) + ",1" * 20 + "]}",
}
CASES: dict[str, Callable[[Job], str]] = {
    "init/usage": usage,
    "init/arrays": partial(uncommented, template='{"readings":[{"name":"a","value":<x>},{"name":"b","value":2}]}', rows=2),
    **{f"init/{name}": partial(uncommented, template=template) for name, template in TEMPLATES.items()},
}
