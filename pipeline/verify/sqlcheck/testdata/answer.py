"""Runs each line of stdin as SQL, and prints its rows as a line of JSON."""

import decimal
import json
import math
import re
import sqlite3
import struct
import sys
from collections.abc import Callable

Value = None | int | float | str | bytes


def strict(function: Callable[..., Value]) -> Callable[..., Value]:
    """Makes a function give NULL for NULL, as SQLite's own functions do."""
    return lambda *args: None if None in args else function(*args)


def regexp(pattern: str, text: str) -> bool:
    return re.search(pattern, text) is not None


def regexp_extract(text: str, pattern: str) -> str | None:
    found = re.search(pattern, text)
    return found[min(found.re.groups, 1)] if found else None


def regexp_replace(text: str, pattern: str, replacement: str) -> str:
    return re.sub(pattern, replacement, text)


def round_numeric(number: float, places: int) -> float:
    """Rounds the printed number, as PostgreSQL rounds a numeric. SQLite's round takes no negative places."""
    if math.isinf(number):
        return number
    exact = decimal.Context(prec=400, rounding=decimal.ROUND_HALF_UP)
    return float(exact.quantize(decimal.Decimal(repr(number)), decimal.Decimal(1).scaleb(-places)))


def round_aggregated(number: float, places: int) -> float:
    """Rounds to seven more places or to 15 digits first, as the manual says of aggregated values."""
    wanted = max(places, 0)
    kept = min(wanted + 7, 14 - decimal.Decimal(repr(number)).adjusted())
    return round_numeric(round_numeric(number, kept) if kept > wanted else number, places)


def split_part(text: str, separator: str, index: int) -> str | None:
    parts = text.split(separator)
    return parts[index] if -len(parts) <= index < len(parts) else None


def to_float(number: float) -> float:
    return float(struct.unpack("f", struct.pack("f", number))[0])


def hash_bytes(data: bytes) -> int:
    h = 0xCBF29CE484222325
    for byte in data:
        h = (h ^ byte) * 0x100000001B3 % 2**64
    for factor in (0xFF51AFD7ED558CCD, 0xC4CEB9FE1A85EC53):
        h = (h ^ h >> 33) * factor % 2**64
    return (h ^ h >> 33) >> 11


def hash_values(*values: None | int | str) -> int:
    """Follows the manual's description of hash. A missing value has a hash too."""
    result, *others = (hash_bytes(b"" if value is None else str(value).encode()) for value in values)
    for other in others:
        result = hash_bytes(struct.pack(">QQ", result, other))
    return result


class Collector:
    """The aggregate list. SQLite has no arrays, so it returns the JSON of its values as a blob."""

    def __init__(self) -> None:
        self.values: list[Value] = []

    def step(self, value: Value) -> None:
        self.values.append(value)

    def finalize(self) -> bytes | None:
        return ("[" + ",".join(map(encode, self.values)) + "]").encode() if self.values else None


def encode(value: Value) -> str:
    """JSON has no infinity, but it has numbers that no double holds."""
    if isinstance(value, bytes):
        return value.decode()
    return repr(value).replace("inf", "9e999") if isinstance(value, float) else json.dumps(value)


def main() -> None:
    db = sqlite3.connect(":memory:", cached_statements=0)
    db.execute("PRAGMA case_sensitive_like = ON")  # as in standard SQL
    for function in (regexp, regexp_extract, regexp_replace, round_aggregated, round_numeric, split_part, to_float):
        db.create_function(function.__name__, -1, strict(function), deterministic=True)
    db.create_function("hash", -1, hash_values, deterministic=True)
    db.create_aggregate("list", 1, Collector)  # type: ignore[arg-type]  # The stubs allow only integers.
    for line in sys.stdin:
        try:
            rows = db.execute(line).fetchall()
        except sqlite3.Error as error:
            sys.exit(f"SQLite {sqlite3.sqlite_version}: {error}: {line}")
        print("[" + ",".join("[" + ",".join(map(encode, row)) + "]" for row in rows) + "]")


if __name__ == "__main__":
    main()
