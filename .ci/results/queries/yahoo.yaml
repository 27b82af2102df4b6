# The query of the Yahoo Streaming Benchmark. oracle.py has its SQL, and check.py writes ads.csv.
#
# The benchmark keeps the ads and the counts in Redis, and refreshes open windows every second.
# Here the ads are in a file, and only the final counts are compared.
pipelines:
  yahoo-views:
    description: the views of each campaign in 10 seconds
    source:
      topics: yahoo-events
      format: json
      time: {field: event_time, unit: ms}
      lookup:
        ad: {file: ads.csv, key: ad_id}
      # A lookup is a left join, so the second condition is needed to leave out unknown ads.
      where: event_type == "view" and ad.campaign_id != nil
    group_by: ad.campaign_id
    window: {size: 10s, grace: 4s}
    aggregates: {views: count()}
    idle: "off"
    sink: {topic: yahoo-views, time: start, config: {retention.ms: "-1"}}
