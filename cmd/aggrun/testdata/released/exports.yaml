# The fields and choices that 782457ec has added. exports.json says how it is read.
kafka: {brokers: localhost:9092}
databases:
  billing: {postgres: {env: DATABASE_URL}}
  archive: {postgres: {file: /run/secrets/archive}}
pipelines:
  typed:
    source: {topics: orders, format: json, max_silence: 1h}
    group_by: [shop, paid]
    window: 1mo
    rollups: 1y
    aggregates: {orders: count(), total: sum(x)}
    sink: {format: json, time: end, timestamps: true, types: {shop: string, paid: boolean, orders: long, total: double}}
    export: {to: billing, table: "sales.{topic}_{size}", create: true}
  yearly:
    source: {topics: ports, format: json}
    window: 1y
    aggregates: {octets: "increase(wrapping(octets, 65536))"}
    sink: {timestamps: false}
    export: {to: archive, table: Traffic, create: false}
  ranked:
    source: {topics: sales, format: json}
    group_by: [region, shop]
    window: 1h
    aggregates: {total: sum(x)}
    top: {n: 1, by: total, per: region, rank: place, ties: break}
  tied: {source: bids, group_by: [region, hall, auction], window: 1m, aggregates: {bids: count()}, top: {n: 3, by: bids, per: [region, hall], ties: keep}}
  early-alert: {source: logins, window: 1h, aggregates: {failures: count()}, having: failures >= 4, updates: {every: 10s}}
  lines:
    source:
      topics: log
      format: text
      derive: {route: 'replace_regex(value, "[0-9]+", ":id")', label: 'concat(value, "#", string(round(1.005, 2)))', slice: 'hash("a", 7)'}
    window: 1m
    aggregates: {routes: "collect_set(route, 5)", labels: "collect_list(label, 1)", hashed: max(slice)}
  other-lines: {source: {topics: other-log, format: {type: text}}, window: 1m, aggregates: {lines: count()}}
  priced:
    source:
      topics: parcels
      format: json
      lookup:
        place: {file: shops.csv, key: shop, encoding: windows-1250}
        person: {file: owners.json, key: shop}
        tax: {file: taxes.yaml, since: year}
    window: 1h
    aggregates: {city: first(place.city), owner: first(person.owner), fees: sum(place.fee), vat: max(tax.vat)}
tests:
  types and times:
    pipeline: typed
    records: [{topic: orders, time: 1h, value: {shop: 7, paid: true, x: 2.5}}]
    results:
      - {time: 1769904000, window_start: "2026-01-01T00:00:00Z", window_end: "2026-02-01T00:00:00Z", shop: "7", paid: true, orders: 1, total: 2.5}
      - {time: 1798761600, window_end: "2027-01-01T00:00:00Z", orders: 1}
  wrapping:
    pipeline: yearly
    records:
      - {topic: ports, time: 1m, value: {octets: 65530}}
      - {topic: ports, time: 2m, value: {octets: 4}}
    results: [{octets: 10}]
  rankings:
    pipeline: ranked
    records:
      - {topic: sales, time: 1m, value: {region: north, shop: b, x: 20}}
      - {topic: sales, time: 2m, value: {region: north, shop: a, x: 20}}
      - {topic: sales, time: 3m, value: {region: south, shop: c, x: 5}}
    results: [{shop: a, place: 1}, {shop: c, place: 1}]
  text and lists:
    pipeline: lines
    records:
      - {topic: log, time: 1s, value: /users/1}
      - {topic: log, time: 2s, value: /users/22}
    results: [{routes: ["/users/:id"], labels: ["/users/1#1.01"], hashed: 286539720375183}]
  tables and warnings:
    pipeline: priced
    records:
      - {topic: parcels, time: 1m, value: {shop: a}}
      - {topic: parcels, time: 2m, value: {shop: unknown}}
    results: [{city: Łódź, owner: Ada, fees: 1.5, vat: 0.25, $warnings: [lookup-misses]}]
