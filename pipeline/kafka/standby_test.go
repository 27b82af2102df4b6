package kafka

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

func inUnit(unit spec.TimeUnit, where string) func(*spec.Pipeline) {
	return func(p *spec.Pipeline) {
		p.Sources[0].Time, p.Sources[0].Where = &spec.TimeField{Field: "time", Unit: unit}, where
	}
}

// A version with a wrong time unit takes nothing from a worker, and reads nothing when that is gone.
func TestUselessVersionStandsBy(t *testing.T) {
	w := newWorld(t, 5, twoTopics())
	w.feedAll(100, sources...)
	old := w.launch(nil, w.plan(nil))
	w.caughtUp(sources...)
	next := w.launch(nil, w.plan(inUnit(spec.Milliseconds, "")))
	w.await("it stands by", func() bool {
		return strings.HasPrefix(next.state("t").Error, "standing by: this version of the spec can use none of the last 400 records")
	})
	w.feedAll(100, sources...)
	w.caughtUp(sources...)
	if err := old.stop(); err != nil || old.log.count("standing by") > 0 {
		t.Errorf("the old version was disturbed: %v", err)
	}
	w.feedAll(50, sources...)
	alone := time.Now()
	w.await("it has checked again", func() bool { return next.state("t").Failed.After(alone) })
	w.refusal(inUnit(spec.Milliseconds, "value0 < 100"), "does not take over") // most records are filtered
	if err := next.stop(); err != nil || len(w.texts("t-dead-letter")) > 0 || next.log.count("standing by") == 0 {
		t.Errorf("%v, or dead letters, or no line in the log", err)
	}
	w.mustRunAs(inUnit(spec.Seconds, ""), func(c *Config) { c.CloseOpen = true })
	w.check(w.results(w.topics()...), math.MaxInt64)
}

// A spec may be deployed before its producers change. It takes over with their first new record. Records
// that are bad for the deployed version hold up neither a restart nor another handling of them.
func TestStandingByEnds(t *testing.T) {
	const text = "pipelines: {t: {source: {topics: mount, format: json, time: ts}, window: 1s, operations: sum}}"
	w := newWorld(t, 5, map[string]int32{"mount": 1})
	w.putTexts("mount", 0, epoch, `{"ts":1700000000,"x":1}`)
	if _, err := w.runPlain(text, false); err != nil {
		t.Fatal(err)
	}
	next := w.launch(nil, testkit.Parsed(t, strings.Replace(text, "time: ts", "time: at", 1)))
	w.await("it stands by", func() bool { return next.log.count("standing by") > 0 })
	w.putTexts("mount", 0, epoch, `{"at":1700000001,"x":1}`)
	w.await("it takes over", func() bool {
		return next.log.count("taking over") > 0 && w.fake.GroupInfo("g.t").Commits["mount"][0].Offset == 2
	})
	if err := next.stop(); err != nil {
		t.Fatal(err)
	}
	w.putTexts("mount", 0, epoch.Add(time.Second), slices.Repeat([]string{"nonsense"}, 1000)...)
	for _, more := range []string{"", ", on_error: skip"} {
		if _, err := w.runPlain(strings.Replace(text, "time: ts}", "time: at}"+more, 1), false); err != nil {
			t.Errorf("%q: %v", more, err)
		}
	}
}

// A where that lets nothing pass takes over with a warning, though the topic has a bad record too.
func TestFilteringVersionTakesOver(t *testing.T) {
	w := newWorld(t, 5, twoTopics())
	w.feedAll(50, sources...)
	w.putTexts("src-a", 0, epoch, "nonsense")
	w.mustRunAs(nil, nil)
	next := w.launch(nil, w.plan(func(p *spec.Pipeline) { p.Sources[0].Where = "value0 < 0" }))
	w.await("it takes over", func() bool { return next.state("t").State == status.Reading })
	if !next.state("t").FiltersAll || next.log.count(") filters out every recent record") != 1 {
		t.Error("want a warning in the state and in the log")
	}
	if err := next.stop(); err != nil {
		t.Error(err)
	}
}
