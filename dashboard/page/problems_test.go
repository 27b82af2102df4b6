package page

import (
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/status"
)

func active(found ...finding.Finding) []problems.Problem {
	board := problems.New(slog.New(slog.DiscardHandler))
	board.Raise(found...)
	return board.Active()
}

func TestProblemsAreShownEverywhere(t *testing.T) {
	s := reading("p", 30, 2)
	s.Worker.Shards[17].Partitions[1].Idle = true
	s.Problems = active(
		finding.Problem(finding.PartitionStopped, "It stopped.").On("dome-017").In("partition 1"),
		finding.Problem(finding.LateAfterIdle, "Found %q.", "`<b>`").Do("Set `idle: <1m>`.").Run("aggrun backfill --to 'x'"),
		finding.Problem(finding.SinkBlocked, "Denied.").On("dome-025-aggregated"),
		finding.Problem(finding.WorkerLost, "It has gone."),
		finding.Problem(finding.TopicDeleted, "It was deleted."),
		finding.Problem(finding.DiscoveryFailed, "The overview has no card for this one."),
	)
	p := serving(t, simple, nil, s, reading("q", 1, 1))
	for _, address := range []string{"/", "/?pipeline=p"} {
		for _, problem := range s.Problems {
			shows(t, p, address, "text/html", fmt.Sprintf("data-code=%q", problem.Code), problem.Title)
		}
		shows(t, p, address, "text/html", "Found &#34;`&lt;b&gt;`&#34;.", "<code>idle: &lt;1m&gt;</code>", "&#39;x&#39;</code><button")
		shows(t, p, address, "text/plain", "error[sink-blocked]: ", "warning[partition-stopped]: It stopped.", "    aggrun backfill --to 'x'\n", "warning[worker-lost]")
	}
	shows(t, p, "/status.json", "*/*", `"problems":[]`, `"problems":[{"code":"sink-blocked","severity":"error","title":`,
		`"count":1,"since":`, `"examples":[{"subject":"topic dome-025-aggregated","message":"Denied."}]`)

	_, html := get(t, p, "/?pipeline=p")
	wellFormed(t, html)
	for pattern, want := range map[string][]string{
		`<option value="(dome-\d+)`:  {"dome-025", "dome-017", "dome-000"},
		`<tr data-key="(dome-\d+/.)`: {"dome-025/0", "dome-025/1", "dome-017/1", "dome-000/0"},
	} {
		var got []string
		for _, match := range regexp.MustCompile(pattern).FindAllStringSubmatch(html, len(want)) {
			got = append(got, match[1])
		}
		if !slices.Equal(got, want) {
			t.Errorf("the order is %v, want %v", got, want)
		}
	}
}

func TestPageOfTenThousandTopicsIsSmall(t *testing.T) {
	s := reading("p", 10_000, 1)
	var found []finding.Finding
	for _, shard := range s.Worker.Shards {
		found = append(found, finding.Problem(finding.FieldTypeChanged, "It changed.").On(shard.Partitions[0].Topic))
	}
	s.Problems = active(found...)
	p := serving(t, simple, kept{}, s, reading("q", 1, 1))
	for _, address := range []string{"/", "/?pipeline=p", "/status.json"} {
		for _, accept := range []string{"text/html", "text/plain"} {
			_, page := get(t, p, address, "Accept", accept)
			if len(page) > 40_000 || !strings.Contains(page, "and 9,999 more") {
				t.Errorf("%s as %s has %d bytes:\n%.3000s", address, accept, len(page), page)
			}
		}
	}
}

// The problem, the account of losses and the events all know about late records.
func TestLossIsExplainedOnce(t *testing.T) {
	late := finding.Problem(finding.LateRecords, "They were late.").Do("Look at the results.").Inspecting("aggrun audit --to 2")
	s := reading("p", 1, 1)
	s.Losses = []status.Loss{{Records: 9, What: "late records", Code: late.Code, Advice: late.Action, Command: late.Command, Last: now}}
	s.Events = []problems.Event{{Time: now, Times: 1, Code: late.Code, Title: "Late", Detail: late.Text()}}
	for _, s.Problems = range [][]problems.Problem{nil, active(late)} {
		p := serving(t, simple, nil, s)
		_, text := get(t, p, "/?pipeline=p", "Accept", "text/plain")
		for _, part := range []string{"Look at the results", "aggrun audit --to 2", "aggrun help late-records"} {
			if got := strings.Count(text, part); got != 1 {
				t.Errorf("%q appears %d times:\n%s", part, got, text)
			}
		}
		shows(t, p, "/?pipeline=p", "text/plain", "!/livez")
		shows(t, p, "/?pipeline=p", "text/html", "<summary>Other causes and remedies</summary>", "raise <code>window.grace</code>")
	}

	s.Losses[0].Command = "aggrun audit --from 0 --to 2" // The losses include an earlier episode.
	shows(t, serving(t, simple, nil, s), "/?pipeline=p", "text/plain", "aggrun audit --to 2", "aggrun audit --from 0 --to 2")
}

func TestFurtherExamplesAreBriefOnlyForSeveralTopics(t *testing.T) {
	s := reading("p", 1, 1)
	failed := func(condition string) finding.Finding {
		return finding.Problem(finding.UnexpectedValues, "%s has failed.", condition).In(condition)
	}
	late := finding.Problem(finding.LateRecords, "They were late.")
	s.Problems = active(failed("x"), failed("y"), late.On("a"), late.On("b"))
	shows(t, serving(t, simple, nil, s), "/?pipeline=p", "text/plain", "Also: y has failed.\n", "Also: topic b\n")
}

func TestEventsHaveDetails(t *testing.T) {
	s := reading("p", 1, 1)
	s.Events = []problems.Event{{Time: now, Times: 2, Title: "Joined."}, {Time: now, Times: 1, Title: "Resolved", Detail: "Set `a: b`."}}
	shows(t, serving(t, simple, nil, s), "/", "text/html", "(2 times)", "<details><summary>Resolved</summary><p>Set <code>a: b</code>.")
}

// A quiet topic is not orange, even while something else is wrong.
func TestQuietTopicIsNotBehind(t *testing.T) {
	s := reading("p", 1, 1)
	old := now.Add(-time.Hour).UnixNano()
	shard := &s.Worker.Shards[0]
	shard.Watermark = old
	shard.Partitions[0].Watermark = old
	shard.Partitions[0].Largest = old
	shard.Partitions[0].Active = old
	shows(t, serving(t, simple, nil, s), "/", "text/html", "No new records", "!behind", `!class="look"`, "!waits")
	s.Problems = active(finding.Problem(finding.WorkerLost, "It has gone."))
	shows(t, serving(t, simple, nil, s), "/", "text/html", `!class="look"`, "!delaying")
}

func TestCommonPrefix(t *testing.T) {
	for names, want := range map[string]string{
		"lsst.sal.MTDome.azimuth lsst.sal.MTMount.azimuth":  "lsst.sal.",
		"lsst.sal.MTDome.azimuth lsst.sal.MTDome.azimuth.x": "lsst.sal.MTDome.",
		"lsst.sal.MTDome.azimuth weather":                   "",
		"dome-000 dome-001":                                 "",
	} {
		if got := commonPrefix(strings.Fields(names)); got != want {
			t.Errorf("%s: got %q, want %q", names, got, want)
		}
	}
}

func TestShortHistoryOfCounts(t *testing.T) {
	all := []point{{end: now.UnixNano() - 1e9, mid: 46, low: 46, high: 46}, {end: now.UnixNano(), mid: 47, low: 47, high: 47}}
	if p := draw(all, time.Second, time.Second, now); p.Wide != "2" || p.Mid != "47" || p.Y[0].Text != "46" {
		t.Errorf("got %+v, want integers that fill the width", p)
	}
	all[0].mid = 46.5
	if p := draw(all, time.Second, time.Second, now); p.Mid != "47.000" || p.Max != "47" {
		t.Errorf("got %+v, want decimals only for the line", p)
	}
}

func TestOneCardForEachCause(t *testing.T) {
	blocked := func(name string, causes ...string) status.Pipeline {
		var found []finding.Finding
		for i, cause := range causes {
			found = append(found, finding.Problem(finding.ExportBlocked, "It is %s.", cause).On(fmt.Sprint(name, i)).CausedBy(cause))
		}
		s := reading(name, 1, 1)
		s.Problems = active(found...)
		return s
	}
	// The last cause of z comes after more subjects than a problem has examples.
	all := []status.Pipeline{blocked("y", "full"), blocked("z", "full", "full", "full", "full", "full", "full", "locked")}
	for _, name := range strings.Fields("a b c d e f g") {
		all = append(all, blocked(name, "down", "down"))
	}
	p := serving(t, simple, nil, all...)
	_, html := get(t, p, "/")
	wellFormed(t, html)
	if cards := strings.Count(html, "<article"); cards != 3 {
		t.Errorf("the overview has %d cards, want 3", cards)
	}
	shows(t, p, "/", "text/html", "and 2 more pipelines: topic a0, and 13 more", "a and 6 more: ", "It is locked.", "!more problem")
	_, text := get(t, p, "/", "Accept", "text/plain")
	for part, want := range map[string]int{"It is down.": 1, "has the same problem as a.": 6, "It is locked.": 1} {
		if got := strings.Count(text, part); got != want {
			t.Errorf("%q appears %d times, want %d:\n%s", part, got, want, text)
		}
	}
	shows(t, p, "/?pipeline=g", "text/plain", "It is down.", "Also: topic g1")
}
