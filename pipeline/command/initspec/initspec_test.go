package initspec

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// sampleOf returns the sample of 60 records, a second apart, that have the values in turn. <i> is the
// number of the record, <g> that modulo 3, <x> a fraction that goes up and down, and <ms> and <iso> are its time.
func sampleOf(t *testing.T, values ...string) (*Sample, error) {
	const n = 60
	s := &Sample{topic: "wells", taken: time.Date(2026, 1, 1, 12, 0, 0, 0, time.UTC), order: map[string]int{}}
	var all []*kgo.Record
	for i := range n {
		at := s.taken.Add(time.Duration(i-n) * time.Second)
		value := strings.NewReplacer("<i>", fmt.Sprint(10+i), "<g>", fmt.Sprint(i%3), "<x>", fmt.Sprint(float64(i*7%30)+0.5),
			"<ms>", fmt.Sprint(at.UnixMilli()), "<iso>", at.Format(time.RFC3339)).Replace(values[i%len(values)])
		all = append(all, &kgo.Record{Topic: s.topic, Offset: int64(i), Timestamp: at, Value: []byte(value)})
	}
	noRegistry := func(string) (*registry.Client, error) { return nil, nil }
	return s, s.decode(t.Context(), noRegistry, all, all)
}

// proposed returns the spec for some values, which has to be valid, and the findings that are left.
func proposed(t *testing.T, check Check, values ...string) (string, []finding.Finding) {
	t.Helper()
	s, err := sampleOf(t, values...)
	if err != nil {
		t.Fatal(err)
	}
	text, left, err := Propose(s, check)
	if err == nil {
		_, err = spec.LoadYAML("proposed", []byte(text))
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	return text, left
}

func TestFirstGuesses(t *testing.T) {
	f := func(value string, want ...string) {
		t.Helper()
		text, _ := proposed(t, func(string) ([]finding.Finding, error) { return nil, nil }, value)
		for _, part := range want {
			if !strings.Contains(text, part) {
				t.Errorf("want %s in:\n%s", part, text)
			}
		}
	}
	f(`{"sensorId":<g>,"seq":<i>,"ts":<ms>,"temp":"<x>","gps":{"speed":<x>},"zip":"01234"}`,
		"format: json", "time: {field: ts, unit: ms}", "fields: [temp, gps.speed]", "# group_by: sensorId", "window: 1m",
		"  time: start\n", "  timestamps: true\n", "# types: {sensorId: string}")
	f(`{"schema":{"type":"struct"},"payload":{"level":<x>,"at":"<iso>"}}`, "within: payload\n", "time: at", "fields: [level]")
	f(`[{"name":"a","value":<x>},{"name":"b","value":2}]`, "  group_by: [name]", "  types: {name: string}")
	f(`{"data":{"name":"n<g>","value":<x>}}`, "fields: [data.value]", "  group_by: [data.name]")
	f("<x>", "fields: [value]")
	f(`{"message":"line <i>"}`, "count() / window_size()")
}

func TestTimesWithoutAnOffsetAreExplained(t *testing.T) {
	// advice is what follows the statement that the time is read as UTC, or "" if there must be no such statement.
	f := func(value, advice string) {
		t.Helper()
		text, _ := proposed(t, findNothing, value)
		comments := strings.Join(strings.Fields(strings.ReplaceAll(text, "#", "")), " ")
		_, after, _ := strings.Cut(comments, "A time without an offset is read as UTC. For another zone, ")
		if !strings.HasPrefix(after, advice) || advice == "" && after != "" {
			t.Errorf("%s: want %q in:\n%s", value, advice, text)
		}
	}
	f(`{"ts":"2025-10-24 22:00:0<g>","v":<x>}`, "write `time: {field: ts, timezone: Europe/Berlin}`.")
	f(`{"@timestamp":"2025-10-24T22:00:0<g>","v":<x>}`, "write `time: {field: \"@timestamp\", timezone: Europe/Berlin}`.")
	f(`{"ts":2025102422000<g>,"v":<x>}`, "write `time: {field: ts, timezone: Europe/Berlin}`.")
	f(`{"time":"24.12.2025 10:00:00","v":<x>}`, "subtract its offset in seconds.")
	f("2025-12-31 02:00:00 failed", "write `time: {field: at, timezone: Europe/Berlin}`.")
	f(`{"ts":"2025-10-24 22:00:0<g>+02:00","v":<x>}`, "")
	f(`{"ts":"<iso>","v":<x>}`, "")
	f(`{"ts":<ms>,"v":<x>}`, "")
}

func TestRemedyIsKeptOnlyIfItHelps(t *testing.T) {
	const value, guess = `{"ts":<ms>,"v":<x>}`, "time: {field: ts, unit: ms}"
	wrongUnit := []finding.Finding{finding.New(finding.WrongTimeUnit, "the unit is wrong")}
	text, left := proposed(t, func(text string) ([]finding.Finding, error) {
		if strings.Contains(text, guess) {
			return wrongUnit, nil
		}
		return nil, nil
	}, value)
	if strings.Contains(text, guess) || len(left) > 0 {
		t.Errorf("want Kafka's timestamps and no finding, got %v for:\n%s", left, text)
	}
	text, left = proposed(t, func(string) ([]finding.Finding, error) { return wrongUnit, nil }, value)
	if !strings.Contains(text, guess) || len(left) != 1 {
		t.Errorf("want the first guess and its finding, got %v for:\n%s", left, text)
	}
}

func TestRecordsThatTeachNothing(t *testing.T) {
	for value, want := range map[string]string{
		"":                        "are all tombstones",
		"a\x01b":                  "`format: text`",
		"\x08\x1b[2J":             `one begins with "\b\x1b[2J"`,
		"\x00\x00\x00\x01\x00abc": "no registry is configured. Set --source-registry",
	} {
		if _, err := sampleOf(t, value); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", value, err, want)
		}
	}
}

// meters returns 60 records of three meters, whose readings are far apart.
func meters(format string) (values []string) {
	for i := range 60 {
		values = append(values, strings.NewReplacer("<kwh>", fmt.Sprint(float64(1000*(i%3))+float64(i)/8), "<n>", fmt.Sprint(i/3)).Replace(format))
	}
	return values
}

// repeating returns records of which every tenth is sent twice.
func repeating(format string) (values []string) {
	for i := range 60 {
		n := i - (i+1)/10
		values = append(values, strings.NewReplacer("<n>", fmt.Sprint(n), "<d>", fmt.Sprint(n%3), "<t>", fmt.Sprint(1767268000+n/3)).Replace(format))
	}
	return values
}

func TestCountersConstantsAndRepeats(t *testing.T) {
	f := func(values []string, want ...string) {
		t.Helper()
		text, _ := proposed(t, func(string) ([]finding.Finding, error) { return nil, nil }, values...)
		for _, part := range want {
			if part, not := strings.CutPrefix(part, "!"); strings.Contains(text, part) == not {
				t.Errorf("%s is %v in:\n%s", part, not, text)
			}
		}
	}
	f(meters(`{"site":"a","meter":"m<g>","ts":<ms>,"kwh":<kwh>,"watts":<x>,"fw":1.2,"lat":52.<g>5,"solar":0}`),
		"series: [meter]", `increase_kwh: "increase(kwh)"`, "fields: [watts, solar]", "do not change: lat.", "versions: fw.", "!unique")
	f(meters(`{"line":"l<g>","pulses":"<kwh>"}`), "series: [line]", `"increase(pulses)"`, "!operations", "!per_second")
	// Without the name of a counter, a number that only grows may also be an axis that turns.
	f(meters(`{"line":"l<g>","made":"<kwh>"}`), "series: [line]", `"increase(made)"`, "fields: [made]")
	f(meters(`{"made":<i>,"temp":<i>.5}`), `"increase(made)"`, "!series:", "fields: [made, temp]")
	f(meters(`{"position":<i>.5}`), `increase_position: "increase(position)"`, "fields: [position]", "operations:", "!map:")
	f(meters(`mount,axis=a<g> position=<kwh>`), `increase_position: "increase(position)"`, "!exclude_fields")
	f(meters(`{"meter":"m<i>","kwh":<kwh>}`), "!aggregates:", "may be counters", "fields: [kwh]")
	f(meters(`{"meter":"m<g>","kwh":<x>}`), "!increase", "!series")
	f(meters(`power,meter=m<g> kwh=<kwh>,watts=<x>`), `"increase(kwh)"`, "exclude_fields: [kwh]", "!series:")
	f(meters(`mem,host=h<g> total=800<g>i,used=<x>`), "!may be counters", "!increase")
	f(meters(`power,meter=m<g> total_kwh=800<g>,watts=<x>`), "may be counters") // The meters may be idle.
	f(meters(`http,host=h<i> total=<kwh>`), "may be counters")
	f([]string{`{"v":1.5}`}, "fields: [v]", "!unique")

	f(repeating(`{"device":"d<d>","ts":<t>,"v":-<n>.5,"received":<ms>}`), "# unique: [device, $time]", "have 6 duplicates")
	f(repeating(`{"host":"h<d>","request_id":"r<n>","ts":<t>,"v":-<n>.5}`), "  unique: [request_id, $time, host, v]", "group_by: host", "!request_id (")
	f(repeating(`{"host":"h<d>","messageId":<n>,"ts":<t>,"v":-<n>.5,"received":<ms>}`), "  unique: [messageId, $time, host, v]", "!messageId (")
	f(repeating(`{"id":<n>,"ts":<t>,"v":1}`), "# unique: [id, $time]", "!group_by:") // It may be a sensor of a large fleet.
	f(repeating(`{"event_id":<n>,"v":1}`), "# unique: [event_id]")
	f(repeating(`{"event_id":<n>,"request_id":"r<i>","attempt":<i>}`), "# unique: [event_id]")
	f(repeating(`{"order_id":<n>,"request_id":"r<i>","ts":<t>}`), "# unique: [order_id, $time]")
	f(repeating(`{"request_id":"r<n>","event_id":<n>,"ts":<t>}`), "  unique: [event_id, $time]")
	f(repeating(`{"event_id":<n>,"sent_at":<ms>,"created_at":<t>}`), "  unique: [event_id, $time]")
	f(repeating(`{"event_id":<n>,"ts":<t>,"v":[1]}`), `  unique: [event_id, $time, "v[0]"]`)
	f(repeating(`{"event_id":<n>,"ts":<t>,"a":1,"b":1,"c":1,"d":1,"e":1,"v":<d>,"host":"h"}`), "  unique: [event_id, $time, host, v, a, b, c, d, e]")
	f(repeating(`{"txn_id":<n>,"ts":<t>,"a_id":1,"b_id":1,"c_id":1,"d_id":1,"e_id":1,"sku":"s"}`), "e_id, sku]")
	f(repeating(`{"message_id":<n>,"delivery_id":"d<i>","ts":<t>}`), "!  unique")
	var twoRequestsEach []string
	for i := range 60 {
		twoRequestsEach = append(twoRequestsEach, fmt.Sprintf(`{"event_id":%d,"request_id":"r<i>","ts":%d}`, i/2, 1767268700+i/2))
	}
	f(twoRequestsEach, "!  unique")
	f([]string{`{"sent_at":"<iso>","chat":{"created_at":"2026-01-01T11:3<g>:00Z"}}`}, "time: sent_at")
	// This shipper reads two hours of a log in a minute.
	var backlog []string
	for i := range 60 {
		backlog = append(backlog, fmt.Sprintf(`{"@timestamp":"<iso>","log":{"offset":<i>},"message":"2025-12-31 0%d:%02d:00 up"}`, i/30, i%30*2))
	}
	f(backlog, "  time: at\n")
	f(repeating(`{"event_id":<i>,"ts":<t>,"v":1}`), "# unique: [event_id, $time]")
	f(repeating(`{"transaction_id":<n>,"ts":<t>,"sku":"s<i>"}`), "!unique") // These are the lines of a receipt.
	f(repeating(`{"transaction_id":<n>,"ts":<t>,"skus":["a","s<i>"]}`), "!unique")
	f(repeating(`{"request_id":<n>,"ts":<t>,"bytes_sent":<x>}`), "!unique")
	f(repeating(`{"event":{"id":"01JGQ4X8Z7M2N3P5R6S9T0V1<n>"},"ts":<t>}`), "  unique: [event.id, $time]")
	f(repeating(`{"device":{"id":"01JGQ4X8Z7M2N3P5R6S9T0V1<n>"},"ts":<t>}`), "!  unique")
	f(repeating(`{"device_id":"01JGQ4X8Z7M2N3P5R6S9T0V1<n>","ts":<t>}`), "!  unique")
	f(repeating(`{"event_id":4624,"ts":<t>,"v":1}`), "!  unique")
	const cloudEvent = `{"specversion":"1.0","source":"s","time":"<iso>",`
	f(repeating(cloudEvent+`"id":"e<n>","data":{"v":1,"sent_at":<ms>}}`), "  unique: [source, id]", "time: time\n")
	f(repeating(`{"specversion":"1.0","source":"s<d>","id":"e<t>","time":"<iso>","data":{"v":1}}`), "  unique: [source, id]")
	f(repeating(cloudEvent+`"id":"e<i>","data":{"v":1}}`), "  unique: [source, id]", "!0 duplicates")
	f(repeating(cloudEvent+`"id":"e<n>","data":{"v":1}}`), "  unique: [source, id]", "!within")
	f(repeating(cloudEvent+`"id":"e<n>","data":[{"v":1},{"v":2}]}`), "  unique: [$record.source, $record.id]")
	f(repeating(cloudEvent+`"id":"e<n>","data":{"v":<x>}}`), "!  unique")
	f(repeating(cloudEvent+`"id":"unknown","data":{"v":1}}`), "!  unique")
	f(repeating(`{"request_id":"r<n>","v":<x>}`), "!unique", "!group_by: request_id") // A request has several events.
	f(repeating(`{"event_id":"e<d>","v":<x>}`), "group_by: event_id")
	f(repeating(`{"order_id":"o<n>","v":-<n>.5}`), "# unique: [order_id]")
	f(repeating(`{"device":"d<d>","ts":<t>,"v":<x>}`), "!unique") // these are other readings of the same second
	f(repeating(`{"v":-<n>.5}`), "!unique")
}

func TestMistakesThatTheExportCauses(t *testing.T) {
	s, err := sampleOf(t, `{"v":<x>}`)
	if err != nil {
		t.Fatal(err)
	}
	p := guess(s, tabulate(s), 0)
	p.increases = [][2]string{{strings.Repeat("a", spec.MaxTableName+1), "count()"}}
	if _, err := p.withExport("results"); err == nil || !strings.Contains(err.Error(), "has 64 bytes") {
		t.Errorf("got %v, want an error about the long name", err)
	}
	p = guess(s, tabulate(s), 0)
	p.increases = [][2]string{{"a", "unknown()"}}
	if _, err := p.withExport("results"); err != nil {
		t.Errorf("the export was blamed for a mistake that the checks report: %v", err)
	}
}

func TestOneOddTimeInTheSample(t *testing.T) {
	f := func(oneTime, want string) {
		t.Helper()
		values := append(slices.Repeat([]string{`{"at":"<iso>"}`}, 59), `{"at":"2026-01-01T`+oneTime+`Z"}`)
		text, _ := proposed(t, findNothing, values...)
		if !strings.Contains(strings.ReplaceAll(text, "\n    # ", " "), want) {
			t.Errorf("want %s in:\n%s", want, text)
		}
	}
	f("11:59:50", "window: 10s A record") // The window has no grace.
	f("11:58:30", "window: 1m A record")  // The default covers this too, although not twice.
	f("11:57:50", "grace: 5m}")
	f("11:20:00", "grace: 1h}")
	f("11:20:00", "waits 1h after its window ends, because 1 row in the sample came up to 39m58s late. The default would do")
	f("10:59:59", "wrong clock or time zone")
	f("unknown", "no usable time in it")
	f("01:00:00", "late: dead_letter")
}
