package months

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file computes a window from its records. What was named beforehand does not excuse any value: it only makes
// some records doubtful, and the value has to lie between that without them and that with them.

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
	size     int
	versions []*deployment     // that have run since it began
	shares   map[*record]share // of its late and repeated records
	groups   [2 * meters]struct {
		count   bounds
		values  [8]bounds      // by output
		samples [8]bounds      // how many values each output is computed from
		first   [8][]candidate // by output, for operations only

		hasReading bool // a record that certainly counts has a reading of its counter
	}
}

// expect computes a window. For a partial result, ahead has the records that the worker has yet to commit.
func (s *shard) expect(size int, w written, ahead map[*record]bool) *expectation {
	e := &expectation{judge: s.judge, size: size, written: w, named: s.named[size], versions: s.since(s.firstArrival(w))}
	e.plain = true
	e.cells = map[*record]cells{}
	e.shares = map[*record]share{}
	present := map[stream.Partition][]int{}
	for _, r := range s.between(w.start, w.end) {
		if ahead[r] {
			continue
		}
		part := min(e.ofTopic(r), e.ofWhere(r))
		if part != out {
			part = min(part, e.ofUnique(r))
		}
		if part != out {
			part = min(part, e.ofLimit(r, present))
		}
		e.plain = e.plain && part != doubtful && (r.owed == 0 || r.owed == r.measured)
		if r.isLate() || r.original != nil {
			e.shares[r] = part
		}
		if part != out {
			e.add(r, part)
		}
		if part == in && r.partition.Topic == secondTopic {
			e.hasSecond = true
		}
		if part == in && r.isLate() && size == months {
			e.seen[lateInMonth]++
		}
	}
	return e
}

func (e *expectation) add(r *record, s share) {
	row := e.cellsOf(r)
	if s == in && e.by.table.used {
		e.cells[r] = row
	}
	group := &e.groups[row.group]
	if e.by.byMeter {
		group = &e.groups[r.meter]
	}
	group.count.add("sum", 1, s)
	if s == in && !math.IsNaN(r.reading) {
		group.hasReading = true
	}
	for i, o := range e.by.outputs {
		v, s := r.field(o.field)*float64(o.factor), s
		if o.factor > 1 {
			v *= float64(row.price)
		}
		switch {
		case o.ofField && e.by.isApart() && r.partition.Topic == secondTopic:
			s = out
		case o.function == "increase":
			v, s = e.growth(r, o, s)
			if s == doubtful {
				group.values[i].least += e.leastGrowth(r, o.field, math.IsInf(v, 1))
				v = max(v, 0)
			}
			e.plain = e.plain && (s != doubtful || o.field != "c")
		case o.function == "sum" && o.field == "w" || o.function == "max" && e.by.maxima || o.ofField:
			if e.end <= e.mixed && e.any(func(d *deployment) bool { return d.fields != e.by.fields }) {
				s = doubtful // an aggregate may continue the sum of a field that was taken in mid-window
			}
		}
		group.values[i].add(o.function, v, s)
		group.samples[i].add("sum", 1, s)
		if o.ofField && e.by.firstValue && s != out {
			group.first[i] = append(group.first[i], candidate{r, v, s})
		}
	}
}

func (e *expectation) any(is func(*deployment) bool) bool { return slices.ContainsFunc(e.versions, is) }

// ofTopic goes by when the spec had the record's topic, and by what was said about retention.
func (e *expectation) ofTopic(r *record) share {
	switch {
	case r.owed == 0:
		return out
	case r.unread[e.size], r.partition.Topic == secondTopic && r.at < e.left, e.leftBeforeRollup(e.size, r):
		return doubtful
	}
	return in
}

func (v version) passes(r *record) bool { return r.kind == 0 || r.kind != v.without }

func (e *expectation) ofWhere(r *record) share {
	switch passes := e.by.passes(r); {
	case e.end <= e.mixed && e.any(func(d *deployment) bool { return d.passes(r) != passes }):
		return doubtful
	case passes:
		return in
	}
	return out
}

// ofLimit goes by max_groups. present has the meters that each partition has had in the window.
func (e *expectation) ofLimit(r *record, present map[stream.Partition][]int) share {
	switch have := present[r.partition]; {
	case e.by.revisable && !e.by.byMeter: // Without series, only the two groups count against the limit.
	case r.meter >= meters && e.end <= max(e.oldLimits, e.mixed) && e.any(func(d *deployment) bool { return d.maxGroups == meters }):
		return doubtful
	case slices.Contains(have, r.meter):
	case len(have) >= e.by.maxGroups && r.meter >= meters:
		e.count("a record that max_groups refuses")
		e.plain = false
		return out
	default:
		present[r.partition] = append(have, r.meter)
	}
	return in
}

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
