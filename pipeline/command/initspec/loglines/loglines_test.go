package loglines

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/logformat"
)

var (
	sent        = time.Date(2026, 1, 20, 12, 0, 0, 0, time.UTC)
	beforeNight = time.Date(2025, 12, 24, 23, 58, 0, 250e6, time.UTC)
	placeholder = regexp.MustCompile(`\{[^{}]+\}`)
)

// logFrom returns 30 lines, seven seconds apart, that use the templates in turn. Braces hold a layout of Go, or s, ms or
// ns for a Unix time. It also returns the time of each line, which is zero if its template has no braces.
func logFrom(start time.Time, templates ...string) (Log, []time.Time) {
	log := Log{Field: "value", Latest: sent}
	times := make([]time.Time, 30)
	for i := range times {
		at := start.Add(time.Duration(i) * 7 * time.Second)
		text := placeholder.ReplaceAllStringFunc(templates[i%len(templates)], func(layout string) string {
			times[i] = at
			if n, ok := map[string]int64{"{s}": at.Unix(), "{ms}": at.UnixMilli(), "{ns}": at.UnixNano()}[layout]; ok {
				return fmt.Sprint(n)
			}
			return at.Format(strings.Trim(layout, "{}"))
		})
		log.Lines = append(log.Lines, Line{text, sent})
	}
	return log, times
}

func nineTimes(template string, others ...string) []string {
	return append(slices.Repeat([]string{template}, 9), others...)
}

func expressions(t Time) string {
	return strings.Join(distinct(t.Readings, func(r Reading) string { return r.Expression }), "\n")
}

// TestTimeIsFound also runs each expression on a later morning, whose day, month and hour have one digit.
func TestTimeIsFound(t *testing.T) {
	zone := time.UTC
	f := func(function string, templates ...string) {
		t.Helper()
		sample, _ := logFrom(beforeNight.In(zone), templates...)
		found := sample.FindTime()
		source := expressions(found)
		if !found.IsSure() || !strings.Contains(source, function+"(value") {
			t.Errorf("%s: want %s, got %s with the doubt %q", templates[0], function, source, found.Doubt)
			return
		}
		for _, start := range []time.Time{beforeNight, time.Date(2026, 1, 3, 4, 5, 0, 0, time.UTC)} {
			log, want := logFrom(start.In(zone), templates...)
			for i, got := range log.read(source).Times {
				if got.Unix() != want[i].Unix() {
					t.Errorf("%s gives %v for %s", source, got.UTC(), log.Lines[i].Text)
					break
				}
			}
		}
	}
	f("word", "{2006-01-02 15:04:05,000} INFO job 0 done")
	f("word", nineTimes("{2006-01-02 15:04:05.999} ERROR failed", "java.io.IOException: expired at 2020-01-01 00:00:00", "\tat Main.run(Main.java:7)")...)
	f("word", "INFO  [pool 1] {2006-01-02 15:04:05,000} up", "WARN  [main] {2006-01-02 15:04:05,000} down")
	f("word", "{2006/01/02 15:04:05} GET /")
	f("word", "[{Mon Jan _2 15:04:05.000000 2006}] [core:notice] up")
	f("word", "{Mon Jan _2 15:04:05 2006} 1 192.0.2.1")
	f("word", "{Jan _2 15:04:05} up")
	f("word", "{Jan 2, 2006 3:04:05 PM} org.example.Main start")
	f("word", "{January 2, 2006 3:04:05 pm} up")
	f("word", "7:M {02 Jan 2006 15:04:05.000} * ready")
	f("word", "[7] {02 Jan 15:04:05.000} * ready")
	f("word", "{02-Jan-2006 15:04:05.000} INFO up")
	f("word", "I{0102 15:04:05.000000}       1 main.go:7] up", "E{0102 15:04:05.000000}      12 main.go:9] down")
	f("word", "{01-02 15:04:05.000}  1702  2395 D up")
	f("word", "{1/2/2006 3:04:05 PM} up")
	f("word", "{02.01.2006 15:04:05} up")
	f("word", "{06/01/02 15:04:05} INFO up")
	f("word", "{060102 150405} 148 INFO up")
	f("word", "{01/02-15:04:05.000000}  [**] alert")
	f("extract", "  7:{20060102:150405.000} up")
	f("word", "I, [{2006-01-02T15:04:05.000000} #7]  INFO -- : up")
	f("word", "[{2006-01-02T15:04:05,000}][INFO ][node] up")
	f("word", "{s}.250     12 192.0.2.1 TCP_MISS/200")
	f("word", "type=LOGIN msg=audit({s}.250:77): pid=1")
	f("word", "2 123456789010 eni-1 20 4249 {s} {s} ACCEPT")
	f("word", "order 1500000000 {2006-01-02T15:04:05Z} follows an id")
	f("csv", `7,"a, b",{2006-01-02 15:04:05},250,x`, `8,c,{2006-01-02 15:04:05},3,y`)
	f("csv", "#Fields: date time", "{2006-01-02}\t{15:04:05}\tFRA")
	f("csv", "10,{01/02/2006},{15:04:05},Assign")
	f("csv", "{20060102-15:4:5}:250|step|3")
	f("logfmt", "level=info ts={ms}", `msg="a b" level=warn ts={ms}`)
	f("logfmt", "started=2001-{01-02T15:04:05Z} ts={2006-01-02T15:04:05Z}")
	f("logfmt", "started=2001-{01-02T15:04:05Z} ts={2006-01-02T15:04:05Z}", "ts={2006-01-02T15:04:05Z}")
	f("word", "{2006-01-02T15:04:05Z} restored ts=2001-{01-02T15:04:05Z}")
	f("logfmt", "date={2006-01-02T15:04:05Z} msg=scheduled at=2001-{01-02T15:04:05Z}")
	f("logfmt", `msg="replayed ts=2001-{01-02T15:04:05Z} ok" logged_at={2006-01-02T15:04:05Z}`)
	f("logfmt", "date={2006-01-02} time={15:04:05} action=deny")
	f("extract", nineTimes("{2006-01-02T15:04:05} up", "7 rows")...)
	f("extract", "CEF:0|a|rt={ms} id=1", "CEF:0|a b|id=9000000000000 rt={ms}")
	f("extract", "main {2006-01-02 15:04:05,000} up", "pool 1 {2006-01-02 15:04:05,000} up")
	f("extract", "{2006-01-02 15:04:05}: up")
	f("extract", "{2006-01-02 15:04:05 MST}:192.0.2.1(5):ada@db:LOG: up")

	zone = time.FixedZone("PST", -8*3600)
	f("word", "https {2006-01-02T15:04:05.000000Z07:00} app/lb 2020-01-01T00:00:00Z")
	f("word", "{2006-01-02 15:04:05 -0700} [info]: up")
	f("word", "{2006-01-02 15:04:05.000 -07:00} [INF] up")
	f("word", "{2006-01-02 15:04:05.000 -07} [7] LOG: up")
	f("word", "{2006-01-02 15:04:05.000 MST} [7] LOG: up")
	f("word", "{Mon Jan _2 15:04:05 MST 2006} up")
	f("word", "[{1/2/2006 15:04:05}:250 {MST}] up")
	f("word", "79a5f0 bucket [{02/Jan/2006:15:04:05 -0700}] 192.0.2.1")
	f("word", "{2006-01-02 15:04:05 GMT-07:00} up")
	f("logfmt", `time="{2006-01-02T15:04:05Z07:00}" level=info`)
	f("logfmt", `date={2006-01-02} time={15:04:05} eventtime={ns} tz="-0800"`)
	f("extract", "{2006-01-02T15:04:05.000-0700}: 1.234: [GC]")
	f("extract", "####<{Jan 2, 2006 3:04:05 PM MST}> <Info>", "## ##<{Jan 2, 2006 3:04:05 PM MST}> <Info>")
}

func TestDoubtfulTimeIsOnlyOffered(t *testing.T) {
	start := time.Date(2012, 3, 4, 15, 0, 0, 0, time.UTC)
	f := func(readings int, doubt string, templates ...string) {
		t.Helper()
		log, _ := logFrom(start, templates...)
		found := log.FindTime()
		if found.IsSure() || len(found.Readings) != readings || !strings.Contains(found.Doubt, doubt) {
			t.Errorf("%s: got %s with the doubt %q", templates[0], expressions(found), found.Doubt)
		}
	}
	f(0, "", "{2006-01-02} only a date")
	f(0, "", "{2006-01-02} 10.11.12.13 an address")
	f(0, "", "{15:04:05} only a time of day")
	f(0, "", "[ 12345.678901] uptime")
	f(2, "which part", "{02/01/2006 15:04:05} up")
	f(2, "which part", "{02/01/2006 15:04:05} built 2001-01-01T{15:04:05}Z")
	f(3, "which part", "{06/01/02 15:04:05} up")
	f(2, "which part", "{02-Jan-06 15:04:05} up")
	f(1, "zone", "{2006-01-02 15:04:05} CST up")
	f(1, "zone", "{Mon Jan _2 15:04:05} IST 2012 up")
	f(1, "zone", "{2006-01-02 15:04:05} (CET) up")
	f(1, "zone", "{2006-01-02 15:04:05},+02:00,up")
	f(1, "zone", "{2006-01-02 03:04:05} p.m. up")
	f(1, "zone", "[{02-Jan-2006 15:04:05} Europe/Berlin] up")
	f(1, "zone", "{2006-01-02 15:04:05} -12 degrees", "{2006-01-02 15:04:05} -11 degrees", "{2006-01-02 15:04:05} -10 degrees")
	f(1, "an id", "order {s} shipped")
	f(1, "an id", "{s} copied the file of 2001-{01-02 15:04:05}")
	f(1, "an id", "{ns} posted")
	f(1, "message", "{15:04:05} copied the file of {2006-01-02 15:04:05}")
	f(1, "message", "the token expires at {2006-01-02 15:04:05}")
	f(1, "message", "INFO deleted backup 1 created {2006-01-02T15:04:05Z}")
	f(1, "message", "INFO deleted backup 1 [{2006-01-02T15:04:05Z}]")
	f(1, "message", "[7] Created {2006-01-02T15:04:05Z}")
	f(1, "message", "INFO start time: {2006-01-02T15:04:05Z}")
	f(1, "message", "start-time={2006-01-02T15:04:05Z} level=info")
	f(1, "message", `app | "born": "{2006-01-02T15:04:05Z}"`)
	f(1, "message", "owner bucket [{02/Jan/2006:15:04:05 -0700}] 192.0.2.1")
	f(1, "no time", "{2006-01-02T15:04:05Z} up", "GET /a 200 12ms", "GET /b 200 12ms")
	f(1, "no time", "{Jan 2, 2006 3:04:05 PM} org.example.Main start", "INFO: up")
	f(1, "message", "build 2012-01-01 10:00:00 is running")
	f(1, "no time", "restored {2006-01-02 15:04:05}", "up")
	f(1, "future", "2031-{01-02 15:04:05} up")
	f(1, "future", "{Jan _2 15:04:05} up")
	f(1, "out of order", "ada 1990-{01-02 15:04:05}", "bob 1971-{01-02 15:04:05}")
}

func TestTimestampsOfALiveTopicDecide(t *testing.T) {
	for _, template := range []string{"{02/01/06 15:04:05} up", "{01/02/06 15:04:05} up", "{s} up", "job done at {2006-01-02T15:04:05Z}"} {
		log, want := logFrom(time.Date(2012, 3, 4, 15, 0, 0, 0, time.UTC), template)
		for i := range log.Lines {
			log.Lines[i].Timestamp = want[i].Add(time.Second)
		}
		if found := log.FindTime(); !found.IsSure() || !found.Readings[0].Times[0].Equal(want[0]) {
			t.Errorf("%s: got %s with the doubt %q", template, expressions(found), found.Doubt)
		}
	}
}

func TestYearElsewhereInTheLineIsUsed(t *testing.T) {
	for _, template := range []string{"- {s} node7 {Jan _2 15:04:05} up", "{Jan _2 15:04:05} gate proxy: [{02/Jan/2006:15:04:05}] up"} {
		log, want := logFrom(time.Date(2012, 11, 4, 15, 0, 0, 0, time.UTC), template)
		if found := log.FindTime(); !found.IsSure() || !found.Readings[0].Times[0].Equal(want[0]) {
			t.Errorf("%s: got %s with the doubt %q", template, expressions(found), found.Doubt)
		}
		if log.With(logformat.Syslog.Fields).CheckTime(logformat.Time).IsSure() {
			t.Errorf("%s: the time of syslog is accepted, although it has the wrong year", template)
		}
	}
}

func TestKnownFormatsReadOddLines(t *testing.T) {
	f := func(format logformat.Format, line, condition string) {
		t.Helper()
		log := Log{Lines: []Line{{line, sent}}}.With(format.Fields)
		if log.Count(format.Condition) != 1 || log.Count(condition) != 1 {
			t.Errorf("%s: want its format, and %s", line, condition)
		}
	}
	for _, user := range []string{"-", "ada l", "a b c 500 7", "[a", "a]", "[2025-01-01T00:00:00Z]", `""`, `a] \"b`} {
		for _, end := range []string{"", "\n", ` "-" "a \"b\" [c] " 500`} {
			start := "::1 - " + user + " [24/Dec/2025:18:00:00 +0100] "
			f(logformat.AccessLog, start+`"GET /a/7?q=\" 500 1 \\" 200 12`+end, `at == 1766595600 && status == 200 && bytes == 12 && route == "/a/:id"`)
			f(logformat.AccessLog, start+`"" 400 -`+end, `status == 400 && bytes == 0 && route == "other"`)
		}
	}
	const start = "::1 - - [24/Dec/2025:18:00:00 +0100] "
	f(logformat.AccessLog, start+`"\x16\x03 /\x01zz" 400 5`, `route == "other"`)
	for _, request := range []string{`"example.com" "GET /a HTTP/1.1"`, `"GET /a?q=" x" HTTP/1.1"`} {
		log := Log{Lines: []Line{{start + request + " 500 5", sent}}}.With(logformat.AccessLog.Fields)
		if log.Count("status == nil && bytes == nil") != 1 {
			t.Errorf("%s: a line in another layout has a status or a size", request)
		}
	}
	f(logformat.Syslog, "<38>Jan  1 10:00:00 ::1 sshd[7]: at Jan  1 10:00:00", `host == "::1" && program == "sshd" && severity == 6`)
	f(logformat.Syslog, "<3>Jan 1 10:00:00 cron[7]: up", `host == nil && program == "cron" && severity == 3`)
	f(logformat.Syslog, "<165>1 2026-01-01T10:00:00Z db app 7 - - up", `host == "db" && program == "app"`)
	f(logformat.Syslog, "<163>Jan 01 2026 10:00:00: %ASA-3-1: denied", `host == nil && program == "%ASA-3-1"`)
	f(logformat.Syslog, "Jan  1 10:00:00 db kernel: <3> up", `host == "db" && severity == nil`)
}

func FuzzFindTime(f *testing.F) {
	f.Add("[Wed Dec 24 06:00:00.250 PM CET 2025] up", "I1224 18:00:00.1 1766599200.5")
	f.Add(`a,"24/12/25","18:00",b`, "ts=20251224T180000+01 24Dec2025 1:2:3")
	f.Fuzz(func(t *testing.T, first, second string) {
		log := Log{Field: "value", Lines: []Line{{first, sent}, {second, sent}}, Latest: sent}
		if found := log.FindTime(); found.IsSure() && found.Readings[0].Timed() == 0 {
			t.Errorf("%s finds no time", expressions(found))
		}
	})
}
