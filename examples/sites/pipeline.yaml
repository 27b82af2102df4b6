# The daily energy cost of each site. Records name only the device, so tables supply its site, plan and price.
pipelines:
  sites:
    source:
      topics: usage
      format: json
      lookup:
        meter: {file: meters.csv, key: device}
        tariff: {file: tariffs.csv, key: {plan: meter.plan}, since: valid_from}
    group_by: meter.site
    window: {size: 1d, timezone: Europe/Berlin}
    aggregates:
      energy: sum(kwh)
      cost: sum(kwh * tariff.price)
    sink: site-costs-1d
