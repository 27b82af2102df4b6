package months

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file judges the results. Each is judged when it is committed, so whatever excuses it was named beforehand.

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
type named struct {
	skipped   int64
	mixed     int64            // of two rules of which rows count
	oldLimits int64            // they lack what these have refused
	oldTables int64            // their earlier records keep the values of an old lookup table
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

type judge struct {
	*source
	*diary
	history []*deployment
	shards  []*shard
	former  []*shard     // those from before a change of shard
	tables  *tablesInUse // of the process that was started last
}

// current returns the version that was started last.
func (j *judge) current() *deployment { return j.history[len(j.history)-1] }

// since returns the versions that have run since a time.
func (j *judge) since(t int64) []*deployment {
	return j.history[max(sort.Search(len(j.history), func(i int) bool { return j.history[i].began >= t })-1, 0):]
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
		d.began, j.history = j.now, append(j.history, d)
	}
	for _, id := range j.partitions(secondTopic) {
		for _, r := range j.logs[id].records {
			if d.second {
				r.owed = cmp.Or(r.owed, j.now)
			} else if !r.read || newGroup {
				r.owed = 0
			}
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
		n.baselines = max(n.baselines, pos.Carry.Closed, pos.Checkpoint.Closed)
	}
	for _, r := range s.between(0, pos.Partial) {
		r.unread[size] = r.unread[size] || r.gone && r.partition == pos.Partition
	}
	t := pos.Takeover
	if t == nil {
		return
	}
	switch t.Fate {
	case checkpoint.Mixed:
		n.mixed = max(n.mixed, t.OpenThrough)
	case checkpoint.OldTables:
		n.oldTables = max(n.oldTables, t.OpenThrough)
		if slices.ContainsFunc(t.Changed, func(hash string) bool { return hash != specfields.HashTables }) {
			n.oldLimits = max(n.oldLimits, t.OpenThrough)
		}
	case checkpoint.OldLimits:
		n.oldLimits = max(n.oldLimits, t.OpenThrough)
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
		first, n := &results[0], 1
		for n < len(results) && results[n].Start == first.Start && results[n].Shard == first.Shard {
			n++
		}
		s := j.shardNamed(first.Shard)
		if s == nil {
			return fmt.Errorf("%s has a result of the unknown shard %q", first.Sink, first.Shard)
		}
		if err := check(s, results[:n]); err != nil {
			return fmt.Errorf("%s %s, %s to %s: %w", first.Sink, s.name, moment(first.Start), moment(first.End), err)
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

// window judges all results of a window.
func (s *shard) window(size int, by *deployment, fields []stream.Field, results []stream.Result) error {
	w := written{start: results[0].Start, end: results[0].End, by: by}
	if err := s.checkOpen(size, w); err != nil {
		return err
	}
	e := s.expect(size, w, nil)
	w.hasSecond = e.hasSecond
	w.cells = e.cells
	var found [2 * meters]bool
	for i := range results {
		r := &results[i]
		group := r.Group[0].Integer()
		if found[group] {
			return fmt.Errorf("group %d is there twice", group)
		}
		found[group] = true
		if err := e.compare(r, fields, &w.totals); err != nil {
			return fmt.Errorf("group %d: %w", group, err)
		}
	}
	for group, want := range e.groups {
		if !found[group] && want.count.least > 0 {
			return fmt.Errorf("group %d is missing, with %v records", group, want.count.least)
		}
	}
	if w.plain = e.plain; size == months {
		s.count(map[bool]string{true: "a month without a doubt", false: "a month with a doubt"}[e.plain])
	}
	for r, part := range e.shares {
		r.counted[size] = part
	}
	s.written[size] = append(s.written[size], w)
	return nil
}

const (
	smallSample      = "an operation with fewer values than min_sample_size"
	firstValueJudged = "an operation that gives its first value"
)

func (e *expectation) compare(r *stream.Result, fields []stream.Field, totals *[3]float64) error {
	want := &e.groups[r.Group[0].Integer()]
	if totals[0] += float64(r.Count); !want.count.has(float64(r.Count)) {
		return fmt.Errorf("count is %d, want %v", r.Count, want.count)
	}
	for i, o := range e.by.outputs {
		got := valueOf(r, i, o, e.by.sourceOf(firstTopic), fields) / o.scale
		enough := float64(e.by.minSample)
		mayBeSmall := o.ofField && want.samples[i].least < enough
		isSmall := o.ofField && want.samples[i].most > 0 && want.samples[i].most < enough
		switch {
		case mayBeSmall && slices.Contains(e.by.firstValues(want.first[i]), got):
			e.seen[firstValueJudged]++
		case isSmall && e.by.firstValue && !math.IsNaN(got):
			return fmt.Errorf("%s is %v, want the first of its %v values, %v", o.name, got, want.samples[i], e.by.firstValues(want.first[i]))
		case isSmall && !e.by.firstValue:
			if !math.IsNaN(got) {
				return fmt.Errorf("%s is %v, although it has only %v values", o.name, got, want.samples[i])
			}
			e.seen[smallSample]++
		case !math.IsNaN(got):
			if !want.values[i].has(got) {
				return fmt.Errorf("%s (%v) is %v, want %v", o.name, o.meaning, got, want.values[i])
			}
			if at := slices.Index([]meaning{{"sum", "v", 1}, {"increase", "c", 1}}, o.meaning); at >= 0 && !o.ofField {
				totals[1+at] += got
			}
		case want.values[i].least == 0:
		case o.function == "increase" && !want.hasReading: // Doubtful readings can make the least value negative.
		case mayBeSmall && (!e.by.firstValue || e.mayLackFirstValue(want.samples[i])):
		case e.end <= e.lacks[o.name] || o.ofField && e.end <= e.lacks[o.function+"_*"]:
			e.count("a value that was named as lacking")
		default:
			return fmt.Errorf("%s (%v) has no value, want %v; named are %v", o.name, o.meaning, want.values[i], e.lacks)
		}
	}
	return nil
}

// mayLackFirstValue reports whether a start has warned that the window continues from a version with a lower
// min_sample_size. A snapshot of that version has no first value if it had enough values.
func (e *expectation) mayLackFirstValue(samples bounds) bool {
	hadEnough := func(d *deployment) bool { return d.minSample < e.by.minSample && float64(d.minSample) <= samples.most }
	return e.end <= max(e.oldLimits, e.mixed) && e.any(hadEnough)
}

// valueOf returns the i-th output of a result, or NaN. The fields with operations are those of one source.
func valueOf(r *stream.Result, i int, o output, source int, fields []stream.Field) float64 {
	if !o.ofField {
		return r.Aggregates[i]
	}
	at := slices.IndexFunc(fields, func(f stream.Field) bool { return f.Name == o.field })
	if at < 0 || len(r.Fields) == 0 || at >= len(r.Fields[source]) {
		return math.NaN()
	}
	return r.Fields[source][at]
}

// audit checks that each record whose window has ended by a time is in a written window, or in one that was named as
// skipped. It runs after each turn, so a window that is missing cannot hide behind one that is skipped later.
func (s *shard) audit(through int64) error {
	for size := range s.current().sizes() {
		due, _ := s.current().window(size, through)
		due = max(due, s.audited[size])
		for _, r := range s.between(s.audited[size], due) {
			if s.misses(size, r) {
				return fmt.Errorf("%s: no window has the record of %s in %v, and none was named as skipped", sinks[size], moment(r.at), r.partition)
			}
		}
		s.audited[size] = due
		if err := s.auditPartials(size); err != nil {
			return err
		}
	}
	return nil
}

func (s *shard) misses(size int, r *record) bool {
	n := &s.named[size]
	if r.owed != r.measured || r.at < n.skipped || r.unread[size] || r.partition.Topic == secondTopic && r.at < n.left {
		return false
	}
	if s.leftBeforeRollup(size, r) || s.movedBack(size, r) {
		return false
	}
	for _, w := range slices.Backward(s.written[size]) {
		if at := r.eventTime(w.by.timed); w.start <= at && at < w.end {
			return false
		}
	}
	return !slices.ContainsFunc(s.since(r.arrived), func(d *deployment) bool { return !d.passes(r) || d.drops(r) })
}

// movedBack reports whether a record was in a later window before a change of time. The change may have moved it into a
// window that was final already, and that has no result because it had no records then.
func (j *judge) movedBack(size int, r *record) bool {
	versions := j.since(r.arrived)
	for i, next := range versions[1:] {
		_, end := next.window(size, r.eventTime(next.timed))
		if r.eventTime(versions[i].timed) >= end {
			return true
		}
	}
	return false
}

// addUp compares each month with the sum of its days, if all were written by the same rules.
func (s *shard) addUp() error {
	for _, month := range s.written[months] {
		s.setTimed(month.by.timed)
		var sum [3]float64
		next, same := month.start, month.plain
		for _, d := range s.written[days] {
			if d.start >= month.start && d.end <= month.end {
				same = same && d.plain && d.by.sameRules(month.by.version) && next <= d.start && len(s.between(next, d.start)) == 0
				next, sum = d.end, [3]float64{sum[0] + d.totals[0], sum[1] + d.totals[1], sum[2] + d.totals[2]}
			}
		}
		if !same || len(s.between(next, month.end)) > 0 {
			continue
		}
		if s.count("a month that was compared with its days"); sum != month.totals {
			return fmt.Errorf("the month from %s has %v, and its days have %v", moment(month.start), month.totals, sum)
		}
	}
	return nil
}

func (v version) sameRules(o version) bool {
	sameKind := v.timed == o.timed && v.revisable == o.revisable
	return sameKind && v.without == o.without && v.maxGap == o.maxGap && v.zone == o.zone && v.second == o.second && v.within == o.within
}
