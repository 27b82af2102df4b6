"""Reads the queries of the Grafana dashboard, so that Prometheus or promtool can tell what its panels show."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

PATH = Path(__file__).resolve().parents[2] / "deploy/grafana/aggrun.json"

# These are the values of Grafana's variables when "All" is chosen. The rate interval is the shortest that Grafana uses
# with a scrape interval of one minute, so a rate outlasts its worker by minutes.
VARIABLES = {"namespace": ".*", "job": ".+", "pipeline": "orders", "__rate_interval": "4m"}


def all_panels() -> Iterator[dict[str, Any]]:
    for panel in json.loads(PATH.read_text())["panels"]:
        yield panel
        yield from panel.get("panels", [])


def filled(expression: str, **chosen: str) -> str:
    for name, value in (VARIABLES | chosen).items():
        expression = expression.replace(f"${name}", value)
    return expression


def query(title: str, part: str = "", **chosen: str) -> str:
    """Returns an instant query for what the first panel with a title shows. `part` names a column or a line, if it has several."""
    panel = next(panel for panel in all_panels() if panel["title"] == title)
    targets = panel["targets"]
    if part:
        targets = [target for target in targets if name_of(panel, target) == part]
    [target] = targets
    expression = filled(target["expr"], **chosen)
    if panel["type"] == "stat" and not target.get("instant"):
        # Such a panel shows the last value in the dashboard's three hours, however old that is.
        return f"last_over_time(({expression})[3h:15s])"
    return expression


def name_of(panel: dict[str, Any], target: dict[str, Any]) -> str:
    if panel["type"] != "table":
        return str(target["legendFormat"])
    [columns] = [step["options"]["renameByName"] for step in panel["transformations"] if step["id"] == "organize"]
    return str(columns["Value #" + target["refId"]])
