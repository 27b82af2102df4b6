package spectest

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/results"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/startup/localrun"
	"github.com/aggrun/aggrun/pipeline/startup/localrun/producer"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/spec"
)

// This file runs one test.

// run is a test that runs, and what has come of it.
type run struct {
	*suite
	*test
	ctx      context.Context
	rig      *localrun.Rig
	sent     map[offset]*record // those that have arrived
	current  *record            // the one that is arriving
	results  []result
	versions []result        // the records of updates topics
	losses   map[bool][]loss // by whether they are late; a record is there once, in however many pipelines
	lost     map[lossKey]bool

	duplicates []loss
	repeated   map[offset]bool // these, by their offsets
}

type offset struct {
	stream.Partition
	at int64
}

type lossKey struct {
	offset
	late bool
}

// loss is a late or bad record, or a duplicate.
type loss struct {
	at     place
	reason string
}

// result is a record of a sink.
type result struct {
	results.Record
	stage      int
	start, end int64 // ns

	isArray func(name string) bool // reports whether a name can be that of a result of [:]
}

func (s *suite) run(ctx context.Context, t *test) (out Result) {
	out.Name = t.name
	r := &run{suite: s, test: t, ctx: ctx, sent: map[offset]*record{}, losses: map[bool][]loss{}, lost: map[lossKey]bool{}, repeated: map[offset]bool{}}
	defer func() { t.records, t.expected = nil, nil }()
	if err := r.play(); err != nil {
		out.Failures = t.failures(err)
		return out
	}
	slices.SortStableFunc(r.results, byWindow)
	out.Failures = append(r.tally("late", t.late, r.losses[true]), r.tally("bad", t.bad, r.losses[false])...)
	out.Failures = append(out.Failures, r.tally("duplicate", t.duplicate, r.duplicates)...)
	if !s.Update || t.resultsFile == "" {
		out.Failures = append(out.Failures, t.compare(r.results)...)
	} else if changed, err := s.update(t, r.results); err != nil {
		out.Failures = append(out.Failures, t.failures(err)...)
	} else if changed {
		out.Updated = t.resultsFile
	}
	out.Failures = append(out.Failures, r.compareUpdates()...)
	return out
}

func byWindow(a, b result) int {
	return cmp.Or(cmp.Compare(a.stage, b.stage), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.start, b.start), cmp.Compare(a.Key, b.Key))
}

// compareUpdates compares the records of updates topics as if they were the results, if the test lists them.
func (r *run) compareUpdates() []spec.Error {
	if !r.updatesAt.given() {
		return nil
	}
	slices.SortStableFunc(r.versions, byWindow)
	other := *r.test
	other.resultsAt, other.expected = r.updatesAt, r.updates
	return other.compare(r.versions)
}

func (r *run) play() error {
	if err := r.load(r.test); err != nil {
		return err
	}
	if err := r.start(); err != nil {
		return err
	}
	if err := r.schedule(); err != nil {
		return err
	}
	for _, r.current = range r.records {
		if err := cmp.Or(r.ctx.Err(), r.rig.Arrive(r.current.arrives, &r.current.Record)); err != nil {
			return err
		}
		r.sent[r.current.offset()] = r.current
	}
	return r.rig.Finish()
}

func (r *record) offset() offset {
	return offset{stream.Partition{Topic: r.Topic, ID: r.Partition}, r.Offset}
}

func (r *run) start() (err error) {
	setup := localrun.Setup{Plans: r.plans, Writers: r.plans, Registry: r.registry, OnResult: r.onResult, OnUpdate: r.onResult, OnLoss: r.onLoss, OnSpan: r.onSpan, OnBatch: r.onBatch}
	if setup.Topics, err = r.address(r.test); err != nil {
		return err
	}
	if r.only != nil {
		setup.Plans = producer.Upstream(r.only, r.plans)
	}
	if r.rig, err = localrun.NewRig(r.ctx, setup); err != nil {
		return err
	}
	if r.only != nil && !slices.ContainsFunc(r.rig.Stages, r.counts) && !excludes(r.only, r.records[0].Topic) {
		return r.records[0].errorf("pipeline %s does not read the topic %s, either directly or through another pipeline",
			r.only.Spec.Name, r.records[0].Topic)
	}
	writers, err := r.produce(r.test, r.rig.Stages)
	for _, s := range r.rig.Stages {
		if err == nil {
			_, err = producer.Start(r.ctx, s, writers, nil)
		}
	}
	return err
}

// schedule gives each record its timestamp and its time of arrival, and sorts by the latter.
func (r *run) schedule() error {
	stamp, last, lastIn := origin.UnixNano(), int64(stream.None), map[stream.Partition]int64{}
	for _, rec := range r.records {
		id, earliest := rec.offset().Partition, last
		if rec.copied {
			if _, ok := lastIn[id]; ok {
				earliest = lastIn[id]
			} else {
				earliest = stream.None
			}
		}
		if rec.arrives != stream.None && rec.arrives < earliest {
			return rec.arrivesAt.errorf("this time is before %s, when the previous record arrives; "+
				"list the records in order of arrival", clock(earliest))
		}
		if err := r.stamp(rec, stamp); err != nil {
			return err
		}
		if rec.arrives == stream.None {
			rec.arrives = max(rec.time, earliest)
		}
		stamp, last, lastIn[id] = rec.time, max(last, rec.arrives), rec.arrives
	}
	slices.SortStableFunc(r.records, func(a, b *record) int { return cmp.Compare(a.arrives, b.arrives) })
	return nil
}

// stamp sets the timestamp of a record. Without a time, that is the event time in its value, or else
// the timestamp of the record before it.
func (r *run) stamp(rec *record, before int64) (err error) {
	rec.Timestamp = time.Unix(0, before).Truncate(time.Millisecond)
	if rec.time == stream.None {
		if rec.time, err = r.rig.EventTime(&rec.Record); rec.time == stream.None {
			rec.time = before
		}
	}
	rec.Timestamp = time.Unix(0, rec.time).Truncate(time.Millisecond)
	return err
}

// counts reports whether the test is about a stage. Others only feed it.
func (r *run) counts(s *localrun.Stage) bool { return r.only == nil || s.Plan == r.only }

func (r *run) onResult(s *localrun.Stage, of *stream.Result, record *kgo.Record) error {
	if !r.counts(s) {
		return nil
	}
	decoded, err := r.decode(r.ctx, record)
	to := &r.results
	if of.Status != 0 {
		to = &r.versions
	}
	isArray := s.Plan.MatchArrayResults()
	*to = append(*to, result{decoded, slices.Index(r.rig.Stages, s), of.Start, of.End, isArray})
	return err
}

func (r *run) onLoss(s *localrun.Stage, d stream.DeadLetter) error {
	return r.lose(s, d, s.Plan.Spec.OnError == spec.OnErrorFail)
}

// lose notes a late or bad record. If fails is set, a bad one stops the pipeline.
func (r *run) lose(s *localrun.Stage, d stream.DeadLetter, fails bool) error {
	key, name := lossKey{offset{d.Partition, d.Offset}, d.Late}, s.Plan.Spec.Name
	l, rec := r.lossAt(key.offset)
	switch {
	case !key.late:
		l.reason += fmt.Sprintf("bad in pipeline %s: %s", name, d.Reason)
	case rec != nil:
		l.reason += fmt.Sprintf("late in pipeline %s: it arrives at %s, after the windows up to %s have closed",
			name, clock(rec.arrives), clock(s.CommittedThrough(d.Partition)))
	default:
		l.reason += fmt.Sprintf("late in pipeline %s, which needs a longer window.grace", name)
	}
	if !key.late && fails {
		return l.at.errorf("%s; the pipeline stops here (on_error: fail)", l.reason)
	}
	if !r.lost[key] {
		r.lost[key], r.losses[key.late] = true, append(r.losses[key.late], l)
	}
	return nil
}

// lossAt begins the loss of the record at an offset. rec is nil if that is a result of another pipeline.
func (r *run) lossAt(at offset) (l loss, rec *record) {
	if rec = r.sent[at]; rec == nil && r.current.offset() == at {
		rec = r.current
	}
	if rec == nil {
		return loss{r.test.place, fmt.Sprintf("result %d of %s is ", at.at+1, at.Topic)}, nil
	}
	return loss{rec.place, "the record is "}, rec
}

// onBatch notes the records that have a duplicate row.
func (r *run) onBatch(s *localrun.Stage, b *stream.Batch, _ int64) {
	for _, row := range b.Duplicates {
		if at := (offset{b.Partition, b.Offsets[row]}); !r.repeated[at] {
			l, _ := r.lossAt(at)
			l.reason += "a duplicate in pipeline " + s.Plan.Spec.Name
			r.repeated[at], r.duplicates = true, append(r.duplicates, l)
		}
	}
}

// onSpan counts the record of a span that does not count as a bad one.
func (r *run) onSpan(s *localrun.Stage, e spans.Entry) error {
	id := stream.Partition{Topic: s.Plan.Spec.Window.Spans.Topic(), ID: e.Partition}
	return r.lose(s, stream.DeadLetter{Partition: id, Offset: e.Offset, Reason: status.ExplainSpan(e).String()}, false)
}

// tally compares the number of some records with the one that the test states.
func (r *run) tally(kind string, want tally, got []loss) (failures []spec.Error) {
	if len(got) == want.n {
		return nil
	}
	if want.n > 0 {
		failures = append(failures, want.errorf("expected %s, got %d", words.Count(want.n, kind+" record"), len(got)))
	}
	for _, l := range got {
		text := l.reason
		if want.n == 0 {
			text = fmt.Sprintf("%s If that is intended, write `%s: %d` in the test", words.Stop(text), kind, len(got))
		}
		failures = append(failures, l.at.errorf("%s", text))
	}
	return failures
}

// clock writes a time for messages.
func clock(ns int64) string { return time.Unix(0, ns).UTC().Format(time.RFC3339Nano) }
