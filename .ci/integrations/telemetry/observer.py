"""One life of a program that reports another program's lifetime total with an observable counter of OpenTelemetry's SDK.

Its arguments are the totals that it observes, one for each export. It prints a line of JSON with the exports as the SDK's
OTLP exporter encodes them. Their start time is from this life, although the total is much older.
"""

import base64
import json
import sys
import time

from opentelemetry.exporter.otlp.proto.common.metrics_encoder import encode_metrics
from opentelemetry.metrics import Observation
from opentelemetry.sdk.metrics import MeterProvider
from opentelemetry.sdk.metrics.export import InMemoryMetricReader
from opentelemetry.sdk.resources import Resource


def main(totals: list[int]) -> None:
    reader = InMemoryMetricReader()
    meter = MeterProvider([reader], Resource({"service.name": "observer"})).get_meter("observer")  # the same series in each life
    meter.create_observable_counter("requests", [lambda _: [Observation(totals.pop(0))]])
    exports = []
    while totals:
        time.sleep(0.2)
        if data := reader.get_metrics_data():
            exports.append(base64.b64encode(encode_metrics(data).SerializeToString()).decode())
    print(json.dumps({"exports": exports}))


if __name__ == "__main__":
    main([int(n) for n in sys.argv[1:]])
