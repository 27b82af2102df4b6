package preflight_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/kafka"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
)

func inUnit(unit spec.TimeUnit, where string) func(*spec.Pipeline) {
	return func(p *spec.Pipeline) {
		p.Sources[0].Time, p.Sources[0].Where = &spec.TimeField{Field: "time", Unit: unit}, where
	}
}

// A version with a wrong time unit takes nothing from a worker, and reads nothing when that is gone.
func TestUselessVersionStandsBy(t *testing.T) {
	w := world.New(t, 5, world.FedTopics())
	w.FeedAll(100, world.Sources...)
	old := program.Launch(w, nil, w.Plan(nil))
	w.CaughtUp(world.Sources...)
	next := program.Launch(w, nil, w.Plan(inUnit(spec.Milliseconds, "")))
	w.Await("it stands by", func() bool {
		return strings.HasPrefix(next.State("t").Error, "standing by: this version of the spec can use none of the last 400 records")
	})
	w.FeedAll(100, world.Sources...)
	w.CaughtUp(world.Sources...)
	if err := old.Stop(); err != nil || old.Log.Count("standing by") > 0 {
		t.Errorf("the old version was disturbed: %v", err)
	}
	w.FeedAll(50, world.Sources...)
	alone := time.Now()
	w.Await("it has checked again", func() bool { return next.State("t").Failed.After(alone) })
	refusalOf(w, inUnit(spec.Milliseconds, "value0 < 100"), "does not take over") // most records are filtered
	if err := next.Stop(); err != nil || len(w.Texts("t-dead-letter")) > 0 || next.Log.Count("standing by") == 0 {
		t.Errorf("%v, or dead letters, or no line in the log", err)
	}
	mustRunAs(w, inUnit(spec.Seconds, ""), func(c *kafka.Config) { c.CloseOpen = true })
	w.Check(w.Results(w.Topics()...), math.MaxInt64)
}

// A spec may be deployed before its producers change. It takes over with their first new record. Records
// that are bad for the deployed version hold up neither a restart nor another handling of them.
func TestStandingByEnds(t *testing.T) {
	const text = "pipelines: {t: {source: {topics: mount, format: json, time: ts}, window: 1s, operations: sum}}"
	w := world.New(t, 5, map[string]int32{"mount": 1})
	w.PutTexts("mount", 0, world.Epoch, `{"ts":1700000000,"x":1}`)
	if _, err := program.RunPlain(w, text, false); err != nil {
		t.Fatal(err)
	}
	next := program.Launch(w, nil, testkit.Parsed(t, strings.Replace(text, "time: ts", "time: at", 1)))
	w.Await("it stands by", func() bool { return next.Log.Count("standing by") > 0 })
	w.PutTexts("mount", 0, world.Epoch, `{"at":1700000001,"x":1}`)
	w.Await("it takes over", func() bool {
		return next.Log.Count("taking over") > 0 && w.Fake.GroupInfo("g.t").Commits["mount"][0].Offset == 2
	})
	if err := next.Stop(); err != nil {
		t.Fatal(err)
	}
	w.PutTexts("mount", 0, world.Epoch.Add(time.Second), slices.Repeat([]string{"nonsense"}, 1000)...)
	for _, more := range []string{"", ", on_error: skip"} {
		if _, err := program.RunPlain(w, strings.Replace(text, "time: ts}", "time: at}"+more, 1), false); err != nil {
			t.Errorf("%q: %v", more, err)
		}
	}
}

// A where that lets nothing pass takes over with a warning, though the topic has a bad record too.
func TestFilteringVersionTakesOver(t *testing.T) {
	w := world.New(t, 5, world.FedTopics())
	w.FeedAll(50, world.Sources...)
	w.PutTexts("src-a", 0, world.Epoch, "nonsense")
	mustRunAs(w, nil, nil)
	next := program.Launch(w, nil, w.Plan(func(p *spec.Pipeline) { p.Sources[0].Where = "value0 < 0" }))
	w.Await("it takes over", func() bool { return next.State("t").State == status.Reading })
	if !next.State("t").FiltersAll || next.Log.Count(") filters out every recent record") != 1 {
		t.Error("want a warning in the state and in the log")
	}
	if err := next.Stop(); err != nil {
		t.Error(err)
	}
}

func TestNewVersionsOnRecentRecords(t *testing.T) {
	play(t, "standby", func(s *scene) {
		record := fmt.Sprintf(`{"x":1,"at":%d}`, sceneTime.Add(-time.Minute).Unix())
		s.topic("t", record, record, record)
		s.topic("u", `{"x":1}`)
		s.deploy(reading("t", "time: at"))
		f := s.with(byWorker).check
		f("the new version uses the records", reading("t", "time: at", "where: x > 0"))
		f("its where leaves out all", reading("t", "time: at", "where: x > 1"), finding.NoResults)
		f("its unit is wrong", reading("t", "time: {field: at, unit: ms}"), finding.StandingBy)
		f("its time field is absent", reading("t", "time: stamp"), finding.StandingBy, finding.FieldNotSeen)
		const ownSinks = "sink: '{topic}-aggregated', "
		const unusable = "{topics: u, format: json, time: at}"
		f("only a new source is of no use", ownSinks+"sources: [{topics: t, format: json, time: at, where: x > 0}, "+unusable+"]", finding.FieldNotSeen)
		f("the source that was in use is spoiled", ownSinks+"sources: [{topics: t, format: json, time: stamp}, {topics: u, format: json}]", finding.StandingBy, finding.FieldNotSeen)
		f("no source is of use", "sources: ["+unusable+"]", finding.StandingBy, finding.FieldNotSeen)
		s.put("t", 0, `{"x":2}`)
		f("one bad record among those that where leaves out", reading("t", "time: at", "where: x > 1"), finding.NoResults)
		s.put("t", 0, slices.Repeat([]string{`{"x":2}`}, cluster.TailLeast)...)
		f("earlier records can be used", reading("t", "time: at", "where: x > 0"), finding.FieldNotSeen)
	})
}
