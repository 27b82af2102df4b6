package localrun

import (
	"cmp"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file gives workers the spans that another topic declares, and the records that have waited for them.

// declaring is the part of a stage that reads window.from.
type declaring struct {
	ledger     *spans.Ledger
	partitions int32
	logs       map[stream.Partition][]*kgo.Record // of the sources, to be read again
}

// Declares reports whether a topic declares the windows of the stage.
func (s *Stage) Declares(topic string) bool { return s.Plan.Declares(topic) }

// ledgerOf returns the ledger of a plan, or nil if it needs none.
func ledgerOf(plan *planner.Plan, partitions int32) *spans.Ledger {
	if of := plan.Spans; of != nil {
		return spans.NewLedger(of.Rules, int(partitions), stream.None)
	}
	return nil
}

// oneSpan returns a ledger with a span that holds all records, or nil if the plan needs none. The last
// records of a source and those of the spans are seldom of the same time.
func oneSpan(plan *planner.Plan, batches []stream.Batch) *spans.Ledger {
	if plan.Spans == nil {
		return nil
	}
	span := &stream.Span{Start: math.MaxInt64, End: math.MinInt64, Kept: make([]stream.GroupValue, len(plan.Spec.Window.Spans.Keep))}
	for i := range batches {
		for _, at := range batches[i].Times {
			span.Start, span.End = min(span.Start, at), max(span.End, at+1)
		}
	}
	return spans.Of(span)
}

// DeclareAll takes all records of a topic of spans before those of the sources, which then never wait. They have
// no timestamps: each counts as written at the end of its span.
func (s *Stage) DeclareAll(of []*kgo.Record) ([]spans.Entry, error) {
	declared, err := s.Serde.DecodeSpans(s.ctx, of)
	for i, d := range declared {
		if d.Span != nil {
			declared[i].Stamp = d.Span.End
		}
	}
	s.ledger.Take(spans.News{Declared: declared}, math.MaxInt64, stream.None)
	s.ledger.Complete()
	return s.ledger.Entries(), err
}

// declare keeps the records of the sources, and returns what those of the spans declare.
func (s *Stage) declare(of []*kgo.Record) (news spans.News, err error) {
	if s.ledger == nil || s.rig.Backlog {
		return news, nil
	}
	var declaring []*kgo.Record
	for _, r := range slices.Concat(of, s.inbox) {
		if id := (stream.Partition{Topic: r.Topic, ID: r.Partition}); s.Topics[r.Topic] > 0 {
			s.logs[id] = append(s.logs[id], r)
		}
		if s.Declares(r.Topic) {
			declaring = append(declaring, r)
		}
	}
	s.inbox = slices.DeleteFunc(s.inbox, func(r *kgo.Record) bool { return s.Topics[r.Topic] == 0 })
	news.Mark = s.rig.now
	news.Declared, err = s.Serde.DecodeSpans(s.ctx, declaring)
	return news, err
}

// readAgain returns the records of partitions from these offsets on.
func (s *Stage) readAgain(offsets []engine.Offset) ([]stream.Batch, error) {
	var all []*kgo.Record
	for _, o := range offsets {
		all, s.fresh[o.Partition] = append(all, s.logs[o.Partition][o.At:]...), o.At
	}
	return decodeAll(s.ctx, s.Serde, all, nil)
}

// settle lets the worker apply the records that have waited, and reports the spans that do not count.
func (s *Stage) settle() error {
	if s.ledger == nil || s.rig.Backlog {
		return nil
	}
	err := s.driver.feed(s.rig.now, true, nil, spans.News{Mark: s.rig.now})
	for _, e := range s.driver.Worker.SpanEntries() {
		if e.Outcome.Lost() {
			err = cmp.Or(err, s.rig.OnSpan(s, e))
		}
	}
	return err
}

// spanEnd returns the latest end of the spans that a record declares, or None.
func (s *Stage) spanEnd(record *kgo.Record) (int64, error) {
	end := int64(stream.None)
	if !s.Declares(record.Topic) {
		return end, nil
	}
	declared, err := s.Serde.DecodeSpans(s.ctx, []*kgo.Record{record})
	for _, d := range declared {
		if d.Span != nil {
			end = max(end, d.Span.End)
		}
	}
	return end, err
}
