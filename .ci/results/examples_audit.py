"""What `aggrun audit` and `aggrun explain` have to say about an example that examples_on_kafka.py has run."""

import csv
import io
import json
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

import harness
import processes
from harness import WORK, Object

# These results, named by their sink and start, lack this many records that were late on purpose.
LATE = {
    "hopping-mean": {("seeing-mean", "2024-01-01T00:00:00Z"): 1, ("seeing-mean", "2024-01-01T00:00:05Z"): 2},
}
# This example's only window lasts until 2069. --close-open writes it, but it is too early for an audit.
UNENDED = "all-time"
VERDICTS = ["equal", "different", "missing", "extra", "unchecked"]


def start_of(result: Object) -> str:
    """Returns the start of a line of expected.jsonl, whose Kafka timestamp is the middle of its window."""
    seconds = result["timestamp"] / 1000 - result["value"]["window_size"] / 2
    return datetime.fromtimestamp(seconds, UTC).isoformat().replace("+00:00", "Z")


def conditions(result: Object) -> list[str]:
    """Returns the flags that select a result. Its key has the values of its groups, or else names its source or pipeline."""
    if not result["key"].startswith("["):
        has_sink_per_topic = result["topic"] == result["key"] + "-aggregated"
        return [f"--for=$topic={result['key']}"] if has_sink_per_topic else []
    names = [name for name in result["value"] if name not in ("time", "window_size", "count")]
    return [f"--for={name}={json.dumps(value, separators=(',', ':'))}" for name, value in zip(names, json.loads(result["key"]))]


@dataclass
class Example:
    spec: Path
    flags: list[str]
    results: list[Object]  # These are the lines of expected.jsonl.

    @property
    def name(self) -> str:
        return self.spec.parent.name

    def late(self, result: Object) -> int:
        return LATE.get(self.name, {}).get((result["topic"], start_of(result)), 0)

    def run(self, verb: str, *flags: str) -> processes.Ran:
        return harness.aggrun(verb, self.spec, *self.flags, *flags, code=None, log=WORK / f"{self.name}-{verb}.log")

    def audit(self, *flags: str) -> processes.Ran:
        return self.run("audit", "--from", "earliest", "--to", "latest", "--format", "json", *flags)

    def problems(self) -> Iterator[str]:
        ran = self.audit()
        if ran.returncode not in (0, 2):
            yield f"audit exits with {ran.returncode}: {ran.stderr}"
            return
        *findings, last = map(json.loads, ran.stdout.splitlines())
        yield from self.audit_problems(ran.returncode, findings, last["summary"])
        sizes = last["summary"]["sizes"]
        for sink in sorted({r["topic"] for r in self.results}):
            [size] = [size for size in sizes if len(sizes) == 1 or any(s["sink"] == sink for s in size.get("sinks", []))]
            has_rollups = sum(other["pipeline"] == size["pipeline"] for other in sizes) > 1
            flags = ["--only", size["pipeline"], *(["--window", size["window"]] if has_rollups else [])]
            # The largest result has the most rows to get wrong, and the last one may be empty or depend on earlier ones.
            results = [r for r in self.results if r["topic"] == sink]
            largest = max(results, key=lambda r: r["value"]["count"])
            for result in results:
                if result is largest or result is results[-1] or self.late(result):
                    yield from self.explain_problems(result, flags)

    def audit_problems(self, code: int, findings: list[Object], summary: Object) -> Iterator[str]:
        if self.name == UNENDED:
            if code != 2 or summary["passed"] or summary.get("repairs") or [(f["verdict"], f["group"]) for f in findings] != [("unchecked", None)]:
                yield f"audit has to report one unchecked period, but exits with {code} after {findings} and {summary}"
            return
        want = Counter((r["topic"], "different" if self.late(r) else "equal") for r in self.results)
        got = Counter({(s["sink"], verdict): s[verdict] for size in summary["sizes"] for s in size.get("sinks", []) for verdict in VERDICTS})
        if got != want:
            yield f"audit counts {dict(+got)}, want {dict(want)}"

        # A line has the result, its warnings, and its counts in the source and in Kafka.
        want_lines = Counter(
            (r["topic"], start_of(r), *r.get("$warnings", []), r["value"]["count"] + self.late(r), r["value"]["count"])
            for r in self.results if self.late(r) or "$warnings" in r
        )
        got_lines = Counter(
            (f["sink"], f["window_start"], *f.get("warnings", []), (f["source"] or {}).get("count"), (f["kafka"] or {}).get("count"))
            for f in findings
        )
        if got_lines != want_lines:
            yield f"audit lists {findings}, want {list(want_lines)}"

        passes = not want_lines
        if code != (0 if passes else 2) or summary["passed"] != passes:
            yield f"audit exits with {code}, and its summary is {summary}"
        if summary.get("rejected") or bool(summary.get("repairs")) != (self.name in LATE):
            yield f"audit has the rejected records {summary.get('rejected')} and the repairs {summary.get('repairs')}"
        allowances = sorted({f"--allow={warning}" for r in self.results for warning in r.get("$warnings", [])})
        if allowances and self.audit(*allowances).returncode != 0:
            yield f"audit does not pass with {allowances}"

    def explain_problems(self, result: Object, flags: list[str]) -> Iterator[str]:
        flags = [*flags, "--at", start_of(result), *conditions(result), "--format", "csv"]
        ran = self.run("explain", *flags)
        outcomes = [row["$outcome"] for row in csv.DictReader(io.StringIO(ran.stdout))]
        published = result["value"]["count"]
        want = published + self.late(result)
        remark = "The published result is the same."
        code = 0 if outcomes else 1
        if self.late(result):
            remark = f"published with {published} records, and the source has {want}."
            code = 2
        if outcomes.count("counted") != want or ran.stderr.count(remark) != 1 or ran.returncode != code:
            yield f"explain {flags} exits with {ran.returncode} after {outcomes}, want {want} counted rows and {remark!r}: {ran.stderr}"
