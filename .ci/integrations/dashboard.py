"""Has promtool parse every query of the Grafana dashboard, and evaluate the important ones on made-up series.

The arguments are the command that runs promtool. The check `calm` evaluates the top panels on real workers.
"""

import json
import sys
import tempfile
from pathlib import Path
from typing import Any, Literal

import panels
import processes

Object = dict[str, Any]
# What happens to a worker after 10 minutes. A target stays in Prometheus when its worker crashes, but not when it is removed.
Future = Literal["lives", "crashes", "is removed"]

INTERVAL = 30  # seconds between two scrapes
STEPS = 20  # A series begins at 0 and has this many further samples, so its last one is at 10m.
LONGEST = 26 * 3600 // INTERVAL  # samples that outlast every case
NO_WORKER = "No worker is responding"
WORKER_AWAY = "A worker is not responding"


def series(metric: str, labels: str, values: str) -> Object:
    return {"series": f"{metric}{{{labels}}}", "values": values}


def target(namespace: str, instance: str, job: str = "aggrun") -> str:
    return f'namespace="{namespace}", job="{job}", instance="{instance}"'


def worker(namespace: str, instance: str, future: Future, job: str = "aggrun") -> list[Object]:
    """Returns the series of a worker that reads 10 records and writes 1 result per second, with a lag of 7.

    Prometheus marks series as stale both when a scrape fails and when the target is removed. Only `up` tells the two apart.
    """
    of_worker = target(namespace, instance, job)
    of_pipeline = of_worker + ', pipeline="orders"'
    end = f"x{LONGEST}" if future == "lives" else f"x{STEPS} stale"
    up = f"1x{STEPS} 0x{LONGEST}" if future == "crashes" else "1" + end
    return [
        series("up", of_worker, up),
        series("aggrun_build_info", of_worker, "1" + end),
        series("aggrun_pipeline_state", of_pipeline + ', state="stopped"', "0" + end),
        series("aggrun_records_total", of_pipeline + ', fate="aggregated"', f"0+{10 * INTERVAL}" + end),
        series("aggrun_records_total", of_pipeline + ', fate="late"', "0" + end),
        series("aggrun_results_total", of_pipeline, f"0+{INTERVAL}" + end),
        series("aggrun_partition_lag_records", of_pipeline, "7" + end),
    ]


def shows(query: str, at: str, samples: dict[str, float]) -> Object:
    """Asserts the values of a query by their labels. They are rounded, since a rate is not exact."""
    expected = [{"labels": f"{{{labels}}}", "value": value} for labels, value in samples.items()]
    return {"expr": f"round({query})", "eval_time": at, "exp_samples": expected}


def number(title: str, at: str, value: float | None, **chosen: str) -> Object:
    """Asserts the number in a panel. With None, the panel has no data and says "Unknown"."""
    return shows(panels.query(title, **chosen), at, {} if value is None else {"": value})


def column(name: str, at: str, value: float | None, **chosen: str) -> Object:
    return shows(panels.query("Pipelines", name, **chosen), at, {} if value is None else {'pipeline="orders"': value})


def without_workers(at: str, subjects: list[str], **chosen: str) -> Object:
    """Asserts that the only active problems are these installations without a worker."""
    query = f"sum by (severity, title, subject) ({panels.query('Active problems', **chosen)})"
    labels = f'severity="error", title="{NO_WORKER}"'
    return shows(query, at, {f'{labels}, subject="{subject}"' if subject else labels: 1 for subject in subjects})


def workers_away(at: str, subjects: list[str], **chosen: str) -> Object:
    """Asserts that the only active problems are these workers that do not respond."""
    query = f"sum by (severity, title, subject) ({panels.query('Active problems', **chosen)})"
    return shows(query, at, {f'severity="warning", title="{WORKER_AWAY}", subject="{subject}"': 1 for subject in subjects})


def calm(at: str, workers: int, **chosen: str) -> list[Object]:
    return [
        without_workers(at, [], **chosen),
        number("Pipelines needing attention", at, 0, **chosen),
        number("Workers", at, workers, **chosen),
        number("Records/s", at, 10 * workers, **chosen),
        number("Results/s", at, workers, **chosen),
        number("Consumer lag", at, 7 * workers, **chosen),
        number("Lost, last hour", at, 0, **chosen),
        column("Stopped", at, 0, **chosen),
    ]


def dead(at: str, subject: str, marked: bool = True, **chosen: str) -> list[Object]:
    """Asserts that an installation has no worker. Its pipeline is marked with "no worker" only during the first hour."""
    return [
        without_workers(at, [subject], **chosen),
        number("Pipelines needing attention", at, 1, **chosen),
        number("Workers", at, 0, **chosen),
        number("Records/s", at, None, **chosen),
        number("Results/s", at, None, **chosen),
        number("Consumer lag", at, None, **chosen),
        column("Stopped", at, 2 if marked else None, **chosen),
        column("Records/s", at, None, **chosen),
        column("Results/s", at, None, **chosen),
    ]


def case(name: str, inputs: list[Object], assertions: list[Object]) -> Object:
    return {"name": name, "interval": f"{INTERVAL}s", "input_series": inputs, "promql_expr_test": assertions}


def all_workers_die() -> Object:
    inputs = worker("", "a", "crashes") + worker("", "b", "is removed")
    # After a day, the dashboard no longer knows the name of the installation.
    forgotten = [without_workers("25h", [""]), number("Workers", "25h", 0), number("Pipelines needing attention", "25h", None)]
    first_hour = dead("11m", "aggrun") + dead("69m", "aggrun")
    first_day = dead("2h", "aggrun", marked=False) + dead("24h", "aggrun", marked=False)
    return case("all workers die", inputs, calm("10m", 2) + first_hour + first_day + forgotten)


def one_worker_is_removed() -> Object:
    inputs = worker("prod", "a", "is removed") + worker("prod", "b", "lives")
    # This target is down, but it has never been an aggrun worker.
    inputs.append(series("up", target("prod", "database"), f"0x{LONGEST}"))
    return case("one of two workers is removed on purpose", inputs, calm("11m", 1))


def some_workers_crash() -> Object:
    inputs = worker("prod", "d", "lives")
    for instance in "a", "b", "c":
        inputs += worker("prod", instance, "crashes")
    inputs += worker("", "e", "crashes", job="edge") + worker("", "f", "lives", job="edge")
    in_prod = ["prod/aggrun at a", "prod/aggrun at b", "prod/aggrun at c"]
    assertions = [
        *calm("10m", 6),
        workers_away("11m", [*in_prod, "edge at e"]),
        workers_away("11m", in_prod, namespace="prod"),
        workers_away("11m", ["edge at e"], job="edge"),
        workers_away("2h", in_prod, namespace="prod"),
        number("Workers", "11m", 1, namespace="prod"),
    ]
    return case("three of four workers crash", inputs, assertions)


def one_installation_dies() -> Object:
    inputs = worker("prod", "a", "crashes") + worker("staging", "b", "lives")
    together = [without_workers("11m", ["prod/aggrun"]), number("Pipelines needing attention", "11m", 1), column("Stopped", "11m", 2)]
    apart = dead("11m", "prod/aggrun", namespace="prod") + calm("11m", 1, namespace="staging")
    return case("staging does not hide that production is dead", inputs, together + apart)


def long_outage() -> Object:
    inputs = worker("prod", "a", "is removed") + worker("staging", "b", "lives")
    inputs.append(series("aggrun_pipeline_state", target("prod", "a") + ', pipeline="clicks", state="stopped"', f"0x{STEPS} stale"))
    title = "Pipelines needing attention"
    assertions = [
        number(title, "69m", 2),
        # The two pipelines are forgotten by now, so their installation counts in their place.
        number(title, "71m", 1),
        number(title, "24h", 1),
        number(title, "24h", 1, namespace="prod"),
        number(title, "24h", 0, namespace="staging"),
        without_workers("24h", ["prod/aggrun"]),
    ]
    return case("a dead installation still needs attention when its pipelines are forgotten", inputs, assertions)


def stopped_column() -> Object:
    # Each pipeline has its own state, that of its shards, which a worker without partitions lacks, and the column.
    states = {"well": (0, 0, 0), "refused": (0, 1, 1), "halted": (1, 0, 1), "halted-early": (1, None, 1), "standby": (0, None, 0)}
    inputs = [series("aggrun_build_info", target("", "a"), "1")]
    expected: dict[str, float] = {}
    for name, (of_pipeline, of_shards, shown) in states.items():
        labels = f'{target("", "a")}, pipeline="{name}", state="stopped"'
        inputs.append(series("aggrun_pipeline_state", labels, str(of_pipeline)))
        if of_shards is not None:
            inputs.append(series("aggrun_shard_state", labels, str(of_shards)))
        expected[f'pipeline="{name}"'] = shown
    return case("a pipeline stops, or its sink refuses results", inputs, [shows(panels.query("Pipelines", "Stopped"), "0m", expected)])


def advice() -> Object:
    labels = target("", "a:9090") + ', pipeline="orders", code="sink-blocked"'
    step = "Fix the cause given in the message."
    inputs = [
        series("aggrun_build_info", target("", "a:9090"), "1"),
        series("aggrun_problems", labels + ', severity="error"', "3"),
        series("aggrun_problem_info", labels + f', title="Results cannot be written", subject="out", action="{step}"', "1"),
    ]
    query = f"sum by (action) ({panels.query('Active problems')})"
    expected = f'action="{step} For the message, search the log of worker a:9090 for sink-blocked"'
    return case("the advice says where the message is", inputs, [shows(query, "0m", {expected: 3})])


def problem(of_worker: str, cases: int, pipeline: str = "orders", code: str = "sink-blocked", subject: str = "out", severity: str = "error") -> list[Object]:
    labels = f'{of_worker}, pipeline="{pipeline}", code="{code}"'
    return [
        series("aggrun_problems", f'{labels}, severity="{severity}"', str(cases)),
        series("aggrun_problem_info", f'{labels}, title="{code}", subject="{subject}", action="Fix it."', "1"),
    ]


def problem_of_several_workers() -> Object:
    a, b, c, d = (target("prod", instance) for instance in "abcd")
    staging = target("staging", "e")
    edge = target("prod", "f", job="edge")
    inputs = [series("aggrun_build_info", each, "1") for each in (a, b, c, d, staging, edge)]
    inputs += problem(a, 1) + problem(b, 5) + problem(c, 2) + problem(d, 1)
    inputs += problem(staging, 1) + problem(edge, 2)
    inputs += problem(a, 3, code="late-records")
    inputs += problem(b, 4, code="late-records", subject="in")
    inputs += problem(c, 6, code="late-records", severity="warning")
    for each in a, b, c, d:
        inputs += problem(each, 1, pipeline="clicks", subject="")

    query = panels.query("Active problems")
    rows = [
        # code, subject, severity, the worker in the advice, cases
        ("sink-blocked", "out", "error", "b", 9),
        ("sink-blocked", "out", "error", "e", 1),
        ("sink-blocked", "out", "error", "f", 2),
        ("late-records", "out", "error", "a", 3),
        ("late-records", "in", "error", "b", 4),
        ("late-records", "out", "warning", "c", 6),
    ]
    of_orders: dict[str, float] = {}
    for code, subject, severity, instance, cases in rows:
        action = f"Fix it. For the message, search the log of worker {instance} for {code}"
        of_orders[f'code="{code}", subject="{subject}", severity="{severity}", action="{action}"'] = cases
    # The workers have equally many cases in clicks, so its advice may name any of them.
    only_orders = 'and on (pipeline) aggrun_problems{pipeline="orders"}'
    assertions = [
        shows(f"count by (pipeline) ({query})", "0m", {'pipeline="orders"': len(rows), 'pipeline="clicks"': 1}),
        shows(f"sum by (pipeline) ({query})", "0m", {'pipeline="orders"': 25, 'pipeline="clicks"': 4}),
        shows(f"sum by (code, subject, severity, action) (({query}) {only_orders})", "0m", of_orders),
    ]
    return case("a problem of several workers is listed once, with all its cases", inputs, assertions)


def watermark_delay() -> Object:
    inputs = []
    for instance, behind in ("a", 1), ("b", 3):
        labels = target("", instance) + ', pipeline="orders"'
        values = f"{-behind}+{INTERVAL}x{STEPS}"
        inputs.append(series("aggrun_shard_watermark_timestamp_seconds", labels, values))
        inputs.append(series("aggrun_partition_largest_event_timestamp_seconds", labels, values))
    # The last scrape is 25 seconds old at this time.
    at = "5m25s"
    lines = {"watermark": 3, "newest record": 1}
    assertions = [shows(panels.query("Watermark delay", line), at, {"": delay}) for line, delay in lines.items()]
    return case("the watermark delay leaves out the age of the scrape", inputs, assertions)


def promtool(arguments: list[str], content: Object) -> None:
    with tempfile.TemporaryDirectory() as folder:
        path = Path(folder) / "dashboard.json"
        path.write_text(json.dumps(content))
        processes.run([*sys.argv[1:], *arguments, path])


def main() -> None:
    queries = [panels.filled(each["expr"]) for panel in panels.all_panels() for each in panel.get("targets", [])]
    rules = [{"record": f"query:{i}", "expr": query} for i, query in enumerate(queries)]
    promtool(["check", "rules", "--lint-fatal"], {"groups": [{"name": "dashboard", "rules": rules}]})
    print(f"ok  the {len(queries)} queries of the dashboard are valid")

    cases = [
        all_workers_die(),
        one_worker_is_removed(),
        some_workers_crash(),
        one_installation_dies(),
        long_outage(),
        stopped_column(),
        advice(),
        problem_of_several_workers(),
        watermark_delay(),
    ]
    for each in cases:
        promtool(["test", "rules"], {"tests": [each]})
        print(f"ok  {each['name']}")


if __name__ == "__main__":
    main()
