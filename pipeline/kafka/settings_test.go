package kafka

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// supersede starts a changed spec, and waits until it has all the work of old.
func (w *world) supersede(old *process, change func(*spec.Pipeline)) *process {
	w.t.Helper()
	next := w.launch(nil, w.plan(change))
	w.await("the new version takes over", func() bool {
		return old.state("t").State == status.Superseded && next.log.count("taking over from another version") > 0
	})
	return next
}

// A sink is renamed, and renamed back, while the old workers run on. Each window is in one of the two.
func TestRenamedSinkTakesOver(t *testing.T) {
	w := newWorld(t, 3, twoTopics())
	workers := []*process{w.launch(nil, w.plan(nil))}
	for _, sink := range []string{"{topic}-stats", "{topic}-aggregated"} {
		w.feedAll(100, sources...)
		w.caughtUp(sources...)
		workers = append(workers, w.supersede(workers[len(workers)-1], func(p *spec.Pipeline) { p.Sink.Topic = sink }))
	}
	w.feedAll(100, sources...)
	w.caughtUp(sources...)
	for _, p := range []*process{workers[1], workers[0], workers[2]} {
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	}
	if _, err := w.untilEnd(nil); err != nil {
		t.Fatal(err)
	}
	renamed := w.results("src-a-stats", "src-b-stats")
	for i := range renamed {
		renamed[i].sink = strings.Replace(renamed[i].sink, "-stats", "-aggregated", 1)
	}
	w.check(append(w.results(w.topics()...), renamed...), math.MaxInt64)
	if len(renamed) == 0 || workers[0].log.count("differs_in=[sink.topic]") == 0 {
		t.Errorf("%d results in the renamed sinks, and the old worker logs:\n%s", len(renamed), &workers[0].log)
	}
}

// A sink has Avro up to a window, and plain JSON from there on. A dropped topic is not read any more.
func TestFormatAndTopicsTakeOver(t *testing.T) {
	w := newWorld(t, 3, twoTopics())
	old := w.launch(nil, w.plan(nil))
	w.feedAll(100, sources...)
	w.caughtUp(sources...)
	next := w.supersede(old, func(p *spec.Pipeline) { p.Sink.Format, p.Sources[0].Exclude = spec.FormatJSON, []string{"src-b"} })
	avro, dropped := len(w.texts("src-a-aggregated")), w.texts("src-b-aggregated")
	w.feedAll(200, sources...)
	w.await("results in plain JSON", func() bool { return len(w.texts("src-a-aggregated")) > avro })
	for _, p := range []*process{old, next} {
		if err := p.stop(); err != nil {
			t.Error(err)
		}
	}
	others := slices.DeleteFunc(w.texts("src-a-aggregated"), func(text string) bool { return strings.HasPrefix(text, "src-a {") })
	if len(others) != avro || !slices.Equal(w.texts("src-b-aggregated"), dropped) {
		t.Errorf("the old version has written after the takeover: %d results in Avro, %d before", len(others), avro)
	}
}
