package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// flow is a client whose first topic has records without end: the same batches, with later
// times. The other topics have none.
type flow struct {
	plan    *planner.Plan
	topics  int
	batches []stream.Batch // of each partition of the first topic
	span    int64          // event time in a batch, ns
	pause   int64          // time between polls, ns
	now     int64
	begun   bool
	reads   bool
	results int
}

const streamPartitions = 4

// newStream makes a client with a number of topics. A batch has rows of a number of keys, and
// lasts two seconds.
func newStream(plan *planner.Plan, topics, rows, keys int) *flow {
	rate := int64(rows / 2)
	s := &flow{plan: plan, topics: topics, span: int64(rows) * 1e9 / rate, pause: int64(time.Second), now: 1e18}
	s.batches = testkit.SteadyBatches(plan, s.topic(0), streamPartitions, rows, keys, rate)
	return s
}

func (s *flow) topic(i int) string { return fmt.Sprint("t", i) }

func (s *flow) Poll(Request) (Fetch, error) {
	s.now += s.pause
	f := Fetch{Now: s.now}
	switch {
	case !s.begun:
		s.begun = true
		f.Events = s.assignment()
	case s.reads:
		f.Batches = s.batches
	}
	return f, nil
}

func (s *flow) assignment() []Event {
	all, counts := Assigned{}, map[string]int32{}
	var owned []stream.Partition
	for i := range s.topics {
		counts[s.topic(i)] = streamPartitions
		for p := range int32(streamPartitions) {
			id := stream.Partition{Topic: s.topic(i), ID: p}
			owned = append(owned, id)
			all.Positions = append(all.Positions, checkpoint.Position{Partition: id, Stop: stream.None, End: stream.End{Asked: stream.None}, Checkpoint: checkpoint.Checkpoint{
				Fingerprint: s.plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None,
			}})
		}
	}
	return []Event{Synced{Owned: owned, Counts: counts}, all}
}

func (s *flow) Commit(c *Commit) (bool, error) {
	s.results += len(c.Results)
	return true, nil
}

// shift turns the batches into the next ones.
func (s *flow) shift() {
	for p := range s.batches {
		b := &s.batches[p]
		rows := int64(len(b.Offsets))
		for i := range b.Offsets {
			b.Offsets[i] += rows
			b.Times[i] += s.span
		}
		b.Next += rows
	}
}

// warm is a worker that has read for a while.
func (s *flow) warm(tb testing.TB) *Worker {
	w := NewWorker(s.plan, s, false)
	for i := range 400 {
		s.reads = i > 1
		s.step(tb, w)
	}
	if s.results == 0 {
		tb.Fatal("no results")
	}
	return w
}

func (s *flow) step(tb testing.TB, w *Worker) {
	if err := w.Step(); err != nil {
		tb.Fatal(err)
	}
	if s.reads {
		s.shift()
	}
}

// A warm worker allocates nothing for a record, a window or a group. A step with a commit
// allocates the commit, its offsets and the text of their metadata.
func TestStepAllocatesNothing(t *testing.T) {
	rows := testsize.Rounds(400, 2000)
	for name, change := range map[string]func(*spec.Pipeline){
		"tumbling":  nil,
		"quartiles": func(p *spec.Pipeline) { p.Operations = []string{"q1", "median", "q3"} },
		"groups":    func(p *spec.Pipeline) { p.GroupBy = []string{"key"} },
		"hopping":   func(p *spec.Pipeline) { p.Window = spec.Window{Size: 10 * time.Second, Advance: time.Second} },
		"where": func(p *spec.Pipeline) {
			p.Sources[0].Where = "v0 > -0.5"
			p.Sources[0].Derive = []spec.Named{{Name: "norm", Text: "hypot(v0, v1)"}}
			p.Aggregates = []spec.Named{{Name: "spread", Text: "max(v0) - min(v0)"}}
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newStream(testkit.Compiled(t, testkit.OfTopics(change)), 1, rows, rows/40)
			w := s.warm(t)
			before := s.results
			n := testing.AllocsPerRun(20, func() { s.step(t, w) })
			if s.results < before+40 || n > 5 {
				t.Errorf("%v allocations in a step of %d records, for %d results in 21 steps", n, streamPartitions*rows, s.results-before)
			}
		})
	}
}

// A step allocates nothing if nothing comes and no commit is due.
func TestIdleStepAllocatesNothing(t *testing.T) {
	s := newStream(testkit.Compiled(t, testkit.OfTopics(nil)), 100, testsize.Rounds(400, 2000), 0)
	w := s.warm(t)
	s.reads, s.pause = false, 1000
	s.step(t, w)
	if n := testing.AllocsPerRun(50, func() { s.step(t, w) }); n > 0 {
		t.Errorf("%v allocations in a step without records", n)
	}
}

// The cost of a worker's step, by how many topics of four partitions it has: idle, without a
// record, or busy, with 8,000 records of one topic. BenchmarkStep/KIND/TOPICS, ns a step.
func BenchmarkStep(b *testing.B) {
	for _, reads := range []bool{false, true} {
		for _, topics := range []int{1, 100, 1000} {
			name := map[bool]string{false: "idle", true: "busy"}[reads]
			b.Run(fmt.Sprintf("%s/%d", name, topics), func(b *testing.B) {
				s := newStream(testkit.Compiled(b, testkit.OfTopics(nil)), topics, 2000, 0)
				w := s.warm(b)
				s.reads, s.pause = reads, 1e6
				b.ReportAllocs()
				for b.Loop() {
					s.step(b, w)
				}
			})
		}
	}
}
