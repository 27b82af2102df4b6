# This pipeline reads the access log of nginx or Apache as plain text, one line for each record:
#   203.0.113.7 - - [24/Dec/2025:18:00:00 +0100] "GET /users/42?tab=1 HTTP/1.1" 200 512 "-" "curl/8.5"
pipelines:
  routes:
    source:
      topics: access-log
      format: text
      derive:
        # A user name can have brackets too, so the time is found by the request that follows it.
        at: epoch(split(split(value, `] "`, 0), "[", -1))
        # This is the request with its status and size. Apache writes a quote inside it as \".
        exchange: extract(value, `"((?:[^"\\]|\\.)*" \d+ \S+)`)
        status: number(split(exchange, " ", -2))
        bytes: number(split(exchange, " ", -1)) ?? 0  # Apache writes - for 0.
        path: extract(exchange, `^[A-Z]+ (/[^ ?"]*)`)  # Scanners send requests without a path.
        route: replace_regex(path, `/(?:[0-9a-f-]{36}|\d+)\b`, "/:id") ?? "other"
      time: at
    group_by: route
    window: 1m
    aggregates:
      errors: count_if(status >= 500)
      bytes_sent: sum(bytes)
    sink: routes-1m
