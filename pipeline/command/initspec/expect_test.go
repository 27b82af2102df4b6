package initspec

import (
	"fmt"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/spec"
)

// conditionsFor returns the conditions of source.expect that are proposed for some values.
func conditionsFor(t *testing.T, check Check, values ...string) string {
	t.Helper()
	text, _ := proposed(t, check, values...)
	loaded, _ := spec.LoadYAML("proposed", []byte(text))
	return strings.Join(loaded.Pipelines[0].Sources[0].Expect, "; ")
}

func findNothing(string) ([]finding.Finding, error) { return nil, nil }

func TestFieldsOfEveryRecordAreExpected(t *testing.T) {
	f := func(want string, values ...string) {
		t.Helper()
		if got := conditionsFor(t, findNothing, values...); got != want {
			t.Errorf("%s: got %q, want %q", values[0], got, want)
		}
	}
	f("qty != nil; gps.speed != nil", `{"site":"s<g>","qty":<x>,"gps":{"speed":<x>}}`)
	f("a != nil", `{"a":<x>,"b":<x>,"c":<x>}`, `{"a":"<x>","b":null}`)
	f("", `{"a":<x>}`, `{"a":<x>}`, `{"a":"N/A"}`)
	f("", `{"a":<x>}`, `{"a":<x>}`, `{"a":""}`)
	f("", `{"wave":[<x>,<x>]}`, `{"wave":[]}`)
	f("name != nil; value != nil", `[{"name":"a","value":<x>},{"name":"b","value":2}]`)
	f("name != nil", `[{"name":"a","value":<x>},{"name":"b"}]`)
	f("level != nil", `{"schema":{"type":"struct"},"payload":{"level":<x>}}`)
	f(`$record["it's: #1"] != nil; $record.in != nil; a["b-c"] != nil`, `{"it's: #1":<x>,"in":<x>,"a":{"b-c":<x>}}`)
	f("meter != nil; kwh != nil", meters(`{"meter":"m<g>","ts":<ms>,"kwh":<kwh>}`)...)
	f("", "cpu,host=a busy=<x>")

	const request = `::1 - - [01/Jan/2026:11:00:00 +0000] "GET / HTTP/1.1"`
	f("status != nil", request+" 200 5", request+" 304 -")
	f("", request+" 200 5", request)
	f("host != nil", "<13>Jan  1 11:00:00 gate cron: done")
	f("", "<13>Jan  1 11:00:00 gate cron: done", "<13>Jan  1 11:00:00 cron: done")
}

func TestWideRecordsGetFewConditions(t *testing.T) {
	var members []string
	for i := range 2 * maxExpected {
		members = append(members, fmt.Sprintf(`"v%d":<x>`, i))
	}
	got := conditionsFor(t, findNothing, "{"+strings.Join(members, ",")+"}")
	if strings.Count(got, "!= nil") != maxExpected {
		t.Errorf("want %d conditions, got %s", maxExpected, got)
	}
}

func TestConditionWithAFindingIsLeftOut(t *testing.T) {
	got := conditionsFor(t, func(text string) ([]finding.Finding, error) {
		if !strings.Contains(text, "b != nil") {
			return nil, nil
		}
		f := finding.New(finding.UnexpectedValues, "a record has arrived since the sample was taken")
		f.Path = "pipelines.wells.source.expect[1]"
		return []finding.Finding{f}, nil
	}, `{"a":<x>,"b":<x>,"c":<x>}`)
	if want := "a != nil; c != nil"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
