# This pipeline reads syslog as plain text, in the old format (RFC 3164) and in the new one (RFC 5424):
#   <38>Dec 24 18:00:00 web-1 sshd[812]: Accepted publickey for deploy
#   <165>1 2025-12-24T18:00:00.003+01:00 db-1 postgres 77 - - checkpoint complete
pipelines:
  hosts:
    source:
      topics: syslog
      format: text
      derive:
        # The old format has no year, so it gets the one nearest to the Kafka timestamp.
        at: extract(value, `^(?:<\d+>(?:1 )?)?(\w{3} [ \d]+ \d\d:\d\d:[\d.]+|\d{4}-\S+)`)
        rest: split(value, at, 1)
        sender: split(rest, " ", 1)
        # Some lines have no host, and go on with a program and a colon.
        host: 'sender == "" || sender endsWith ":" ? nil : sender'
        severity: 'value startsWith "<" ? number(substring(split(value, ">", 0), 1)) % 8 : nil'
      time: {field: at, timezone: Europe/Berlin}  # The zone applies to times without an offset.
    group_by: host
    window: 1m
    aggregates:
      errors: count_if(severity <= 3)
    sink: hosts-1m
