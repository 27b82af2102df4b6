package supervisor_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/verify/program"
	"github.com/aggrun/aggrun/pipeline/verify/world"
	"github.com/aggrun/aggrun/spec"
)

// supersede starts a changed spec, and waits until it has all the work of old.
func supersede(w *world.World, old *program.Process, change func(*spec.Pipeline)) *program.Process {
	w.T.Helper()
	next := program.Launch(w, nil, w.Plan(change))
	w.Await("the new version takes over", func() bool {
		return old.State("t").State == status.Superseded && next.Log.Count("taking over from another version") > 0
	})
	return next
}

// A sink is renamed, and renamed back, while the old workers run on. Each window is in one of the two.
func TestRenamedSinkTakesOver(t *testing.T) {
	w := world.New(t, 3, world.FedTopics())
	w.KeepForEver("src-a", "src-b") // The sinks may be created before the first records, which are of 2023.
	workers := []*program.Process{program.Launch(w, nil, w.Plan(nil))}
	for _, sink := range []string{"{topic}-stats", "{topic}-aggregated"} {
		w.FeedAll(100, world.Sources...)
		w.CaughtUp(world.Sources...)
		workers = append(workers, supersede(w, workers[len(workers)-1], func(p *spec.Pipeline) { p.Sink.Topic = sink }))
	}
	w.FeedAll(100, world.Sources...)
	w.CaughtUp(world.Sources...)
	for _, p := range []*program.Process{workers[1], workers[0], workers[2]} {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}
	if _, err := program.UntilEnd(w, nil); err != nil {
		t.Fatal(err)
	}
	renamed := w.Results("src-a-stats", "src-b-stats")
	for i := range renamed {
		renamed[i].Sink = strings.Replace(renamed[i].Sink, "-stats", "-aggregated", 1)
	}
	w.Check(append(w.Results(w.Topics()...), renamed...), math.MaxInt64)
	if len(renamed) == 0 || workers[0].Log.Count("differs_in=[sink.topic]") == 0 {
		t.Errorf("%d results in the renamed sinks, and the old worker logs:\n%s", len(renamed), &workers[0].Log)
	}
}

// A sink has Avro up to a window, and plain JSON from there on. A dropped topic is not read any more.
func TestFormatAndTopicsTakeOver(t *testing.T) {
	w := world.New(t, 3, world.FedTopics())
	old := program.Launch(w, nil, w.Plan(nil))
	w.FeedAll(100, world.Sources...)
	w.CaughtUp(world.Sources...)
	next := supersede(w, old, func(p *spec.Pipeline) { p.Sink.Format, p.Sources[0].Exclude = spec.FormatJSON, []string{"src-b"} })
	avro, dropped := len(w.Texts("src-a-aggregated")), w.Texts("src-b-aggregated")
	w.FeedAll(200, world.Sources...)
	w.Await("results in plain JSON", func() bool { return len(w.Texts("src-a-aggregated")) > avro })
	for _, p := range []*program.Process{old, next} {
		if err := p.Stop(); err != nil {
			t.Error(err)
		}
	}
	others := slices.DeleteFunc(w.Texts("src-a-aggregated"), func(text string) bool { return strings.HasPrefix(text, "src-a {") })
	if len(others) != avro || !slices.Equal(w.Texts("src-b-aggregated"), dropped) {
		t.Errorf("the old version has written after the takeover: %d results in Avro, %d before", len(others), avro)
	}
}
