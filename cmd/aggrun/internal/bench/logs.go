package bench

import (
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/logformat"
)

// This file writes records of plain text, and has the specs that take them apart. These are the specs of the examples
// access-log and syslog, with shorter windows.

func accessLogSpec() string {
	return logSpec(logformat.AccessLog.Fields, "route", "{errors: count_if(status >= 500), bytes_sent: sum(bytes)}")
}

func syslogSpec() string {
	isUnused := func(f logformat.Field) bool { return f.Name == "program" }
	return logSpec(slices.DeleteFunc(slices.Clone(logformat.Syslog.Fields), isUnused), "host", "{errors: count_if(severity <= 3)}")
}

func logSpec(fields []logformat.Field, group, aggregates string) string {
	lines := []string{"source:", "  topics: [bench]", "  format: text", "  time: " + logformat.Time, "  derive:"}
	for _, f := range fields {
		lines = append(lines, "    "+f.Name+": "+f.YAML())
	}
	return text(append(lines, "group_by: "+group, seconds, "aggregates: "+aggregates)...)
}

// appendLogLine appends a line of syslog (RFC 3164), or of an access log in nginx's combined format.
func (e *encoder) appendLogLine(dst []byte, ms, _ int64) []byte {
	at := time.UnixMilli(ms).UTC()
	n := e.random.IntN(1 << 30)
	if e.syslog {
		return fmt.Appendf(dst, "<%d>%s web-%d sshd[%d]: Accepted publickey for deploy from 198.51.100.%d port %d ssh2\n",
			32+n%8, at.Format(time.Stamp), n/8%20, 1000+n%30000, n%250, 20000+n%40000)
	}
	paths := [...]string{"/users/%d", "/users/%d/orders", "/products/%d?ref=mail", "/search?q=%d", "/cart/items/%d"}
	statuses := [...]int{200, 200, 200, 200, 304, 404, 502}
	dst = fmt.Appendf(dst, `203.0.113.%d - - [%s] "GET `, n%250, at.Format("02/Jan/2006:15:04:05 -0700"))
	dst = fmt.Appendf(dst, paths[n/250%len(paths)], n%100_000)
	return fmt.Appendf(dst, ` HTTP/1.1" %d %d "https://shop.example/" "Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"`+"\n",
		statuses[n%len(statuses)], n%9000)
}
