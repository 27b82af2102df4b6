package engine

import (
	"math/rand/v2"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// exact is a plan whose exact quantiles may keep a number of values.
func exact(t *testing.T, most int64) *planner.Plan {
	t.Helper()
	return testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Operations, p.Window.Size, p.MaxSamples = []string{"mean", "q1", "median"}, 10*time.Second, most
		p.Aggregates = []spec.Named{{Name: "p90", Text: "quantile(v0, 0.9)"}}
	})
}

// even gives partitions with a record a second each.
func even(parts, seconds int) [][]int64 {
	times := make([][]int64, parts)
	for p := range times {
		for s := range int64(seconds) {
			times[p] = append(times[p], s*1e9)
		}
	}
	return times
}

// Beyond max_samples the pipeline ends, and the error says what to do.
func TestMaxSamples(t *testing.T) {
	plan := exact(t, 19)
	w := NewWorker(plan, &logs{t: t, plan: plan, times: even(2, 1000), share: 20, now: 1e18}, true)
	var err error
	for range 10 {
		if err = w.Step(); err != nil {
			break
		}
	}
	want := "computing median, q1, quantile requires keeping 20 values in 1 open window, " +
		"which exceeds the memory limit max_samples (19 values of 8 bytes). Raise max_samples if the worker has the memory, " +
		"or shorten the window"
	if stop, ok := err.(*stream.Stop); !ok || stop.Msg != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
}

// Values that partitions are ahead with, and those that a commit frees, do not count. With
// alignment, the values fit, since windows do not have to hold them at once.
func TestSamplesFit(t *testing.T) {
	const most = 400
	plan := exact(t, most)
	l := &logs{t: t, plan: plan, times: even(4, 500), share: 20, now: 1e18}
	l.times[0] = nil
	for o := range int64(5000) { // the others are ahead of this one
		l.times[0] = append(l.times[0], o*1e8)
	}
	if l.read(); len(l.results) != 50 || l.pauses == 0 {
		t.Errorf("%d results and %d pauses", len(l.results), l.pauses)
	}
}

// The count of values follows them as they come and go: it is always that of the open windows'
// states.
func TestSamplesCounted(t *testing.T) {
	plan := exact(t, 1<<40)
	r := rand.New(rand.NewPCG(3, 4))
	sh := emptyShard(plan, 3)
	for range 20 {
		parts := randomParts(r, 3)
		feed(r, sh, parts)
		held, kept := 0, int64(0)
		for _, p := range sh.partitions {
			held += p.Held
			kept += sh.store.Holds(&p.Panes).Values
		}
		if cs := sh.store; cs.Held != held || cs.Samples != kept || kept == 0 {
			t.Fatalf("counted %d states of %d values, there are %d of %d", cs.Held, cs.Samples, held, kept)
		}
		for id := range int32(3) {
			sh.drop(stream.Partition{Topic: "mount-az", ID: id})
		}
		if cs := sh.store; cs.Held != 0 || cs.Samples != 0 {
			t.Fatalf("%d states of %d values are left of none", cs.Held, cs.Samples)
		}
		cs := sh.store
		sh = emptyShard(plan, 3)
		sh.store = cs
	}
}

// However fetches are cut, a pipeline whose own windows just fit is read to its end, and what is
// read ahead is bounded. With one value less, the pipeline ends with an error.
func TestSamplesReadAhead(t *testing.T) {
	const window, parts = 130, 4
	for _, share := range []int{20, 50, 400, 1200, 5000} {
		for _, alone := range []bool{false, true} {
			for most := int64(window); most >= window-1; most-- {
				plan := exact(t, most)
				l := &logs{t: t, plan: plan, times: even(parts, 500), share: share, alone: alone, now: 1e18}
				l.times[0] = nil
				for o := range int64(5000) {
					l.times[0] = append(l.times[0], o*1e8)
				}
				w := NewWorker(plan, l, true)
				var err error
				kept := int64(0)
				for err == nil && !w.Finished() {
					err = w.Step()
					kept = max(kept, w.firstSize().store.Samples)
				}
				if most == window && (err != nil || len(l.results) != 50) {
					t.Errorf("polls of %d, alone: %v: %d results, %v", share, alone, len(l.results), err)
				}
				if _, stopped := err.(*stream.Stop); most < window && share == 20 && !stopped {
					t.Errorf("polls of %d, alone: %v: not stopped, %v", share, alone, err)
				}
				if bound := 2*most + int64(parts*share); kept > bound {
					t.Errorf("polls of %d, alone: %v: kept %d values, more than %d", share, alone, kept, bound)
				}
			}
		}
	}
}

// Two partitions that are alike fit, though each fetch of one has more than max_samples.
func TestSamplesOfLargeFetches(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		p.Operations, p.Window.Size, p.MaxSamples = []string{"median"}, time.Second, 1000
	})
	want := ""
	for _, share := range []int{50, 400, 1200} {
		l := &logs{t: t, plan: plan, times: make([][]int64, 2), share: share, alone: true, now: 1e18}
		for i := range int64(4000) {
			l.times[0], l.times[1] = append(l.times[0], i*1e8), append(l.times[1], i*1e8)
		}
		l.read()
		if got := testkit.Bits(l.results); len(l.results) != 400 || want != "" && got != want {
			t.Errorf("polls of %d: %d results, or others", share, len(l.results))
		} else {
			want = got
		}
	}
}
