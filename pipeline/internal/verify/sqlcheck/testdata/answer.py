"""Runs each line of stdin as SQL, and prints its rows as a line of JSON."""

import json
import re
import sqlite3
import struct
import sys
from collections.abc import Callable

Value = None | int | float | str


def strict(function: Callable[..., Value]) -> Callable[..., Value]:
    """Makes a function give NULL for NULL, as SQLite's own functions do."""
    return lambda *args: None if None in args else function(*args)


def regexp(pattern: str, text: str) -> bool:
    return re.search(pattern, text) is not None


def regexp_extract(text: str, pattern: str) -> str | None:
    found = re.search(pattern, text)
    return found[min(found.re.groups, 1)] if found else None


def split_part(text: str, separator: str, index: int) -> str | None:
    parts = text.split(separator)
    return parts[index] if -len(parts) <= index < len(parts) else None


def to_float(number: float) -> float:
    return float(struct.unpack("f", struct.pack("f", number))[0])


def encode(value: Value) -> str:
    """JSON has no infinity, but it has numbers that no double holds."""
    return repr(value).replace("inf", "9e999") if isinstance(value, float) else json.dumps(value)


def main() -> None:
    db = sqlite3.connect(":memory:", cached_statements=0)
    for function in (regexp, regexp_extract, split_part, to_float):
        db.create_function(function.__name__, -1, strict(function), deterministic=True)
    for line in sys.stdin:
        try:
            rows = db.execute(line).fetchall()
        except sqlite3.Error as error:
            sys.exit(f"SQLite {sqlite3.sqlite_version}: {error}: {line}")
        print("[" + ",".join("[" + ",".join(map(encode, row)) + "]" for row in rows) + "]")


if __name__ == "__main__":
    main()
