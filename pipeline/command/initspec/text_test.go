package initspec

import (
	"strings"
	"testing"
)

func TestLinesOfText(t *testing.T) {
	// The records are separated by line breaks. A part that begins with ! must not be in the spec.
	f := func(records string, want ...string) {
		t.Helper()
		text, _ := proposed(t, findNothing, strings.Split(records, "\n")...)
		for _, part := range want {
			part, isUnwanted := strings.CutPrefix(part, "!")
			if strings.Contains(text, part) == isUnwanted {
				t.Errorf("%s: %s is %v in:\n%s", records, part, isUnwanted, text)
			}
		}
	}
	f("2025-12-31 02:00:00,250 INFO job <i> done", `  at: concat(word(value, 0), " ", word(value, 1))`, "  time: at", "!where")
	f("<iso> ERROR main: failed\n\tat Main.run", "  time: at", "30 of the 60", "# where: at != nil", "!syslog")
	f("<iso> ERROR main: failed", "  time: at", "!syslog")
	f("2025-12-31 02:00:00 failed\n\tat Main.run", "# where: epoch(at) != nil")
	f("<iso> balancer 192.0.2.1:2817 200", "  time: at", "!syslog")
	f("03/04/2025 10:00:00 up", "%d/%m/%Y", "%m/%d/%Y", "# derive: {at: ", "# time: at", "!  time: at")
	f("<13>Dec 24 10:00:00 2019 gate cron: up", "word(value, 3)", "  time: at", "!syslog")
	f("<13>Dec 24 10:00:00 CST: %SYS-5: up", "# time: at", "!  time: at")

	f("level=info bytes=3", "format: text", `bytes: number(logfmt(value, "bytes"))`, "  group_by: level")
	f(`ts=<ms> msg="took n=3" took=<i>ms pid=7`, "  time: at", "max(took_seconds)", "!max_ts", "!max_n", "!pid")
	f("<iso> bytes=3", "format: text", "  time: at")
	f("level=info started=<iso> ts=<iso> bytes=3", `at: epoch(logfmt(value, "ts"))`, "!started")
	f("level=info bytes=3 took=1s\nlevel=info bytes=4 took=2s\nlevel=info bytes=- took=3s", "mean(bytes)", "took_seconds != nil", "!bytes != nil")
	f("a=3 b=1\na=4 b=1\na=5kB b=1", "!mean(a)", "b != nil")
	f("level=info "+strings.Repeat("k", 70)+"=3s", "mean_kkk", "!"+strings.Repeat("k", 51)+"_seconds")
	f("type=LOGIN msg=audit(17672687<i>.250:7): res=yes\x1dUID=\"ada\"", "format: text", "  time: at")
	f(strings.Repeat("<13>Jan  1 11:00:00 gate cron: up\n", 3)+"down", "syslog", "# time: at")
	f("cpu,level=info bytes=3", "format: influx")

	const request = `::1 - - [01/Jan/2026:09:07:00 +0000] \"GET / HTTP/1.1\" 200 5`
	f(`{"@timestamp":"<iso>","log":{"offset":<i>00},"message":"`+request+`"}`, "substring(message, ", "  time: at", "sum(bytes)", "!offset)")
	f(`{"time":"<iso>","stream":"stdout","log":"`+request+`\n"}`, "substring(log, ", "  time: at", "  group_by: status")
	f(`{"@timestamp":"<iso>","log":{"offset":<i>00},"message":"up"}`, `  time: "@timestamp"`, "word(message,", "!increase")
	f(`{"log":{"offset":<i>00},"message":"up","took":<x>}`, "fields: [took]", "!increase")
	f(`{"time":"<iso>","stream":"stdout","log":"<iso> failed"}`+"\n"+`{"time":"<iso>","stream":"stdout","log":" at Main.run"}`, "  time: time")
	const filebeat = `{"@timestamp":"<iso>","log":{"offset":<i>00,"file":{"inode":123}},"message":`
	f(filebeat+`"`+request+`"}`, "sum(bytes)", "!inode")
	f(filebeat+`"up","took":<x>}`, "fields: [took]")
	f(filebeat+`"INFO backup created 2026-01-01T10:59:0<g>Z"}`, `  time: "@timestamp"`, "# time: at")
	f(filebeat+`"2026-01-01 06:54:0<g> INFO up"}`, `  time: "@timestamp"`, "# derive: {at: ", "# time: at")
	const docker = `{"time":"<iso>","stream":"stdout","log":"`
	f(strings.Repeat(docker+request+"\"}\n", 19)+docker+`[error] down"}`, "  time: time", "  at: epoch(", "# time: at")
	f(strings.Join(repeating(`{"ts":"2026-01-01T10:00:00.<n>1Z","event_id":"e<n>","message":"user=a action=login"}`), "\n"), "  unique: [event_id")
	f(`{"message":"`+request+`"}`, "sum(bytes)")
	f(`{"time":"<iso>","level":"l<g>","message":"up"}`, "# group_by: level")
	f(`{"t":{"$date":"<iso>"},"id":7,"v":<x>}`, "  time: event_at")
	f(strings.Join(repeating(`{"time":"24.12.2025 10:00:<n>","event_id":"e<n>"}`), "\n"), "  time: event_at", "  unique: [event_id", "!A few")
	f(`{"time":"24.12.2025 10:00:00","v":<x>}`, `epoch(time, \"%d.%m.%Y %H:%M:%S\")`, "  time: event_at")
}
