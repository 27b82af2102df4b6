package page

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/status"
)

func TestWarningsAreShownBesideResults(t *testing.T) {
	all := windows("dome-000-aggregated", "dome-000", 3)
	for _, address := range []string{"/", "/results.csv", "/status.json"} {
		_, text := get(t, serving(t, simple, kept{all: all}, reading("p", 1, 1)), address)
		if strings.Contains(text, "warn") {
			t.Errorf("%s speaks of warnings although there are none:\n%s", address, text)
		}
	}

	all[1].Warnings = []string{"bad-records", "lookup-misses"}
	earlier := serving(t, simple, kept{all: all}, reading("p", 1, 1))
	shows(t, earlier, "/", "text/html", `data-warnings=";bad-records, lookup-misses;;"`, "<i>none in this window</i>",
		`<path class="warned" d="M1.5 50h.01"/>`, `<small class="warned">warnings: bad-records, lookup-misses</small>`,
		"1 result has warnings.")
	shows(t, earlier, "/results.csv", "text/html", ",max_u,$warnings\n", `,"bad-records,lookup-misses"`+"\n")

	shows(t, serving(t, simple, kept{all: all[:2]}, reading("p", 1, 1)), "/", "text/html", "<i>bad-records, lookup-misses</i>")
}

func TestRevisionReplacesTheWarningsOfAResult(t *testing.T) {
	text := strings.Replace(simple, "window: 1s", "window: 1s, updates: 100ms", 1)
	final := windows("dome-000-aggregated", "dome-000", 1)[0]
	revised := versionOf(final, "revised", 55)
	final.Warnings = []string{"lookup-misses"}
	if _, html := get(t, serving(t, text, kept{all: []results.Record{final, revised}}, reading("p", 1, 1)), "/"); strings.Contains(html, "lookup-misses") {
		t.Errorf("the revised result has the warnings of the first one:\n%s", html)
	}
}

// warnedIn returns a pipeline in which the current window of each shard will carry bad-records.
func warnedIn(name string, shards int) status.Pipeline {
	const badRecords = stream.Warnings(1)
	p := reading(name, shards, 1)
	for i := range p.Worker.Shards {
		p.Worker.Shards[i].Warned = []warned.Affected{{Warning: badRecords, From: now.Add(-time.Second).UnixNano(), To: now.UnixNano()}}
	}
	tomorrow := now.Add(24 * time.Hour)
	upcoming := warned.Affected{Warning: badRecords, From: tomorrow.UnixNano(), To: tomorrow.Add(time.Minute).UnixNano(), Upcoming: true}
	p.Worker.Shards[0].Warned = append(p.Worker.Shards[0].Warned, upcoming)
	return p
}

func TestWindowsThatWillCarryAWarning(t *testing.T) {
	const open = "bad-records: 1s windows from 2026-01-02 11:59:59 to 2026-01-02 12:00:00 UTC, " +
		"in dome-000-aggregated, dome-001-aggregated, dome-002-aggregated and others (3,000 shards)\n"
	const upcoming = "bad-records: future 1s windows from 2026-01-03 12:00 to 2026-01-03 12:01 UTC, in dome-000-aggregated\n"
	pages := serving(t, simple, nil, warnedIn("p", 3000), reading("q", 1, 1))
	shows(t, pages, "/?pipeline=p", "text/plain",
		"\nWINDOWS THAT WILL CARRY A WARNING\n"+open+"  Some records could not be read.\n  For other causes and remedies, run: aggrun help bad-records\n"+upcoming)
	shows(t, pages, "/", "text/plain", "All 2 pipelines are keeping up", "WARNING\np  "+open+"p  "+upcoming)
	shows(t, pages, "/?pipeline=p", "text/html", "<h2>Windows that will carry a warning</h2>", "<p>Future 1s windows from")
	shows(t, pages, "/", "text/html", "Some windows will carry a warning: bad-records</small>")

	var answer summary
	_, text := get(t, pages, "/status.json")
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		t.Fatal(err)
	}
	if p := answer.Pipelines[0]; len(p.Outlook) != 2 || p.Outlook[0].String()+"\n" != open || p.Grade != answer.Pipelines[1].Grade {
		t.Errorf("status.json has:\n%s", text)
	}
}

// A worker that stands by still shows what it has written.
func TestWindowsWrittenWithAWarning(t *testing.T) {
	p := reading("p", 0, 0)
	p.State = status.StandingBy
	p.CountedSince = now.Add(-time.Hour)
	p.WarnedWindows = []outlook.Entry{{
		Code: "bad-records", Cause: "why", Size: "1m", From: now.Add(-time.Minute), To: now, Results: 2, Sinks: []string{"out"},
	}}
	pages := serving(t, simple, nil, p)
	for _, kind := range []string{"text/plain", "text/html"} {
		shows(t, pages, "/?pipeline=p", kind, "2 results of 1m windows from 2026-01-02 11:59 to 2026-01-02 12:00 UTC, in out",
			"only what this worker has written since 11:00:00 UTC.")
	}
	shows(t, pages, "/status.json", "application/json", `"written_with_warnings":[{"code":"bad-records"`, `"results":2`,
		`"counted_since":"2026-01-02T11:00:00Z"`)
}
