package months

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file computes a window from its records. Without excuses, it gives the exact values: those of all records that
// have arrived in time, under the version that writes the window.
//
// An excuse (excuses_test.go) never lets just any value pass. It makes some records doubtful, and the value has to lie
// between that without them and that with them.

const groupRefused = "a record that max_groups refuses"

// share is whether a record, or the growth of a counter, is in a value.
type share int

const (
	out share = iota
	doubtful
	in
)

// bounds are the values that are right. Usually there is one.
type bounds struct{ least, most float64 }

func (b bounds) has(v float64) bool { return b.least <= v && v <= b.most }

func (b bounds) String() string {
	if b.least == b.most {
		return fmt.Sprint(b.least)
	}
	return fmt.Sprint(b.least, " to ", b.most)
}

func (b *bounds) add(function string, v float64, s share) {
	with := func(have float64) float64 {
		if function == "max" {
			return max(have, v)
		}
		return have + v
	}
	if s >= doubtful {
		b.most = with(b.most)
	}
	if s == in {
		b.least = with(b.least)
	}
}

// expectation is what a window has to hold.
type expectation struct {
	*judge
	written
	named
	excuses
	size     int
	versions []*deployment     // that have run since it began
	shares   map[*record]share // of its late and repeated records
	groups   [2 * meters]expectedGroup

	// warnedOf has the bad records of the window, if it carries their warning.
	warnedOf []*record
	// unwarned says why the window needs a warning that it does not carry, whatever its values are. It is usually nil.
	unwarned error
	// events are counted if the results are judged by this expectation, and not by one with other excuses.
	events []string
}

// expectedGroup is what one result has to hold. The arrays are by output.
type expectedGroup struct {
	count   bounds
	values  [8]bounds
	samples [8]bounds      // how many values each output is computed from
	first   [8][]candidate // for operations only
	marks   expectedMarks

	failures bounds // how many of its rows are known to fail source.expect
}

// expect computes a window. For a partial result, ahead has the records that the worker has yet to commit.
func (s *shard) expect(size int, w written, ahead map[*record]bool, x excuses) *expectation {
	e := &expectation{judge: s.judge, size: size, written: w, named: s.named[size], excuses: x}
	e.versions = s.since(s.firstArrival(w))
	e.plain = true
	e.cells = map[*record]cells{}
	e.shares = map[*record]share{}
	present := map[stream.Partition][]int{}
	for _, r := range s.between(w.start, w.end) {
		if !ahead[r] {
			e.add(r, e.shareOf(r, present))
		}
	}
	e.requireWarningOfBad(s, ahead)
	e.requireWarningOfMoved(s)
	return e
}

func (e *expectation) count(event string) { e.events = append(e.events, event) }

// lacksWarning notes why the window needs a warning that it does not carry.
func (e *expectation) lacksWarning(format string, args ...any) {
	e.unwarned = fmt.Errorf("no warning says that "+format, args...)
}

// shareOf says whether a record counts. present has the meters that each partition has had in the window.
func (e *expectation) shareOf(r *record, present map[stream.Partition][]int) share {
	part := e.ofWhere(r)
	if part != out {
		part = min(part, e.ofTopic(r))
	}
	if part != out {
		part = min(part, e.ofUnique(r))
	}
	if part != out {
		part = min(part, e.ofLimit(r, present))
	}
	return part
}

// add adds a record to its group, and notes what later checks have to know about it.
func (e *expectation) add(r *record, part share) {
	isReadInTime := r.owed == 0 || r.owed == r.measured
	e.plain = e.plain && part != doubtful && isReadInTime
	if r.isLate() || r.original != nil {
		e.shares[r] = part
	}
	if part == out {
		return
	}

	row := e.cellsOf(r)
	if part == in && e.by.table.used {
		e.cells[r] = row
	}
	if part == in && r.partition.Topic == secondTopic {
		e.hasSecond = true
	}
	if part == in && r.isLate() && e.size == months {
		e.count(lateInMonth)
	}

	group := &e.groups[row.group]
	if e.by.byMeter {
		group = &e.groups[r.meter]
	}
	group.count.add("sum", 1, part)
	e.addFailure(group, r, part)
	for i, o := range e.by.outputs {
		if o.function == "increase" {
			e.addGrowth(group, i, r, part)
		} else {
			e.addValue(group, i, r, row, part)
		}
	}
}

// addValue adds a record to the i-th output of its group. row has its values from the lookup table.
func (e *expectation) addValue(group *expectedGroup, i int, r *record, row cells, part share) {
	o := e.by.outputs[i]
	if o.ofField && e.by.isApart() && r.partition.Topic == secondTopic {
		return
	}
	value := r.field(o.field) * float64(o.factor)
	if o.factor > 1 {
		value *= float64(row.price)
	}
	// An aggregate may continue the operation on a field that was taken in the middle of the window.
	mayBeOperation := o.ofField || o.function == "sum" && o.field == "w" || o.function == "max" && e.by.maxima
	hasOtherFields := func(d *deployment) bool { return d.fields != e.by.fields }
	if mayBeOperation && e.any(hasOtherFields) && e.warnsOf(stream.WindowsMixed) {
		part = doubtful
	}
	group.values[i].add(o.function, value, part)
	group.samples[i].add("sum", 1, part)
	if o.ofField && e.by.firstValue {
		group.first[i] = append(group.first[i], candidate{r, value, part})
	}
}

func (e *expectation) any(is func(*deployment) bool) bool { return slices.ContainsFunc(e.versions, is) }

// ofTopic goes by whether the spec has had the record's topic, and whether the record could still be read.
func (e *expectation) ofTopic(r *record) share {
	hasLeft := r.partition.Topic == secondTopic && !e.by.second
	switch {
	case hasLeft && (r.owed == 0 || e.leftBeforeRollup(e.size, r) || !e.holds(e.timeWhenRead(r))):
		return out
	case r.partition.Topic == secondTopic && r.at < e.left && e.warnsOf(stream.WindowsPartial):
		return doubtful
	case r.unread[e.size] && e.warnsOf(recordsLost):
		if r.isMissingFromMirror {
			e.count(shortOnMirror)
		}
		return doubtful
	case r.isLostWithoutTrace() && e.allows(allowance.UnnoticedMirror):
		return doubtful
	}
	return in
}

func (v version) passes(r *record) bool { return r.kind == 0 || r.kind != v.without }

func (e *expectation) ofWhere(r *record) share {
	passes := e.by.passes(r)
	decidesOtherwise := func(d *deployment) bool { return d.passes(r) != passes }
	switch {
	case e.any(decidesOtherwise) && e.warnsOf(stream.WindowsMixed):
		return doubtful
	case passes:
		return in
	}
	return out
}

// ofLimit goes by max_groups. present has the meters that each partition has had in the window.
func (e *expectation) ofLimit(r *record, present map[stream.Partition][]int) share {
	if e.by.revisable && !e.by.byMeter {
		return in // Without series, only the two groups count against the limit.
	}
	isVisitor := r.meter >= meters
	hasLowLimit := func(d *deployment) bool { return d.maxGroups == meters }
	if isVisitor && e.any(hasLowLimit) && e.warnsOf(oldState) {
		return doubtful
	}
	have := present[r.partition]
	if slices.Contains(have, r.meter) {
		return in
	}
	if !isVisitor || len(have) < e.by.maxGroups {
		present[r.partition] = append(have, r.meter)
		return in
	}

	e.count(groupRefused)
	e.plain = false
	if r.unread[e.size] && e.warnsOf(recordsLost) {
		return doubtful
	}
	if !e.warnsOf(stream.TooManyGroups) {
		e.lacksWarning("max_groups refuses the record of %s in %v", moment(r.at), r.partition)
	}
	return out
}

// requireWarningOfMoved checks that a window carries a warning if a change of time has moved a record across its start.
// The record then counts twice or never, although each of the two windows is right by its own version.
func (e *expectation) requireWarningOfMoved(s *shard) {
	earlier := s.written[e.size]
	if len(earlier) == 0 || earlier[len(earlier)-1].by.timed == e.by.timed {
		return
	}
	last := earlier[len(earlier)-1]
	for _, r := range s.between(last.start, e.end) {
		oldTime := r.eventTime(last.by.timed)
		countsTwice := last.holds(oldTime) && e.holds(r.at)
		countsNever := e.holds(oldTime) && last.holds(r.at)
		isRead := slices.Contains(e.by.topics(), r.partition.Topic) && e.by.passes(r) && !r.isLate()
		if !isRead || !countsTwice && !countsNever {
			continue
		}
		e.count(movedByTime)
		if !e.warnsOf(stream.WindowsUncertain) {
			e.lacksWarning("a change of time has moved a record from %s to %s", moment(oldTime), moment(r.at))
		}
	}
}

const movedByTime = "a record that a change of time has moved across a written boundary"

// firstArrival returns the clock time from which the records of a window can have arrived.
func (s *source) firstArrival(w written) int64 {
	if w.by.timed {
		return w.start
	}
	return w.start - max(s.features.skew, 0)
}

// candidate is a value of a field that may be the first of its window.
type candidate struct {
	*record
	value float64
	share share
}

// firstValues returns the values that no certain one precedes. The candidates are in the order of event time. The
// manual orders equal times by partition and offset, but takes them series by series, in no particular order.
func (v version) firstValues(all []candidate) (values []float64) {
	for i, c := range all {
		isFirst := true
		for k, other := range all {
			order := cmp.Compare(other.at, c.at)
			if sameSeries := v.revisable || other.meter == c.meter; sameSeries {
				order = cmp.Or(order, other.partition.Compare(c.partition), k-i)
			}
			if order < 0 && other.share == in {
				isFirst = false
				break
			}
		}
		if isFirst {
			values = append(values, c.value)
		}
	}
	return values
}
