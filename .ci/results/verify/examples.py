"""Computes what each folder of examples/ must give, by hand so to say, and compares it with its expected.jsonl.

Nothing is shared with aggrun: no spec is read, each example's rules are written out below, and every statistic is the
statistics module's or math's. It needs Python alone.
"""

import json
import math
import shlex
import statistics
import sys
from collections import defaultdict
from collections.abc import Iterator
from datetime import datetime, timedelta
from pathlib import Path
from zoneinfo import ZoneInfo

from quartile import quartile

EXAMPLES = Path(__file__).resolve().parents[3] / "examples"
TOLERANCE = 1e-12


def load(folder, file):
    path = EXAMPLES / folder / file
    return [json.loads(line) for line in path.read_text().splitlines()] if path.exists() else []


OPERATIONS = {
    "min": min, "q1": lambda v: quartile(v, 1), "mean": statistics.mean, "median": statistics.median, "stdev": statistics.stdev,
    "q3": lambda v: quartile(v, 3), "max": max,
}


def operations(names, field, values, least=1):
    """<operation>_<field> of values in event time order, None for a missing one."""
    values = [v for v in values if v is not None]

    def one(name):
        if name == "count":
            return len(values)
        if len(values) < least or name == "stdev" and len(values) == 1:
            return None
        return OPERATIONS[name](values)

    return {f"{name}_{field}": one(name) for name in names}


def windows(records, size, advance=None, time=lambda r: r["timestamp"]):
    """(start, records in event time order) of each window that has any; ms."""
    advance = advance or size
    found = defaultdict(list)
    for r in sorted(records, key=time):
        start = time(r) // advance * advance
        while start + size > time(r):
            found[start].append(r["value"])
            start -= advance
    return sorted(found.items())


def result(topic, key, start, size, rows, fields, group=None):
    value = {"time": (start + size / 2) / 1000, "window_size": size / 1000, "count": len(rows)}
    return {"topic": topic, "key": key, "timestamp": start + size // 2, "value": value | (group or {}) | fields}


def column(rows, field):
    return [r.get(field) for r in rows]


def present(values):
    return [v for v in values if v is not None]


def mean(values):
    return statistics.fmean(values) if values else None


def of_topic(records, topic):
    return [r for r in records if r["topic"] == topic]


def seed():
    records = load("seed", "input.jsonl")
    for topic in ("example-000", "example-001"):
        for start, rows in windows(of_topic(records, topic), 1000):
            fields = {}
            for name in ("value0", "value1"):
                fields |= operations(OPERATIONS, name, column(rows, name))
            yield result(topic + "-aggregated", topic, start, 1000, rows, fields)


def minutes():
    results = []
    for start, rows in windows(load("minutes", "input.jsonl"), 1000):
        fields = operations(["min", "max"], "value0", column(rows, "value0"))
        results.append(result("example-000-aggregated", "example-000", start, 1000, rows, fields))
    yield from results
    for start, rows in windows(results, 60_000):
        fields = {}
        for name in ("min_value0", "max_value0"):
            fields |= operations(["min", "max"], name, column(rows, name))
        yield result("example-000-minutes", "minutes", start, 60_000, rows, fields)


def many_topics():
    records = load("many-topics", "input.jsonl")
    for topic in ("mount-000", "mount-001"):
        for start, rows in windows(of_topic(records, topic), 1000):
            fields = {}
            for name, field in {"azimuth": "value0", "elevation": "value1", "value2": "value2"}.items():
                fields |= operations(["min", "mean", "stdev", "max"], name, column(rows, field))
            yield result(topic + "-aggregated", topic, start, 1000, rows, fields)
    for start, rows in windows(of_topic(records, "dome"), 10_000):
        fields = operations(["median", "q1", "q3", "count"], "position", column(rows, "position"), least=2)
        yield result("dome-aggregated", "dome", start, 10_000, rows, fields)


def fan_in():
    renamed = {("weather", "temperature"): "outside", ("dome", "temperature"): "inside"}
    records = load("fan-in", "input.jsonl")
    for r in records:
        r["value"] = {renamed.get((r["topic"], name), name): v for name, v in r["value"].items()}
    for start, rows in windows(records, 10_000):
        fields = {}
        for name in ("outside", "pressure", "inside", "glass"):
            fields |= operations(["mean", "max"], name, column(rows, name))
        inside, outside = (mean(present(column(rows, name))) for name in ("inside", "outside"))
        doors = present(column(rows, "open"))
        fields["difference"] = None if inside is None or outside is None else inside - outside
        fields["share_open"] = sum(doors) / len(doors) if doors else None
        yield result("observatory-10s", "observatory", start, 10_000, rows, fields)


def group_by_index():
    for start, rows in windows(load("group-by-index", "input.jsonl"), 1000):
        for index in {r["salIndex"] for r in rows}:
            mine = [r for r in rows if r["salIndex"] == index]
            values = present(column(mine, "temperature"))
            fields = operations(["mean", "min", "max"], "temperature", values)
            fields["n"] = len(values)
            fields["freezing"] = sum(v < 0 for v in values)
            fields["names"] = len(set(present(column(mine, "sensorName"))))
            yield result("ess-aggregated", json.dumps([index]), start, 1000, mine, fields, {"salIndex": index})


def wind_vector():
    records = [r for r in load("wind-vector", "input.jsonl") if r["value"]["speed"] >= 0]
    for start, rows in windows(records, 10_000):
        vectors = [
            (r["speed"] * math.sin(math.radians(r["direction"])), r["speed"] * math.cos(math.radians(r["direction"])))
            for r in rows
            if r["direction"] is not None
        ]
        east, north = (statistics.fmean(v) for v in zip(*vectors))
        fields = {
            "speed": math.hypot(east, north),
            "direction": (math.degrees(math.atan2(east, north)) + 360) % 360,
            "steadiness": math.hypot(east, north) / statistics.fmean(math.hypot(*v) for v in vectors),
            "gust": max(column(rows, "speed")),
        }
        yield result("wind-aggregated", "wind", start, 10_000, rows, fields)


def outlier_fraction():
    for start, rows in windows(load("outlier-fraction", "input.jsonl"), 10_000):
        values = present(column(rows, "temperature"))
        fields = {
            "outliers": sum(abs(v - 8) > 2 for v in values) / len(rows),
            "missing": (len(rows) - len(values)) / len(rows),
            "typical": statistics.median(values) if values else None,
            "trimmed": mean([min(max(v, 6), 10) for v in values]),
            "spread": (quartile(values, 3) - quartile(values, 1)) / 1.349 if values else None,
            "farthest": max((abs(v - 8) for v in values), default=-1),
        }
        yield result("mirror-aggregated", "mirror", start, 10_000, rows, fields)


def hopping_mean():
    measured = lambda r: r["value"]["measured"]
    records = load("hopping-mean", "input.jsonl")
    early, later = records[:9], records[9:]
    closed = measured(early[-1]) - 3000  # the slower partition, less grace
    of = dict(windows(early, 10_000, 5000, measured))
    for start, rows in windows(early + later, 10_000, 5000, measured):
        if start + 10_000 <= closed:
            rows = of[start]
        values = present(column(rows, "fwhm"))
        fields = {"mean_fwhm": mean(values), "count_fwhm": len(values)}
        yield result("seeing-mean", "seeing", start, 10_000, rows, fields)


def lorawan():
    def measured(r):
        text = r["value"]["uplink_message"]["received_at"]
        return datetime.fromisoformat(text[:23] + "+00:00").timestamp() * 1000

    for start, rows in windows(load("lorawan", "input.jsonl"), 300_000, time=measured):
        for device in {r["end_device_ids"]["device_id"] for r in rows}:
            mine = [r["uplink_message"]["decoded_payload"] for r in rows if r["end_device_ids"]["device_id"] == device]
            fields = {}
            for name, field in {"temperature": "TempC_SHT", "humidity": "Hum_SHT", "BatV": "BatV"}.items():
                values = [float(r[field]) for r in mine]
                fields |= operations(["mean", "min", "max"], name, [None if math.isnan(v) else v for v in values])
            yield result("lorawan-climate", json.dumps([device]), int(start), 300_000, mine, fields, {"device": device})


def trips() -> Iterator[dict]:
    found: dict[str, list[list[dict]]] = defaultdict(list)
    for r in sorted(load("trips", "input.jsonl"), key=lambda r: r["timestamp"]):
        mine = found[r["value"]["vehicle"]]
        if not mine or r["timestamp"] - mine[-1][-1]["timestamp"] >= 300_000:
            mine.append([])
        mine[-1].append(r)
    for vehicle, mine in found.items():
        for trip in mine:
            start, end, rows = trip[0]["timestamp"], trip[-1]["timestamp"], [r["value"] for r in trip]
            fields = operations(["mean", "max"], "speed", column(rows, "speed"))
            fields |= {"window_start": start / 1000, "window_end": end / 1000, "km": rows[-1]["odometer"] - rows[0]["odometer"]}
            yield result("vehicle-trips", json.dumps([vehicle]), start, end - start, rows, fields, {"vehicle": vehicle})


def gateways():
    readings = [
        r | {"value": reading | {"site": r["value"]["site"], "device": device["id"]}}
        for r in load("gateways", "input.jsonl") for device in r["value"]["devices"] for reading in device["readings"]
    ]
    for start, rows in windows(readings, 10_000, time=lambda r: r["value"]["at"] * 1000):
        for site, device in {(r["site"], r["device"]) for r in rows}:
            mine = [r for r in rows if (r["site"], r["device"]) == (site, device)]
            key, fields = json.dumps([site, device], separators=(",", ":")), operations(["mean", "max"], "bar", column(mine, "bar"))
            yield result("gateways-aggregated", key, int(start), 10_000, mine, fields, {"site": site, "device": device})


def tags():
    def series(r):
        return json.dumps([r["name"], r["tags"]], sort_keys=True, separators=(",", ":"))

    for start, rows in windows(load("tags", "input.jsonl"), 60_000, time=lambda r: r["value"]["timestamp"] * 1000):
        for key in {series(r) for r in rows}:
            mine = [r["fields"] for r in rows if series(r) == key]
            fields = {}
            for field in ("usage_idle", "used_percent"):
                fields |= operations(["mean", "max"], f"fields_{field}", column(mine, field))
            yield result("telegraf-1m", key, start, 60_000, mine, fields, dict(zip(("name", "tags"), json.loads(key))))


def telegraf():
    points = []
    for r in load("telegraf", "input.jsonl"):
        for line in r["value"].splitlines():
            series, fields, *at = line.replace("\\ ", "\0").split(" ")
            measurement, *pairs = series.replace("\0", " ").split(",")
            numbers = {k: float(v.rstrip("i")) for k, v in (f.split("=") for f in fields.split(",")) if v[0] != '"'}
            key = json.dumps([measurement, dict(p.split("=") for p in pairs)], separators=(",", ":"))
            points.append({"timestamp": int(at[0]) // 10**6 if at else r["timestamp"], "value": numbers | {"key": key}})
    for start, rows in windows(points, 60_000):
        for key in {r["key"] for r in rows}:
            mine = [r for r in rows if r["key"] == key]
            fields = {}
            for field in ("usage_idle", "free"):
                fields |= operations(["mean", "max"], field, column(mine, field))
            yield result("telegraf-1m", key, start, 60_000, mine, fields, dict(zip(("measurement", "tags"), json.loads(key))))


def opentelemetry():
    points = []
    for r in load("opentelemetry", "input.jsonl"):
        (of,) = r["value"]["resourceMetrics"]
        host = of["resource"]["attributes"][0]["value"]["stringValue"]
        for p in of["scopeMetrics"][0]["metrics"][0]["gauge"]["dataPoints"]:
            if p["attributes"][1]["value"]["stringValue"] == "user":
                points.append({"timestamp": int(p["timeUnixNano"]) // 10**6, "value": {"host": host, "value": p.get("asDouble")}})
    for start, rows in windows(points, 60_000):
        for host in {r["host"] for r in rows}:
            mine = [r for r in rows if r["host"] == host]
            fields = operations(["count", "mean", "max"], "value", column(mine, "value"))
            yield result("cores-1m", json.dumps([host]), start, 60_000, mine, fields, {"host": host})


def debezium():
    changes = [r | {"value": r["value"]["payload"]["after"]} for r in load("debezium", "input.jsonl") if r["value"]]
    present = [r for r in changes if r["value"]]
    for start, rows in windows(present, 60_000, time=lambda r: r["value"]["measured"] / 1000):
        for tank in {r["tank"] for r in rows}:
            mine = [r for r in rows if r["tank"] == tank]
            fields = operations(["mean", "max"], "level", column(mine, "level")) | operations(["mean", "max"], "flow", column(mine, "flow"))
            yield result("plant.public.tanks-aggregated", json.dumps([tank]), int(start), 60_000, mine, fields, {"tank": tank})


def orders() -> Iterator[dict]:
    """How the table itself changes in each window."""
    table: dict[int, float] = {}
    for start, rows in windows(load("orders", "input.jsonl"), 60_000):
        revenue, size = sum(table.values()), len(table)
        for change in rows:
            if change["after"]:
                table[change["after"]["id"]] = change["after"]["amount"]
            else:
                del table[change["before"]["id"]]
        fields = {"revenue": sum(table.values()) - revenue, "orders": len(table) - size}
        yield result("revenue", "revenue", start, 60_000, [r for r in rows if r["op"] != "r"], fields)


def mirrored():
    for start, rows in windows(load("mirrored", "input.jsonl"), 60_000, time=lambda r: r["value"]["measured"]):
        yield result("site.weather-aggregated", "site.weather", start, 60_000, rows, operations(["mean", "min", "max"], "temp", column(rows, "temp")))


def by_minute(folder: str, sink: str, group: str, defaults: dict[str, float | None]) -> Iterator[dict]:
    """count, mean and max of each group; defaults has the fields, and what each is in a record that lacks it."""
    for start, rows in windows(load(folder, "input.jsonl"), 60_000, time=lambda r: int(datetime.fromisoformat(r["value"]["at"]).timestamp()) * 1000):
        for name in {r[group] for r in rows}:
            mine = [defaults | r for r in rows if r[group] == name]
            fields: dict[str, object] = {}
            for field in defaults:
                fields |= operations(["count", "mean", "max"], field, column(mine, field))
            yield result(sink, json.dumps([name]), start, 60_000, mine, fields, {group: name})


def protobuf() -> Iterator[dict]:
    return by_minute("protobuf", "press-1m", "machine", {"force": 0, "oil_temp": None})


def json_schema() -> Iterator[dict]:
    return by_minute("json-schema", "meters-1m", "meter", {"power": None, "voltage": None})


def compact(*group: str | None) -> str:
    return json.dumps(group, separators=(",", ":"))


def bit_rate() -> Iterator[dict]:
    last: dict = {}
    steps = []
    for r in load("bit-rate", "input.jsonl"):
        v, at = r["value"], r["timestamp"]
        since, before = last.get((v["host"], v["port"]), (at, v["rx_bytes"]))
        last[v["host"], v["port"]] = at, v["rx_bytes"]
        steps.append(r | {"value": v | {"step": v["rx_bytes"] - (before if v["rx_bytes"] >= before else 0), "seconds": (at - since) / 1000}})
    for start, rows in windows(steps, 60_000):
        for host in {r["host"] for r in rows}:
            own = [r for r in rows if r["host"] == host]
            ports = [[r for r in own if r["port"] == port and r["seconds"]] for port in {r["port"] for r in own}]
            rates = [8 * sum(column(port, "step")) / sum(column(port, "seconds")) for port in ports if port]
            fields = {"bytes": sum(column(own, "step")), "bits_per_second": sum(rates) if rates else None}
            yield result("traffic-1m", compact(host), start, 60_000, own, fields, {"host": host})


def today() -> Iterator[dict]:
    for start, rows in windows(load("today", "input.jsonl"), 86_400_000):
        for shop in sorted({r["shop"] for r in rows}):
            amounts = [r["amount"] for r in rows if r["shop"] == shop]
            yield result("revenue", compact(shop), start, 86_400_000, amounts, {"revenue": sum(amounts)}, {"shop": shop})


def totals() -> Iterator[dict]:
    zone, windows = ZoneInfo("Europe/Berlin"), defaultdict(list)
    for record in load("totals", "input.jsonl"):
        day = datetime.fromtimestamp(record["timestamp"] / 1000, zone).replace(hour=0, minute=0, second=0)
        month = day.replace(day=1)
        for size, start, end in (("1d", day, day + timedelta(days=1)), ("1mo", month, (month + timedelta(days=31)).replace(day=1))):
            windows[size, int(start.timestamp() * 1000), int(end.timestamp() * 1000), record["value"]["shop"]].append(record["value"]["amount"])
    for (size, start_ms, end_ms, shop), amounts in sorted(windows.items()):
        yield result(f"sales-{size}", compact(shop), start_ms, end_ms - start_ms, amounts, {"revenue": sum(amounts), "largest": max(amounts)}, {"shop": shop})


def resent() -> Iterator[dict]:
    readings = {(r["value"]["meter"], r["value"]["seq"]): r["value"] for r in load("resent", "input.jsonl")}
    for hour, meter in sorted({(r["at"] // 3600, r["meter"]) for r in readings.values()}):
        own = [r["litres"] for r in readings.values() if (r["at"] // 3600, r["meter"]) == (hour, meter)]
        yield result("water-1h", compact(meter), hour * 3_600_000, 3_600_000, own, {"litres": sum(own)}, {"meter": meter})


def energy() -> Iterator[dict]:
    records = load("energy", "input.jsonl")
    for start in range(records[0]["timestamp"], records[-1]["timestamp"], 3_600_000):
        for plug in ("heater", "kettle"):
            own = {r["timestamp"]: r["value"]["watts"] for r in records if r["value"]["plug"] == plug}
            watts = [own[max(t for t in own if t <= at)] for at in range(max(start, min(own)), start + 3_600_000, 1000)]
            fields = {"kwh": sum(watts) / 3.6e6, "mean_watts": mean(watts), "minutes_on": sum(w > 0 for w in watts) / 60}
            rows = [t for t in own if start <= t < start + 3_600_000]
            yield result("energy-1h", compact(plug), start, 3_600_000, rows, fields, {"plug": plug})


def tariffs() -> Iterator[dict]:
    """What the house used, by its README: the readings are not looked at."""
    thursday = int(datetime(2026, 1, 1, 0, 1, tzinfo=ZoneInfo("America/Los_Angeles")).timestamp() * 1000)
    for day, (readings, kwh, peak) in enumerate([(1, 0, 0), (24, 28, 8), (24, 27, 0)]):
        fields = {"kwh": kwh, "peak_kwh": peak, "dollars": 0.5 * peak + 0.25 * (kwh - peak)}
        yield result("bills-1d", compact("house"), thursday + day * 86_400_000, 86_400_000, range(readings), fields, {"meter": "house"})


def spot_prices() -> Iterator[dict]:
    """What the house used and what each hour cost, by its README: neither the readings nor the table are looked at."""
    hour, day = 3_600_000, 86_400_000
    monday = int(datetime(2026, 1, 5, 0, 1, tzinfo=ZoneInfo("Europe/Berlin")).timestamp() * 1000)
    used = [0.5] * 6 + [1] * 11 + [3] * 3 + [1] * 4
    prices = [0.10] * 6 + [0.25] * 11 + [0.50] * 3 + [0.25] * 2 + [0.10] * 2
    key, group = compact("house"), {"meter": "house"}
    for i, kwh in enumerate([0, *used], -1):  # The first reading only sets the baseline.
        yield result("usage-1h", key, monday + i * hour, hour, [kwh], {"kwh": kwh}, group)
    yield result("bills-1d", key, monday - day, day, [0], {"kwh": 0, "cost": 0}, group)
    cost = sum(kwh * price for kwh, price in zip(used, prices, strict=True))
    yield result("bills-1d", key, monday, day, used, {"kwh": sum(used), "cost": cost}, group)


def sites() -> Iterator[dict]:
    """The tables are written out here. The business price changes between the two days."""
    first = int(datetime(2026, 1, 31, tzinfo=ZoneInfo("Europe/Berlin")).timestamp() * 1000)
    site_of = {"007": "bakery", "008": "bakery", "120": "office"}
    for start, business in [(first, 0.25), (first + 86_400_000, 0.30)]:
        rows = in_span(load("sites", "input.jsonl"), start, start + 86_400_000)
        # A warning belongs to the window, so one unknown device gives it to the results of all sites.
        warnings = {"$warnings": ["lookup-misses"]} if any(r["device"] not in site_of for r in rows) else {}
        for site in {site_of.get(r["device"]) for r in rows}:
            own = [r for r in rows if site_of.get(r["device"]) == site]
            cost = sum(r["kwh"] * (0.20 if r["device"] == "008" else business) for r in own) if site else None
            fields = {"energy": sum(column(own, "kwh")), "cost": cost}
            yield result("site-costs-1d", compact(site), start, 86_400_000, own, fields, {"meter_site": site}) | warnings


def metering() -> Iterator[dict]:
    """All events are from December 2025, and none is cancelled."""
    december, day = int(datetime.fromisoformat("2025-12-01T00:00Z").timestamp() * 1000), 86_400_000
    groups = defaultdict(list)
    for event in {r["value"]["id"]: r["value"] for r in load("metering", "input.jsonl")}.values():
        midnight = december + (datetime.fromisoformat(event["at"]).day - 1) * day
        for sink, start, size in ("usage-1d", midnight, day), ("usage-1mo", december, 31 * day):
            groups[sink, start, size, event["customer"]].append(event["tokens"])
    for (sink, start, size, customer), tokens in groups.items():
        numbers = [n for n in tokens if isinstance(n, int)]
        fields = {"time": start / 1000, "tokens": sum(numbers) if numbers else None}
        warnings = {"$warnings": ["unexpected-values"]} if numbers != tokens else {}
        yield result(sink, compact(customer), start, size, tokens, fields, {"customer": customer}) | warnings


def trucks() -> Iterator[dict]:
    for start, rows in windows(load("trucks", "input.jsonl"), 600_000):
        of = {truck: [r for r in rows if r["truck"] == truck] for truck in set(column(rows, "truck"))}
        speeds = {truck: mean(present(column(own, "velocity"))) for truck, own in of.items()}
        for truck, speed in speeds.items():
            if speed is None:
                continue
            faster = sum(other > speed for other in present(speeds.values()))
            for sink, qualifies in [("standing-trucks", speed < 1), ("fastest-trucks", speed >= 1 and faster < 2)]:
                if qualifies:
                    yield result(sink, compact(truck), start, 600_000, of[truck], {"speed": speed}, {"truck": truck})


def daily_sales() -> Iterator[dict]:
    for day in (28, 29):
        start, end = (int(datetime(2026, 3, d, tzinfo=ZoneInfo("Europe/Berlin")).timestamp() * 1000) for d in (day, day + 1))
        rows = in_span(load("daily-sales", "input.jsonl"), start, end)
        fields = {"time": start / 1000, "revenue": sum(column(rows, "amount"))}
        yield result("sales-1d", compact("harbour"), start, end - start, rows, fields, {"shop": "harbour"})


def silent_sensor() -> Iterator[dict]:
    records = load("silent-sensor", "input.jsonl")
    for start, rows in windows(records, 60_000):
        for sensor in {r["value"]["sensor"] for r in records if start - 180_000 < r["timestamp"] < start + 60_000}:
            own = [r["celsius"] for r in rows if r["sensor"] == sensor]
            yield result("sensors-1m", compact(sensor), start, 60_000, own, {"celsius": mean(own), "silent": int(not own)}, {"sensor": sensor})


def in_span(records: list[dict], start: int, end: int) -> list[dict]:
    return [r["value"] for r in records if start <= r["timestamp"] < end]


def exposures() -> Iterator[dict]:
    records = load("exposures", "input.jsonl")
    telemetry = [r for r in records if r["topic"] != "camera.exposures"]
    for image in (r["value"] for r in records if r["topic"] == "camera.exposures"):
        start, end = (round((image[name] - 37) * 1000) for name in ("dateObs", "dateEnd"))
        rows = in_span(telemetry, start, end)
        speeds, widths = present(column(rows, "speed")), present(column(rows, "fwhm"))
        fields = {"wind_mean": mean(speeds), "wind_max": max(speeds), "seeing": statistics.median(widths) if widths else None}
        yield result("exposure-telemetry", json.dumps([image["imageName"]]), start, end - start, rows, fields, {"imageName": image["imageName"]})


def batches() -> Iterator[dict]:
    records = load("batches", "input.jsonl")
    for report in (r["value"] for r in records if r["value"].get("status") == "done"):
        start, end = (round(datetime.fromisoformat(report[name]).timestamp() * 1000) for name in ("loaded", "unloaded"))
        rows = in_span([r for r in records if r["topic"] == "oven"], start, end)
        temps, kept = column(rows, "temp"), {name: report[name] for name in ("batch", "product")}
        fields = {"mean_temp": mean(temps), "max_temp": max(temps, default=None), "too_hot": sum(t > 185 for t in temps)}
        yield result("batch-quality", json.dumps(list(kept.values()), separators=(",", ":")), start, end - start, rows, fields, kept)


def access_log() -> Iterator[dict]:
    def parsed(record: dict) -> dict:
        line = record["value"]
        _, _, _, clock, offset, request, status, size = shlex.split(line)[:8]
        at = datetime.strptime(clock + offset, "[%d/%b/%Y:%H:%M:%S%z]")
        words = request.split(" ")
        route = "other"
        if len(words) > 1 and words[1].startswith("/"):
            route = "/".join(":id" if part.isdigit() or part.count("-") == 4 else part for part in words[1].split("?")[0].split("/"))
        value = {"route": route, "status": int(status), "bytes": 0 if size == "-" else int(size)}
        return {"timestamp": int(at.timestamp()) * 1000, "value": value}

    for start, rows in windows([parsed(r) for r in load("access-log", "input.jsonl")], 60_000):
        for route in {r["route"] for r in rows}:
            mine = [r for r in rows if r["route"] == route]
            fields = {"errors": sum(r["status"] >= 500 for r in mine), "bytes_sent": sum(r["bytes"] for r in mine)}
            yield result("routes-1m", compact(route), start, 60_000, mine, fields, {"route": route})


def syslog() -> Iterator[dict]:
    def parsed(record: dict) -> dict:
        line = record["value"]
        priority, rest = line[1:].split(">", 1) if line.startswith("<") else ("6", line)  # no priority, and so no error
        words = rest.removeprefix("1 ").split()
        if words[0][0].isdigit():
            at, host = datetime.fromisoformat(words[0]).timestamp(), words[1]
        elif words[2].isdigit():
            at, host = datetime.strptime(" ".join(words[:4]), "%b %d %Y %H:%M:%S").replace(tzinfo=ZoneInfo("Europe/Berlin")).timestamp(), words[4]
        else:
            clocks = [datetime.strptime(f"{year} {' '.join(words[:3])}", "%Y %b %d %H:%M:%S") for year in range(2020, 2035)]
            times = [clock.replace(tzinfo=ZoneInfo("Europe/Berlin")).timestamp() for clock in clocks]
            at, host = min(times, key=lambda t: abs(t - record["timestamp"] / 1000)), words[3]
        return {"timestamp": int(at * 1000), "value": {"host": None if host.endswith(":") else host, "severity": int(priority) & 7}}

    for start, rows in windows([parsed(r) for r in load("syslog", "input.jsonl")], 60_000):
        for host in {r["host"] for r in rows}:
            mine = [r for r in rows if r["host"] == host]
            fields = {"errors": sum(r["severity"] <= 3 for r in mine)}
            yield result("hosts-1m", compact(host), start, 60_000, mine, fields, {"host": host})


def near(got, want):
    if isinstance(got, float) or isinstance(want, float):
        return got is not None and want is not None and math.isclose(got, want, rel_tol=TOLERANCE, abs_tol=TOLERANCE)
    return got == want


def check(folder, want):
    place = lambda r: (r["topic"], r["timestamp"], r["key"])
    compared = lambda r: r["value"] | {"$warnings": r.get("$warnings", [])}
    got, want = ({place(r): compared(r) for r in records} for records in (load(folder, "expected.jsonl"), want))
    wrong = [f"{folder}: {key} is in one of them alone" for key in got.keys() ^ want.keys()]
    for key in got.keys() & want.keys():
        if got[key].keys() != want[key].keys():
            wrong.append(f"{folder}: {key} has {list(got[key])}, want {list(want[key])}")
        wrong += [
            f"{folder}: {key}: {name} is {got[key].get(name)}, want {value}"
            for name, value in want[key].items()
            if not near(got[key].get(name), value)
        ]
    return len(got), wrong


def main():
    known = {f.__name__.replace("_", "-"): f for f in (
        exposures, batches,
        seed, minutes, many_topics, fan_in, group_by_index, wind_vector, outlier_fraction, hopping_mean, lorawan, debezium, orders,
        gateways, mirrored, tags, telegraf, opentelemetry, protobuf, json_schema, access_log, syslog,
        bit_rate, energy, tariffs, sites, metering, resent, silent_sensor, today, totals, trips, trucks, daily_sales,
        spot_prices,
    )}
    folders = {p.name for p in EXAMPLES.iterdir()} - {"config-repo"}  # it shows workflows, and has no expected.jsonl
    folders -= {p.parent.name for p in EXAMPLES.glob("*/*.sql")}  # .ci/results/language/recipes.py compares these with DuckDB
    wrong = [f"{name}: say here what it must give" for name in folders - known.keys()]
    results = 0
    for folder, want in known.items():
        n, bad = check(folder, list(want()))
        results, wrong = results + n, wrong + bad
    print("\n".join(wrong) or f"the {results} results of {len(known)} examples are what they must be")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
