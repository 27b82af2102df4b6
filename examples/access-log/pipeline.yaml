# This pipeline reads the access log of nginx or Apache as plain text, one line for each record:
#   203.0.113.7 - - [24/Dec/2025:18:00:00 +0100] "GET /users/42?tab=1 HTTP/1.1" 200 512 "-" "curl/8.5"
pipelines:
  routes:
    source:
      topics: access-log
      format: text
      derive:
        # A user name can have spaces and brackets, so the time is found by the request that follows it.
        at: epoch(split(split(value, `] "`, 0), "[", -1))
        # The words from there on are the closing bracket, the request, the status and the size.
        rest: substring(value, indexOf(value, `] "`))
        status: number(word(rest, 2))
        bytes: 'status == nil ? nil : (number(word(rest, 3)) ?? 0)'  # Apache writes - for 0.
        # Scanners send requests without a path.
        request: word(rest, 1)
        path: 'request matches "^[A-Z]+ /" ? split(split(request, " ", 1), "?", 0) : "other"'
        route: replace_regex(path, `/(?:[0-9a-f-]{36}|\d+)\b`, "/:id")
      time: at
      # A line in another layout has no status, and puts a warning on its result.
      expect: status != nil
    group_by: route
    window: 1m
    aggregates:
      errors: count_if(status >= 500)
      bytes_sent: sum(bytes)
    sink: routes-1m
