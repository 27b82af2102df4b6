package page

import (
	"strings"
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestHeadlineNamesEachProblemOnce(t *testing.T) {
	s := reading("p", 1, 1)
	s.Problems = active(
		finding.Problem(finding.SinkBlocked, "Denied.").On("some-sink"),
		finding.Problem(finding.PipelineStopped, "It stopped.").On("some-source"),
		finding.Problem(finding.WorkerLost, "It has gone."),
	)
	_, html := get(t, serving(t, simple, nil, s), "/")
	lead, cards, _ := strings.Cut(html, `<section class="problems"`)
	for _, p := range s.Problems {
		id := "problem-" + keyOf("p", p.Code, p.Title)
		// The first card is right below the headline. A small screen lists the others, because their cards are far down.
		listed := 1
		if p.Code == finding.PipelineStopped {
			listed = 0
		}
		if strings.Count(lead, p.Title) != listed || !strings.Contains(lead, "#"+id) || !strings.Contains(cards, id) {
			t.Errorf("%s is not named %d times above its card, with a link:\n%s", p.Code, listed, lead)
		}
		if first := strings.Contains(lead, id+`">3 active problems</a></strong>`); first != (p.Code == finding.PipelineStopped) {
			t.Errorf("%s is the headline: %v", p.Code, first)
		}
	}
	if strings.Contains(lead, "some-") {
		t.Errorf("the headline repeats a subject:\n%s", lead)
	}
}

func TestProblemOfATopicIsNotRepeatedForEachPartition(t *testing.T) {
	s := reading("p", 1, 3)
	topic := s.Worker.Shards[0].Partitions[0].Topic
	s.Problems = active(finding.Problem(finding.BadRecords, "Some are bad.").On(topic))
	_, html := get(t, serving(t, simple, nil, s), "/")
	_, partitions, _ := strings.Cut(html, `data-key="partitions"`)
	if strings.Count(partitions, s.Problems[0].Title) != 1 || strings.Count(partitions, "also affected") != 2 {
		t.Errorf("the partitions are shown as:\n%s", partitions)
	}
}

func TestNoteIsShownBesideACalmVerdict(t *testing.T) {
	s := reading("p", 1, 1)
	s.Notes = active(finding.Problem(finding.TopicSilent, "Nothing comes.").On("dome").Do("Set a limit."))
	s.Notes[0].Severity = finding.Note
	pages := serving(t, simple, nil, s)
	shows(t, pages, "/", "text/html", `class="lead well"`, "Nothing comes. Set a limit.", "!active problem")
	shows(t, pages, "/", "text/plain", "note[topic-silent]", "Set a limit.")
	shows(t, pages, "/status.json", "application/json", `"grade":"well"`, `"problems":[]`, `"notes":[{"code":"topic-silent"`)
}

func TestLongNames(t *testing.T) {
	const prefix = "observatory.summit.telemetry."
	s := reading("p", 2, 1)
	s.Worker.Shards[0].Partitions[0].Topic = prefix + "dome"
	s.Worker.Shards[1].Partitions[0].Topic = prefix + "mount"
	s.Events = []problems.Event{{Time: now, Title: "Created stats." + prefix + "dome in 1.5 s."}}
	p := serving(t, simple, nil, s)
	shows(t, p, "/", "text/html", ">…dome/0</span>", ">…mount</a>", "<summary>Created …dome in 1.5 s.</summary>",
		">Created stats.<wbr>observatory.<wbr>summit.<wbr>telemetry.<wbr>dome in 1.5 s.</p>")
	shows(t, p, "/", "text/plain", prefix+"dome/0", "!…")
}

func TestWideSpecIsNotBesideThePlot(t *testing.T) {
	const narrow = "pipelines:\n  p:\n    source: a\n    window: 1s\n    operations: [mean]\n"
	shows(t, serving(t, narrow, nil, reading("p", 1, 1)), "/", "text/html", narrow+"</pre></section></aside>")
	shows(t, serving(t, simple, nil, reading("p", 1, 1)), "/", "text/html", "</pre>", "!</pre></section></aside>")
}

func TestNullResultHasNoDotAndNoRange(t *testing.T) {
	all := windows("dome-000-aggregated", "dome-000", 3)
	p := serving(t, simple, kept{all: all}, reading("p", 1, 1))
	shows(t, p, "/", "text/html", `%" cy=`, `<span class="band">`)
	clear(all[2].Values[3:])
	shows(t, p, "/", "text/html", "mean <b>null", `!%" cy=`, `visibility="hidden"`, `<span class="band" hidden>`)
}

func TestFieldIsKeptForASizeWithoutResults(t *testing.T) {
	shows(t, serving(t, simple, kept{}, reading("p", 1, 1)), "/?field=u", "text/html", `name="field" value="u"`, `data-self="?field=u`)
}

func TestDeadLettersMatchTheTable(t *testing.T) {
	s := reading("p", 1, 1)
	s.Counts[stream.Partition{Topic: "dome-000"}] = engine.Counts{Aggregated: 93, Bad: 7}
	s.Letters = 8
	shows(t, serving(t, simple, nil, s), "/", "text/html", "dead-lettered<dd>7<")
}

func TestWindowInItsGracePeriodHasEnded(t *testing.T) {
	s := reading("p", 1, 1)
	s.Worker.Shards[0].ClosedThrough = now.UnixNano() - 20e9
	s.Worker.Shards[0].Grace = 15e9
	text := strings.Replace(simple, "1s", "{size: 10s, grace: 15s}", 1)
	shows(t, serving(t, text, nil, s), "/", "text/plain", "The window has ended", "!ends in")
}
