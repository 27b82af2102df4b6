"""Fills two topics with arrays of 6 and 3,024 elements. They have gaps, change their length, and one has an outlier."""

import json
import math
import os
import time
from typing import Any

from confluent_kafka import Producer
from confluent_kafka.admin import AdminClient, NewTopic

SECONDS = 60


def force(second: int) -> list[float | None]:
    """Returns the forces on six pads. The third sensor fails for a while, and later the last two are unplugged."""
    pads: list[float | None] = [round(40 + 3 * i + 6 * math.sin(second / 5 + i), 2) for i in range(6)]
    if 10 <= second < 16:
        pads[2] = None
    return pads[:4] if 40 <= second < 48 else pads


def height(second: int) -> list[float | None]:
    """Returns the heights of a surface. The array grows, element 700 fails, and element 2001 becomes an outlier."""
    points: list[float | None] = [round(math.sin(i / 400 + second / 9), 3) for i in range(2400 if second < 12 else 3024)]
    if 15 <= second < 25:
        points[700] = None
    if second >= 45:
        points[2001] = 3
    return points


def main() -> None:
    client: dict[str, Any] = {"bootstrap.servers": os.environ["AGGRUN_BROKERS"], "log_level": 3}
    admin = AdminClient(client)
    for created in admin.create_topics([NewTopic("mirror.pads", 1), NewTopic("mirror.surface", 1)]).values():
        created.result()
    producer = Producer(client)
    start = int(time.time()) - SECONDS - 5
    for second in range(SECONDS):
        if 28 <= second < 32:  # These windows have no records.
            continue
        for step in -1, 1:  # The minimum is then 1 below the mean, and the maximum 1 above it.
            for topic, name, array in ("mirror.pads", "force", force(second)), ("mirror.surface", "height", height(second)):
                shifted = [None if x is None else x + step for x in array]
                producer.produce(topic, json.dumps({"stamp": start + second + 0.5 + step / 4, name: shifted}))
    if producer.flush(120):
        raise SystemExit("the broker did not take all records")


main()
