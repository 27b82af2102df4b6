"""Takes blocks from the guides, and points them at the servers and topics of this check."""

import json
import re
import subprocess
import time
from collections.abc import Callable, Sequence
from pathlib import Path

import harness
from harness import BROKERS, ROOT, WORK, expect

NAME = harness.unique("guides")


def snippet(guide: str, kind: str, holds: str, replaced: dict[str, str]) -> str:
    """Returns the one block of a guide that holds a text. Each text to replace has to be in it."""
    blocks = re.findall(r"^```(\w*)\n(.*?)^```$", (ROOT / "docs/guides" / guide).read_text(), re.DOTALL | re.MULTILINE)
    found = [text for fence, text in blocks if fence == kind and holds in text]
    expect(len(found) == 1, f"{guide} has {len(found)} blocks of {kind} with {holds}")
    text = found[0]
    for old, new in replaced.items():
        expect(old in text, f"{guide}: no {old} in {text}")
        text = text.replace(old, new)
    return text


def save(name: str, text: str) -> Path:
    (WORK / name).write_text(text)
    return WORK / name


def consuming(group: str) -> dict[str, str]:
    """What to replace in a Telegraf that reads Kafka."""
    return {'"localhost:9092"]': f'"{BROKERS}"]\nconsumer_group = "{NAME}-{group}"', "[agent]": '[agent]\nflush_interval = "200ms"'}


def await_table(what: str, table: Callable[[], Sequence[object]], want: Sequence[object]) -> None:
    """Waits until a table has exactly the wanted rows, in the same order."""
    deadline = time.monotonic() + 2 * harness.PATIENCE  # Revision runs are a minute apart.
    while (got := table()) != want:
        if time.monotonic() > deadline:
            missing = [row for row in want if row not in got]
            extra = [row for row in got if row not in want]
            raise SystemExit(f"FAIL {what}: {len(got)} rows, want {len(want)}; missing {missing[:5]}, extra {extra[:5]}")
        time.sleep(0.5)
    print(f"ok  {what} ({len(want)} rows)")


def expect_alert(guide: str, name: str, served: list[tuple[str, str]], after: str, alert: dict[str, dict[str, str]]) -> None:
    """Has promtool check that a guide's rule fires one alert, once some series have kept their values for a time."""
    test = {
        "interval": "1m",
        "input_series": [{"series": series, "values": f"{value}+0x5"} for series, value in served],
        "alert_rule_test": [{"eval_time": after, "alertname": name, "exp_alerts": [alert]}],
    }
    rules = save(f"{name}.yaml", snippet(guide, "yaml", name, {}))
    tests = save(f"{name}_test.yaml", json.dumps({"rule_files": [rules.name], "tests": [test]}))
    subprocess.run(["promtool", "test", "rules", tests], check=True)
