# Lines that docs/guides/service-levels.md describes but does not show. TestServiceLevels runs them with the guide's spec.
tests:
  the size at the end of the common format is not a duration:
    pipeline: routes
    records:
      - raw: '203.0.113.7 - - [05/Jan/2026:12:00:05 +0000] "GET / HTTP/1.1" 500 512'
    results:
      - {count: 1, errors: 1, p95_ms: null}
  a line without a duration counts as a request, but not for the latency:
    pipeline: routes
    records:
      - raw: '203.0.113.7 - - [05/Jan/2026:12:00:05 +0000] "GET / HTTP/1.1" 500 512 "-" "probe 2"'
      - raw: '203.0.113.7 - - [05/Jan/2026:12:00:06 +0000] "GET / HTTP/1.1" 200 512 "-" "probe 2" 0.120'
    results:
      - {count: 2, error_ratio: 0.5, p95_ms: 120}
  a 404 is no error, and a route without errors is not ranked:
    pipeline: worst
    records: &log
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:00:05 +0000] "POST /checkout HTTP/1.1" 200 512 "-" "curl/8.5" 0.120'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:00:20 +0000] "POST /checkout HTTP/1.1" 502 512 "-" "curl/8.5" 0.900'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:00:30 +0000] "GET /users/42?tab=1 HTTP/1.1" 200 512 "-" "curl/8.5" 0.040'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:00:45 +0000] "GET /users/7 HTTP/1.1" 404 512 "-" "curl/8.5" 0.020'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:01:10 +0000] "POST /checkout HTTP/1.1" 503 512 "-" "curl/8.5" 1.500'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:01:15 +0000] "GET /users/42 HTTP/1.1" 500 512 "-" "curl/8.5" 0.300'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:01:30 +0000] "GET /users/7 HTTP/1.1" 200 512 "-" "curl/8.5" 0.060'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:01:50 +0000] "GET /search?q=tea HTTP/1.1" 200 512 "-" "curl/8.5" 0.250'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:02:05 +0000] "POST /checkout HTTP/1.1" 200 512 "-" "curl/8.5" 0.200'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:02:25 +0000] "POST /checkout HTTP/1.1" 504 512 "-" "curl/8.5" 3.000'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:02:40 +0000] "GET /users/9 HTTP/1.1" 200 512 "-" "curl/8.5" 0.050'}
      - {topic: access-log, raw: '203.0.113.7 - - [05/Jan/2026:12:03:10 +0000] "POST /checkout HTTP/1.1" 200 512 "-" "curl/8.5" 0.150'}
    results:
      - {route: /checkout, requests: 6, error_ratio: 0.5, place: 1}
      - {route: "/users/:id", requests: 5, error_ratio: 0.2, place: 2}
  the alert ends when the route recovers:
    pipeline: failing
    records: *log
    results:
      - {route: /checkout, time: 1767614580, bad_minutes: 3, error_ratio: 0.6}
