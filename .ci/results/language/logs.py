"""Runs the examples access-log and syslog on a real Kafka, with messy lines that cross New Year.

The generator counts what it writes, so nothing has to parse a line to know the right results.
"""

import random
import uuid
from collections import Counter, defaultdict
from collections.abc import Callable
from datetime import datetime
from typing import NamedTuple
from zoneinfo import ZoneInfo

import comparison
import harness
from harness import expect

OPTIONS = harness.options(lines=100_000, seed=1)
BERLIN = ZoneInfo("Europe/Berlin")
START = int(datetime(2025, 12, 31, 23, 30, tzinfo=BERLIN).timestamp())
DURATION = 3600  # seconds
dice = random.Random(OPTIONS.seed)


class Line(NamedTuple):
    text: bytes
    group: str | None
    sums: dict[str, int]


def access_line(at: datetime) -> Line:
    number = dice.randrange(10**6)
    request, route = dice.choice([
        (f"GET /users/{number}?tab=1 HTTP/1.1", "/users/:id"),
        (f"GET /users/{uuid.UUID(int=dice.getrandbits(128))} HTTP/2.0", "/users/:id"),
        (f"POST /users/{number}/orders/{number} HTTP/1.1", "/users/:id/orders/:id"),
        ('GET /search?q=\\" 500 1 \\"&a[]=1 HTTP/1.1', "/search"),
        ("GET /2fa HTTP/1.1", "/2fa"),
        ("HEAD / HTTP/1.0", "/"),
        ("\\x16\\x03\\x01", "other"),
        ("", "other"),
    ])
    client = dice.choice(["203.0.113.7", "2001:db8::17"])
    user = dice.choice(["-", "ada", "a b c 500 7", "[a", '""', "a[b]", "[2025-01-01T00:00:00Z]"])
    status = dice.choice([200, 200, 304, 404, 500, 503])
    size = dice.choice([0, number])
    agent = dice.choice(["curl/8.5", 'a \\"quoted\\" [agent] 500 1', "café"])
    text = f'{client} - {user} [{at:%d/%b/%Y:%H:%M:%S %z}] "{request}" {status} {size or "-"} "-" "{agent}"'
    return Line(text.encode(dice.choice(["utf-8", "latin-1"])), route, {"errors": status >= 500, "bytes_sent": size})


def syslog_line(at: datetime) -> Line:
    priority = dice.randrange(192)
    host = dice.choice(["web-1", "db.example.org", "192.0.2.1", "2001:db8::1"])
    clock = f"{at:%b} {at.day:2} {at:%H:%M:%S}"
    message = dice.choice(["done", "failed at Jan  5 10:00:00 on host-9", "exception\n\tat Main.run(Main.java:7)"])
    header, group = dice.choice([
        (f"{clock} {host} sshd[812]:", host),
        (f"1 {at.isoformat()} {host} postgres 77 - -", host),
        (f"{at:%b %d %Y %H:%M:%S} {host} : %ASA-6-302013:", host),
        (f"{clock} dnsmasq[{priority}]:", None),
    ])
    return Line(f"<{priority}>{header} {message}".encode(), group, {"errors": priority % 8 <= 3})


def check(example: str, sink: str, group: str, draw: Callable[[datetime], Line]) -> None:
    name = harness.unique(example)
    text = (harness.ROOT / "examples" / example / "pipeline.yaml").read_text()
    spec = harness.WORK / f"{name}.yaml"
    spec.write_text(text.replace(f"topics: {example}", f"topics: {name}").replace(f"sink: {sink}", f"sink: {name}-out"))
    totals: dict[tuple[int, str | None], Counter[str]] = defaultdict(Counter)
    with harness.cleaning_up(name):
        harness.create_topics([name, f"{name}-out"], 3, harness.FOR_EVER)
        producer = harness.producer({"queue.buffering.max.messages": OPTIONS.lines})
        for i in range(OPTIONS.lines):
            second = START + DURATION * i // OPTIONS.lines
            line = draw(datetime.fromtimestamp(second, BERLIN))
            totals[second // 60 * 60 + 30, line.group].update(line.sums | {"count": 1})
            producer.produce(name, line.text + dice.choice([b"", b"\n", b"\r\n"]), partition=i % 3, timestamp=(second + 2) * 1000)
        expect(producer.flush(harness.PATIENCE) == 0, "records were not written")
        log = harness.run_to_end(spec, "--group", name, "--log-level", "warn")
        expect("WARN" not in log, f"{example} has to run without warnings\n{log}")
        want = [{"time": middle, group: value, **sums} for (middle, value), sums in totals.items()]
        comparison.compare(f"{example}, {OPTIONS.lines} lines", comparison.results_without_warnings(f"{name}-out"), want, [group])


if __name__ == "__main__":
    check("access-log", "routes-1m", "route", access_line)
    check("syslog", "hosts-1m", "host", syslog_line)
