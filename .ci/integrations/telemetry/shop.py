"""One life of a program that counts orders and times them with OpenTelemetry's SDK, both cumulative and delta.

Its arguments are the name of the service and the number of orders before each export. It prints a line of JSON with the
orders, and the exports as the SDK's OTLP exporter encodes them.
"""

import base64
import json
import random
import sys
import time

from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.sdk.metrics import Counter, Histogram, MeterProvider
from opentelemetry.sdk.metrics.export import AggregationTemporality, InMemoryMetricReader
from opentelemetry.sdk.resources import Resource

BOUNDS = [0.25, 1, 2.5]


def main(service: str, counts: list[int]) -> None:
    readers = [InMemoryMetricReader({Counter: t, Histogram: t}) for t in (AggregationTemporality.CUMULATIVE, AggregationTemporality.DELTA)]
    meter = MeterProvider(readers, Resource({"service.name": service})).get_meter("shop")  # the same series in each life
    items, latency = meter.create_counter("items"), meter.create_histogram("latency", "s", explicit_bucket_boundaries_advisory=BOUNDS)
    draw, orders, exports = random.Random(sum(counts)), [], []
    for count in counts:
        for _ in range(count):
            route, amount, seconds = draw.choice(["/cart", "/pay"]), draw.randint(1, 5), draw.randint(0, 32) / 8
            items.add(amount, {"route": route})
            latency.record(seconds, {"route": route})
            orders.append({"route": route, "items": amount, "seconds": seconds})
        time.sleep(0.2)
        for reader in readers:
            if data := reader.get_metrics_data():
                exports.append(base64.b64encode(encode_metrics(data).SerializeToString()).decode())
    print(json.dumps({"bounds": BOUNDS, "orders": orders, "exports": exports}))


if __name__ == "__main__":
    main(sys.argv[1], [int(n) for n in sys.argv[2:]])
