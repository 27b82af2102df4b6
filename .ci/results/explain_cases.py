"""Random pipelines with messy records for explain.py, and what has to become of each row. Nothing here runs aggrun."""

import json
import random
from dataclasses import dataclass
from datetime import UTC, datetime

from harness import FOR_EVER, WORK, Object

# All times are in milliseconds since the epoch.
BEGIN = 1_767_225_600_000
MINUTE = 60_000
DURATION = 30 * MINUTE
PRICE_CHANGE = BEGIN + 13 * MINUTE
COUNTER_RESTART = BEGIN + 17 * MINUTE

WINDOWS = ["tumbling", "hopping", "rollups", "sessions", "spans"]
LAYOUTS = ["object", "array", "lines", "envelope"]
FEATURES = ["where", "unique", "derive", "lookup", "counters", "having", "top", "bad"]

# The customers of a case are easy to confuse. The large numbers are equal as doubles.
CUSTOMERS: list[list[str | int]] = [
    ["acme", "acme2", "Acme", "acme "],
    ["a,b", 'say "a"', "a\nb", "a=b"],
    ["=1+1", "-2", "-2+3", "@müller;株", "+49 30"],
    ["7", "007", "7.0", "7e0"],
    [2**60, 2**60 + 1, 2**60 + 2, -2**60],
]
NOTES = ["plain", "=SUM(A1:A9)", "+1", "-1", "@home", "\ttab", 'a "quote"', "a,b;c|d", "two\nlines", "dos\r\nlines", " padded", "back\\slash", "größe 🙂"]
# Each article has a tier, and a price before and after PRICE_CHANGE. The records also name one that is not listed.
PRICES = {"s1": ("gold", 0.1, 0.123456), "s2": ("gold", 19.99, -3.0), "s3": ("=basic", 0.0000007, 1234567.891)}
# A record with one of these defects gives all its rows that outcome. Unreadable rows must not be in any file.
DAMAGES = {"truncated": "unreadable", "mistyped": "bad", "timeless": "unreadable"}


def iso(time: int) -> str:
    return datetime.fromtimestamp(time / 1000, UTC).isoformat(timespec="milliseconds").replace("+00:00", "Z")


@dataclass
class Row:
    partition: int
    offset: int
    time: int
    outcome: str
    values: Object  # These include the derived fields and the columns of the lookup.


@dataclass
class Record:
    partition: int
    timestamp: int
    text: str


class Case:
    """One pipeline and its input. Any 20 consecutive seeds combine each kind of window with each layout of records."""

    def __init__(self, seed: int, prefix: str) -> None:
        self.seed = seed
        self.name = f"{prefix}-{seed}"
        self.random = random.Random(seed)
        self.window = WINDOWS[seed % len(WINDOWS)]
        self.layout = LAYOUTS[seed % len(LAYOUTS)]
        self.features = {feature for feature in FEATURES if self.random.random() < (0.3 if feature in ("having", "top") else 0.6)}
        self.customers = self.random.choice(CUSTOMERS)
        self.partitions = self.random.randint(1, 3)
        self.groups = ["customer", *self.random.choice(self.further_groups())]
        self.rows: list[Row] = []
        self.records: list[Record] = []
        self.draw_records()
        self.spans = self.draw_spans() if self.window == "spans" else []
        self.kept = self.random.choice([["job"], ["customer", "job"]])
        if self.window == "sessions" or (self.window == "spans" and set(self.groups) <= set(self.kept)):
            self.features.discard("top")  # aggrun refuses to rank windows that have only one result.

    def __str__(self) -> str:
        return f"seed {self.seed} ({', '.join([self.window, self.layout, *sorted(self.features)])})"

    def further_groups(self) -> list[list[str]]:
        choices = [[], ["region"]]
        if "lookup" in self.features and "counters" not in self.features:
            choices += [["tier"], ["region", "tier"]]
        return choices

    def draw_event(self, time: int, customer: str | int) -> Object:
        pick = self.random.choice
        meter = pick([1, 2])
        total = meter * (time - COUNTER_RESTART) + (10**9 if time < COUNTER_RESTART else 0)
        event = {
            "at": time, "id": 2**62 + time, "customer": customer, "region": pick(["eu", "eu", "us", None]), "meter": f"m{meter}",
            "kind": pick(["call"] * 6 + ["test", None]), "sku": pick([*PRICES, "unlisted"]), "private": "no spec uses this",
            # Quarters add up exactly, so that `having` and `top` do not depend on the order of a sum.
            "qty": pick([None, 0, 10**12 + 0.25] + [self.random.randint(-200, 400) / 4] * 12),
            "total": pick([None] + [total] * 5), "note": pick([None] + [f"{note} #{time}" for note in NOTES]),
        }
        return {name: value for name, value in event.items() if value is not None or pick([True, False])}

    def draw_events(self, times: list[int], partition: int) -> list[Object]:
        """Draws the events of one record. A counter's samples stay in one partition, and an envelope has one customer."""
        customers = self.customers[partition::self.partitions] if "counters" in self.features else self.customers
        if self.layout == "envelope":
            customers = [self.random.choice(customers)]
        return [self.draw_event(time, self.random.choice(customers)) for time in times]

    def draw_records(self) -> None:
        # The times are distinct and slightly out of order. Some lie on the bounds of windows, or just before them.
        edges = {BEGIN + minute * MINUTE - before for minute in range(1, 30) for before in (0, 1)}
        times = sorted(edges | set(self.random.sample(range(BEGIN, BEGIN + DURATION), 300)))
        times.sort(key=lambda time: time + self.random.randrange(20_000))
        sent: list[tuple[int, list[Object]]] = []
        while times:
            size = 1 if self.layout == "object" else self.random.randint(1, 4)
            partition = self.random.randrange(self.partitions)
            events = self.draw_events(times[:size], partition)
            del times[:size]
            if "bad" in self.features and self.random.random() < 0.05:
                self.append(partition, events, self.random.choice(list(DAMAGES)))
                continue
            if sent and self.random.random() < 0.15:
                # The first use of this id may be in another window or partition, or by another customer.
                events[-1]["id"] = self.random.choice(sent)[1][0]["id"]
            self.append(partition, events)
            sent.append((partition, events))
            if self.random.random() < 0.1:
                self.append(*self.random.choice(sent[-3:]))

    def append(self, partition: int, events: list[Object], damage: str | None = None) -> None:
        offset = sum(record.partition == partition for record in self.records)
        written = [event | {"at": iso(event["at"])} for event in events]
        if damage == "mistyped":
            written[-1] |= {"kind": "call", "qty": "many"}
        if damage == "timeless":
            written[-1] |= {"kind": "call", "at": "soon"}
        text = self.encode(written)
        if damage == "truncated":
            text = text[:-4]
        self.records.append(Record(partition, max(event["at"] for event in events), text))
        for event in events:
            outcome = DAMAGES[damage] if damage else self.outcome(partition, event)
            self.rows.append(Row(partition, offset, event["at"], outcome, enriched(event)))

    def encode(self, events: list[Object]) -> str:
        if self.layout == "array":
            return json.dumps(events)
        if self.layout == "envelope":
            items = [{name: value for name, value in event.items() if name != "customer"} for event in events]
            return json.dumps({"account": events[0]["customer"], "items": items})
        return "\n".join(json.dumps(event, ensure_ascii=False) for event in events)

    def outcome(self, partition: int, event: Object) -> str:
        if "where" in self.features and event.get("kind") != "call":
            return "filtered"
        seen = any(row.partition == partition and row.outcome == "counted" and row.values["id"] == event["id"] for row in self.rows)
        return "duplicate" if seen and "unique" in self.features else "counted"

    def draw_spans(self) -> list[Object]:
        """Draws spans that overlap or leave gaps, in the order of their ends."""
        starts = self.random.sample(range(BEGIN, BEGIN + DURATION - 6 * MINUTE, MINUTE // 2), 8)
        spans: list[Object] = [
            {"job": f"j{n}", "customer": self.random.choice(self.customers), "began": start, "ended": start + self.random.randint(2, 6) * MINUTE}
            for n, start in enumerate(starts)
        ]
        return sorted(spans, key=lambda span: span["ended"])

    def group_of(self, row: Row) -> tuple[object, ...]:
        return tuple(row.values.get(name) for name in self.groups)

    def sinks(self) -> dict[str, str | None]:
        """Returns each sink with the value of --window that selects it."""
        if self.window == "rollups":
            return {f"{self.name}-{size}": size for size in ("5m", "15m", "1mo")}
        return {f"{self.name}-out": None}

    def columns(self) -> list[str]:
        """Returns the fields that the spec uses, apart from the time."""
        used = {"where": ["kind"], "unique": ["id"], "derive": ["net"], "lookup": ["sku", "article.price"], "counters": ["meter", "total"]}
        if "tier" in self.groups:
            used["lookup"].append("article.tier")
        return [*self.groups, "qty", "note", *(name for feature in sorted(self.features) for name in used.get(feature, []))]

    def aggregates(self) -> dict[str, tuple[str, str]]:
        """Returns each aggregate as the spec and as SQL write it."""
        found = {
            "units": ("sum(qty)", "sum(qty)"), "lowest": ("min(qty)", "min(qty)"), "typical": ("mean(qty)", "avg(qty)"),
            "known": ("count(qty)", "count(qty)"), "remark": ("last(note)", 'arg_max(note, "$time")'),
        }
        if "derive" in self.features:
            found["net_units"] = ("sum(net)", "sum(net)")
        if "lookup" in self.features:
            found["cost"] = ("sum(abs(qty * article.price))", 'sum(abs(qty * "article.price"))')
        return found

    def source(self) -> Object:
        source: Object = {"topics": self.name, "format": "json", "time": "at"}
        if self.layout == "envelope":
            source |= {"within": "items", "map": {"$record.account": "customer"}}
        if "where" in self.features:
            source["where"] = 'kind == "call"'
        if "unique" in self.features:
            source["unique"] = {"by": "id", "within": "1h"}
        if "derive" in self.features:
            source["derive"] = {"net": "qty * 2 - 1"}
        if "lookup" in self.features:
            source["lookup"] = {"article": {"file": "prices.csv", "key": "sku", "since": "since"}}
        if "tier" in self.groups:
            source.setdefault("derive", {})["tier"] = "article.tier"
        return source

    def window_settings(self) -> Object:
        settings: dict[str, Object] = {
            "hopping": {"size": "6m", "advance": "2m"},
            "sessions": {"session": "90s"},
            "spans": {"from": f"{self.name}-spans", "start": {"field": "began", "unit": "ms"}, "end": {"field": "ended", "unit": "ms"},
                      "keep": self.kept, "wait": "10m", "overlap": True},
        }
        # The grace period is just long enough that no row is late.
        newest = lag = 0
        for row in self.rows:
            newest = max(newest, row.time)
            lag = max(lag, newest - row.time)
        return settings.get(self.window, {"size": "5m"}) | {"grace": f"{lag + 1}ms"}

    def pipeline(self) -> Object:
        pipeline: Object = {
            "source": self.source(), "group_by": self.groups, "window": self.window_settings(), "idle": "off", "on_error": "skip",
            "aggregates": {name: formula for name, (formula, _) in self.aggregates().items()},
            "sink": {"topic": f"{self.name}-out", "timestamps": True, "partitions": 1, "config": FOR_EVER},
        }
        if self.window == "rollups":
            pipeline["rollups"] = ["15m", "1mo"]
            pipeline["sink"]["topic"] = self.name + "-{size}"
        if "counters" in self.features:
            pipeline |= {"series": "meter"} | ({} if self.window == "sessions" else {"max_gap": "100d"})
            pipeline["aggregates"] |= {"growth": "increase(total) ?? 0", "held": "integral(abs(qty)) ?? 0"}
        if "having" in self.features:
            pipeline["having"] = "units > 100"
        if "top" in self.features:
            pipeline["top"] = {"n": 2, "by": "units"}
        return pipeline


def enriched(event: Object) -> Object:
    tier, before, after = PRICES.get(event["sku"], (None, None, None))
    net = None if event.get("qty") is None else event["qty"] * 2 - 1
    return event | {"net": net, "tier": tier, "article.tier": tier, "article.price": before if event["at"] < PRICE_CHANGE else after}


def write_prices() -> None:
    lines = [f"{sku},{tier},{before},\n{sku},{tier},{after},{iso(PRICE_CHANGE)}\n" for sku, (tier, before, after) in PRICES.items()]
    (WORK / "prices.csv").write_text("sku,tier,price,since\n" + "".join(lines))
