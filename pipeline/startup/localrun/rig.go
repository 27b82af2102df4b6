package localrun

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs several pipelines on one virtual clock.

// Setup says what a Rig runs, and who hears of it.
type Setup struct {
	Plans    []*planner.Plan  // those that read one of Topics run, and those that read their results
	Writers  []*planner.Plan  // all of the spec: a glob matches no topic that they write
	Topics   map[string]int32 // that get records, and how many partitions each has
	Registry *Registry        // of sources and sinks
	Log      *slog.Logger     // nil: none

	// Backlog says that the records were written before the clock starts, as those of a file. Then
	// each sink has one partition, no partition is idle, and topics without records are left out.
	Backlog bool

	// IsUnreadable reports whether the tombstone at an offset, among the records that Feed was just given, stands for a
	// bad record (unreadable.go). It may be nil, and is only for a Backlog.
	IsUnreadable func(offset int64) bool

	// These are called as it happens. An error ends the run. The arguments are valid during the call.
	OnResult func(*Stage, *stream.Result, *kgo.Record) error
	OnUpdate func(*Stage, *stream.Result, *kgo.Record) error // a record of an updates topic; may be nil
	OnLoss   func(*Stage, stream.DeadLetter) error           // a late or bad record, whatever the spec does with these
	OnSpan   func(*Stage, spans.Entry) error                 // a span that does not count, unless Backlog is set
	OnBatch  func(*Stage, *stream.Batch, int64)              // after it is applied, with committed-through before that; may be nil
}

// Rig runs pipelines as workers would, and gives the results of one to those that read its sink.
type Rig struct {
	Stages []*Stage // each after those whose results it reads
	Setup
	now     int64                      // ns; None until the first record
	written map[stream.Partition]int64 // how many records each partition has
}

// NewRig chooses the pipelines that run. Their clock starts with the first record.
func NewRig(ctx context.Context, s Setup) (*Rig, error) {
	s.Log = cmp.Or(s.Log, slog.New(slog.DiscardHandler))
	r := &Rig{Setup: s, now: stream.None, written: map[stream.Partition]int64{}}
	reached, err := r.reach(ctx)
	if err != nil {
		return nil, err
	}
	for len(reached) > 0 {
		i := slices.IndexFunc(reached, func(s *Stage) bool { return !slices.ContainsFunc(reached, s.follows) })
		if i < 0 {
			return nil, fmt.Errorf("the results of pipeline %s are fed back into it through other pipelines, "+
				"which would loop forever", reached[0].Plan.Spec.Name)
		}
		r.Stages = append(r.Stages, reached[i])
		reached = slices.Delete(reached, i, i+1)
	}
	return r, nil
}

// Arrive moves the clock on to a time, and gives the workers a record then, which gets its offset.
// They have read their partitions to the end, and write windows as soon as these close.
func (r *Rig) Arrive(at int64, record *kgo.Record) error {
	// Windows also close by the clock, and second stages see when. The steps grow, so that a long
	// silence takes few of them.
	for since := r.now; r.now != stream.None && r.now < at; {
		step := max(int64(250e6), (r.now-since)/8)
		if !slices.ContainsFunc(r.Stages, (*Stage).waitsForResults) || step <= 0 || step > at-r.now {
			step = at - r.now
		}
		if next := r.nextUpdates(); next > r.now && next < r.now+step {
			step = next - r.now
		}
		if err := r.Feed(r.now+step, nil, Live); err != nil {
			return err
		}
	}
	r.number(record)
	return r.Feed(at, []*kgo.Record{record}, Live)
}

// Pace says how far behind the workers are.
type Pace int

// The paces.
const (
	Behind   Pace = iota // in a backlog; they commit when enough results wait
	Flushing             // in a backlog; they commit now
	Live                 // at the end of their partitions; they commit now
)

// Feed gives the workers up to BatchRecords records of one partition, or none, at a time that is not
// before the last one. It keeps nothing of them.
func (r *Rig) Feed(now int64, records []*kgo.Record, pace Pace) error {
	r.now = now
	for _, s := range r.Stages {
		if err := s.feed(records, pace); err != nil {
			return err
		}
	}
	return nil
}

// Finish closes the windows that are open, stage by stage.
func (r *Rig) Finish() error {
	if r.now == stream.None {
		return nil
	}
	for _, s := range r.Stages {
		for _, result := range s.inbox {
			r.now = max(r.now, result.Timestamp.UnixNano()) // its window was closed ahead of the clock
		}
		if err := s.feed(nil, Behind); err != nil {
			return err
		}
		if s.ledger != nil { // no more spans come, so the records that wait are applied
			s.ledger.Complete()
			if err := cmp.Or(s.settle(), s.settle()); err != nil {
				return err
			}
		}
		if err := cmp.Or(s.driver.finish(), s.revise(s.nextPass)); err != nil {
			return err
		}
	}
	return nil
}

// EventTime returns the largest event time that a pipeline finds in a record, or None.
func (r *Rig) EventTime(record *kgo.Record) (int64, error) {
	largest := int64(stream.None)
	for _, s := range r.Stages {
		batches, err := s.decode([]*kgo.Record{record})
		if err != nil {
			return 0, err
		}
		end, err := s.spanEnd(record)
		if largest = max(largest, end); err != nil {
			return 0, err
		}
		for _, b := range batches {
			for _, at := range b.Times {
				largest = max(largest, at)
			}
		}
	}
	return largest, nil
}

// Outcomes says what happened to the records of a topic. It is complete after Rig.Finish.
func (s *Stage) Outcomes(topic string) engine.Outcomes {
	var sum engine.Counts
	if s.driver == nil {
		return sum.Records()
	}
	for id, counts := range s.driver.Totals() {
		if id.Topic == topic {
			sum.Add(counts)
		}
	}
	return sum.Records()
}

// CommittedThrough returns the end of the last window that is written for a partition, or None.
func (s *Stage) CommittedThrough(id stream.Partition) int64 {
	return s.driver.Worker.CommittedThrough(id)
}

// Symptoms returns what the samples of counters and gauges have shown.
func (s *Stage) Symptoms() []finding.Finding {
	if s.driver == nil {
		return nil
	}
	return s.driver.Worker.FinalSymptoms()
}
