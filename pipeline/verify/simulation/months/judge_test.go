package months

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/falsealarm"
)

// This file judges the results when they are committed. A result has to be exact, or to carry a warning.

// deployment is a version of the spec that was started.
type deployment struct {
	version
	plan    *planner.Plan
	outputs []output
	began   int64
}

func (d *deployment) computes(m meaning) bool {
	return slices.ContainsFunc(d.outputs, func(o output) bool { return o.meaning == m })
}

// named is what starts have said about the windows of a size. Each time is the end of the last window that is meant.
// Apart from skipped, none of them excuses anything by itself.
type named struct {
	skipped   int64
	mixed     int64            // of two rules of which rows count
	left      int64            // they lack the part of a topic that has left
	lacks     map[string]int64 // results without a value, as the running version calls them
	baselines int64            // series have forgotten the readings before it
}

// written is a window in a sink.
type written struct {
	start, end int64
	by         *deployment
	totals     [3]float64        // count, sum(v) and increase(c), of all groups
	plain      bool              // its records allow only these totals, and none was refused or read late
	hasSecond  bool              // it certainly has a record of the second topic
	cells      map[*record]cells // the values that its records got from a lookup table
}

func (w *written) holds(eventTime int64) bool { return w.start <= eventTime && eventTime < w.end }

// figures are what the judges of all schedules count together.
type figures struct {
	allowances  allowance.Tally
	falseAlarms falsealarm.Tally
}

type judge struct {
	*source
	*diary
	history []*deployment
	shards  []*shard
	former  []*shard     // those from before a change of shard
	tables  *tablesInUse // of the process that was started last
	figures *figures

	warningsDropped bool // an older release has made a commit
}

// current returns the version that was started last.
func (j *judge) current() *deployment { return j.history[len(j.history)-1] }

// since returns the versions that have run since a time.
func (j *judge) since(t int64) []*deployment {
	return j.history[max(sort.Search(len(j.history), func(i int) bool { return j.history[i].began >= t })-1, 0):]
}

// timeWhenRead returns the event time of a record under the last version that had its topic. A change of time does not
// move the records of a topic that is no longer read.
func (j *judge) timeWhenRead(r *record) int64 {
	for _, d := range slices.Backward(j.history) {
		if slices.Contains(d.topics(), r.partition.Topic) {
			return r.eventTime(d.timed)
		}
	}
	return r.at
}

func (j *judge) between(start, end int64) []*record {
	search := func(t int64) int {
		return sort.Search(len(j.records), func(i int) bool { return j.records[i].at >= t })
	}
	return j.records[search(start):search(max(start, end))]
}

// deployed notes that a version has started. A topic that it lacks is owed only as far as the group has read it.
func (j *judge) deployed(d *deployment, newGroup bool) {
	j.setTimed(d.timed)
	if len(j.history) > 0 && j.current().byPartition != d.byPartition {
		j.replaceShards()
	}
	for _, s := range j.shards {
		for size := range sinks {
			clear(s.named[size].lacks)
		}
	}
	if len(j.history) == 0 || j.history[len(j.history)-1] != d {
		d.began = j.now
		j.history = append(j.history, d)
	}
	// The logs would not do here, because those of a mirror have forgotten the records that it lacks.
	for _, r := range slices.Concat(j.records, j.rowless) {
		switch {
		case r.partition.Topic != secondTopic:
		case d.second && !r.isMissingFromMirror:
			r.owed = cmp.Or(r.owed, j.now)
		case !d.second && (!r.read || newGroup):
			r.owed = 0
		}
	}
}

// startsAt notes that the operator has asked for the windows from a time on.
func (s *shard) startsAt(t int64) {
	for size := range s.current().sizes() {
		_, end := s.current().window(size, t-1)
		s.named[size].skipped = max(s.named[size].skipped, end)
	}
}

// hear notes what a start has named.
func (s *shard) hear(size int, pos *checkpoint.Position) {
	n := &s.named[size]
	n.skipped = max(n.skipped, pos.Incomplete)
	for _, name := range pos.Lacks.Results {
		n.lacks[name] = max(n.lacks[name], pos.Lacks.Through)
	}
	if whyBaselines(pos) != "" {
		n.baselines = max(n.baselines, pos.Carry.CommittedThrough, pos.Checkpoint.CommittedThrough)
	}
	for _, r := range s.between(0, pos.Partial) {
		if r.gone && r.partition == pos.Partition {
			r.unread[size] = true
		}
	}
	if t := pos.Takeover; t != nil && t.Outcome == checkpoint.Mixed {
		n.mixed = max(n.mixed, t.OpenThrough)
	}
}

// whyBaselines returns why the series of a position begin with baselines, or "" if they continue or there are none.
func whyBaselines(pos *checkpoint.Position) string {
	if pos.Carry == nil {
		return ""
	}
	return pos.Carry.Baselines
}

// take judges the results of a commit.
func (j *judge) take(by *deployment, fields []stream.Field, results []stream.Result) error {
	return j.eachWindow(results, func(s *shard, ofWindow []stream.Result) error {
		return s.window(slices.Index(sinks[:], ofWindow[0].Sink), by, fields, ofWindow)
	})
}

// eachWindow passes the results of each shard's windows to a check, one window at a time.
func (j *judge) eachWindow(results []stream.Result, check func(*shard, []stream.Result) error) error {
	for len(results) > 0 {
		first := &results[0]
		n := 1
		for n < len(results) && results[n].Start == first.Start && results[n].Shard == first.Shard {
			n++
		}
		s := j.shardNamed(first.Shard)
		if s == nil {
			return fmt.Errorf("%s has a result of the unknown shard %q", first.Sink, first.Shard)
		}
		if err := check(s, results[:n]); err != nil {
			return fmt.Errorf("%s %s, %s to %s, with the warnings [%v]: %w",
				first.Sink, s.name, moment(first.Start), moment(first.End), first.Warnings, err)
		}
		results = results[n:]
	}
	return nil
}

// checkOpen checks that a window is one of the calendar, and is after those in the sink.
func (s *shard) checkOpen(size int, w written) error {
	if start, end := w.by.window(size, w.start); start != w.start || end != w.end {
		return fmt.Errorf("the calendar has %s to %s", moment(start), moment(end))
	}
	if through := s.writtenThrough(size); through >= w.end {
		return fmt.Errorf("it is written again, or out of order: the sink has windows to %s", moment(through))
	}
	return nil
}

// window judges all final results of a window.
func (s *shard) window(size int, by *deployment, fields []stream.Field, results []stream.Result) error {
	w := written{start: results[0].Start, end: results[0].End, by: by}
	e, isExact, err := s.judgeResults(size, w, results, func(x excuses) (*expectation, error) {
		e := s.expect(size, w, nil, x)
		return e, cmp.Or(e.checkGroups(results), e.compareAll(results, fields))
	})
	if err != nil {
		return err
	}
	s.figures.falseAlarms.Note(len(results), e.warnings, isExact)
	if size == months && e.plain {
		s.count("a month without a doubt")
	} else if size == months {
		s.count("a month with a doubt")
	}
	for r, part := range e.shares {
		r.counted[size] = part
	}
	for _, r := range e.warnedOf {
		r.warned[size] = true
	}
	s.written[size] = append(s.written[size], e.written)
	return nil
}

// judgeResults has the checks that final and partial results share. It returns the expectation that they meet.
func (s *shard) judgeResults(size int, w written, results []stream.Result, try attempt) (e *expectation, isExact bool, err error) {
	const ofResults = ofSeries | stream.RowsUnexpected // marks_test.go and conditions_test.go judge these.
	warnings := results[0].Warnings &^ ofResults
	if slices.ContainsFunc(results, func(r stream.Result) bool { return r.Warnings&^ofResults != warnings }) {
		return nil, false, errors.New("its groups have different warnings")
	}
	if err := cmp.Or(s.checkOpen(size, w), s.checkCauses(size, w, warnings)); err != nil {
		return nil, false, err
	}
	e, isExact, err = s.excuse(warnings, try)
	if err != nil {
		return nil, false, err
	}
	for _, event := range e.events {
		s.seen[event]++
	}
	return e, isExact, nil
}
