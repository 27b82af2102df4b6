package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/auditprint"
	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// This file tests the flags, the exit codes and the printed report of audit, and that its commands can be pasted back.
// auditstage_test.go explains the records. The rules of an audit are tested in pipeline/command/audit.

const revisingForEver = "updates: {revise: 36500d}" // The clock decides what can be revised, and the records have fixed dates.

// put writes a record of group a with some further fields to a partition of a topic.
func (s *auditStage) put(topic string, partition int32, at time.Time, fields string) {
	value := fmt.Appendf(nil, `{"t":%d,"g":"a",%s}`, at.Unix(), fields)
	s.produce(&kgo.Record{Topic: s.Prefix + topic, Partition: partition, Timestamp: at, Value: value})
}

func TestEndToEndAuditCommand(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"late records": func(s *auditStage) {
			s.deploy()
			s.add(2, "a")
			s.add(3, "c")
			s.says(2, "", "7 equal, 1 different, 1 missing", "2025-12-02  a  ", "total: 124 from the source, 24 in Kafka", "aggrun backfill")
			s.repair(s.finds(2, "", 7, "1d 2 a different 124/24", "1d 3 c missing 100/-"), 9)
		},
		"the repair has --complete-from too": func(s *auditStage) {
			s.deploy()
			s.removeOlderThan(s.Prefix+"in", december(3, 22))
			s.add(4, "a")
			s.says(2, "", "1 unchecked", "2025-12-04  a  ", "--complete-from")
			s.repair(s.finds(2, "--complete-from 2025-12-04", 1, "1d 4 a different 124/24"), 2)
		},
		"unchecked periods": func(s *auditStage) {
			s.deploy()
			s.says(2, "--to 2200-01-01", "  unchecked\n", "not ended")
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.says(2, "--from 2025-12-01 --to 2025-12-02", "  unchecked\n", "Retention has removed")
		},
		"--window leaves out a pipeline": func(s *auditStage) {
			s.deploy()
			s.others = "  MY-other: {source: MY-elsewhere, window: 1h, operations: [sum]}"
			s.says(0, "--window 1d", "8 equal")
			s.says(1, "--window 1d --only MY-p,MY-other", "--only names pipeline MY-other, but --window selects none of its windows")
		},
		"explain follows the same rules": func(s *auditStage) {
			s.deploy("aggregates: {total: sum(x), least: min(x)}")
			s.set("aggregates: {total: sum(x), most: max(x)}")
			explain := []string{"explain", "-f", s.path(), "--at", "2025-12-02"}
			s.wantPrinted(s.must(explain...), "not compared: most, least")
			s.removeBefore("1d", -1)
			s.wantPrinted(s.run(explain...), "Kafka may have deleted")
		},
		"time zone": func(s *auditStage) {
			s.deploy("window: {size: 1d, timezone: America/New_York}")
			s.add(2, "a")
			s.repair(s.finds(2, fourDays, 7, "1d 2 a different 124/24"), 8)
		},
		"wrong group": func(s *auditStage) {
			s.says(1, "", "no offsets")
			s.deploy()
			s.says(1, "--group MY-typo", "MY-typo", "--group")
		},
		"unreachable database": func(s *auditStage) {
			s.deploy()
			s.set("export: usage")
			s.others = fmt.Sprintf("databases: {billing: {postgres: {file: %q}}}", s.spec("postgres://app@"+hangingUp(s.t)+"/db"))
			s.says(1, "", "database billing", "--no-database")
			s.says(0, "--no-database", "8 equal", "table was not compared")
		},
		"lookup miss": func(s *auditStage) {
			s.tables.sites = map[string]string{"a": "A"}
			s.deploy(auditedSource("lookup: {meter: {file: meters.csv, key: {device: g}}}"), "aggregates: {total: sum(x * meter.factor)}")
			s.others = "  MY-other: {source: MY-elsewhere, window: 1d, operations: [sum]}"
			s.says(2, "--only MY-p --allow lookup-misses:MY-other", "8 equal", "--allow lookup-misses")
			s.says(0, "--only MY-p --allow lookup-misses:MY-p", "8 equal", "is allowed")
		},
		"values come before warnings": func(s *auditStage) {
			s.deploy("source: {topics: MY-in, format: json}")
			s.addBad(december(1, 12), "{")
			s.add(3, "a")
			o := s.ask(2, "")
			s.wantPrinted(o, "5 equal, 1 different, 2 different only in their warnings")
			if strings.Index(o.stdout, "2025-12-03  a") > strings.Index(o.stdout, "2025-12-01  a") {
				s.t.Errorf("the different value has to come first:\n%s", o.stdout)
			}
		},
		"a refund is a number in a spreadsheet": func(s *auditStage) {
			s.put("in", 0, december(5, 12), `"x":"-40.00"`)
			s.put("in", 0, december(5, 12), `"x":"-1+1"`)
			s.deploy("aggregates: {total: sum(number(x))}")
			s.wantPrinted(s.must("explain", "-f", s.path(), "--at", "2025-12-05", "--format", "csv"), ",-40.00", ",'-1+1")
		},
	})
}

// printedAudit returns what audit prints for a summary.
func printedAudit(t *testing.T, format string, summary *audit.Summary) string {
	t.Helper()
	var out strings.Builder
	if err := auditprint.New(&out, format).Summary(summary); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestPrintedSummaryOfAudit(t *testing.T) {
	days := &audit.Size{
		Pipeline: "p", Window: "1d", Zone: time.FixedZone("", 3600), Checked: true, From: december(0, 23), To: december(9, 23),
		NotCompared: []string{"most"}, Notes: []string{"A note."}, Tables: map[string]string{"meter": "abc"},
		Trusted: []audit.Trusted{{Topic: "first"}, {Topic: "hours", To: december(1, 23)}},
	}
	months := &audit.Size{
		Pipeline: "p", Window: "1mo", Zone: time.UTC, Rejected: map[string]int64{"bad-records": 5}, NotAllowed: []string{"bad-records"},
	}
	passed := &audit.Summary{Passed: true, Sizes: []*audit.Size{days}}
	failed := &audit.Summary{
		Sizes:    []*audit.Size{days, months},
		Rejected: []audit.Rejected{{Pipeline: "p", Offset: 7, Position: "in/0/7", Code: "bad-records", Reason: "no JSON"}},
		Repairs: []audit.Repair{
			{Command: "aggrun backfill --from 1", Review: true, Cautions: []string{"A doubt."}},
			{Command: "aggrun backfill --from 2", Cautions: []string{"A caution."}},
		},
		Withheld: []string{"No backfill is suggested."},
	}
	f := func(format string, summary *audit.Summary, phrases ...string) {
		t.Helper()
		got := printedAudit(t, format, summary)
		for _, phrase := range phrases {
			if !strings.Contains(got, phrase) {
				t.Errorf("the output lacks %q:\n%s", phrase, got)
			}
		}
	}
	f("text", passed, "p (1d): A note.", "The audit passed. It has checked the results of 2025-12-01 to 2025-12-10, apart from the field most.",
		"has trusted the results in first, in hours before 2025-12-02.")
	f("text", failed, "p (1mo): No window was checked", "5 rejected records. To accept that, pass `--allow bad-records`.", "in/0/7: no JSON",
		"To correct these results:\n  aggrun backfill --from 2\n\nA caution.", "may be right:\n  aggrun backfill --from 1\n    A doubt.",
		"No backfill is suggested.", "The audit did not pass.")
	days.Trusted = []audit.Trusted{{Topic: "first"}}
	f("text", passed, "has trusted the results in first.")
	days.Trusted = nil
	if got := printedAudit(t, "text", passed); strings.Contains(got, "trusted") {
		t.Errorf("the audit has trusted nothing, but says so:\n%s", got)
	}
	f("json", failed, `"tables":{"meter":"abc"}`, `"offset":7`, `"code":"bad-records"`, `"command":"aggrun backfill --from 1","review":true`)
}
