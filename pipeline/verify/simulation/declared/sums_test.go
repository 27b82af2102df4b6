package declared

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file checks the values in the results of one span.
//
// The spec has a sum for each partition, and the values of rows are large random numbers. So the sums show which records
// a result has. Of each partition it has those up to some offset, which is at least the one that was committed with it.
// Only a record that breaks a promise may be after that offset, and is then late.

// span checks the results of one span in the shard of some partitions.
func (v *verdict) span(ids []stream.Partition, s span, results []written) error {
	v.moved = map[int64]float64{}
	v.flaws = nil
	v.countedRows = nil
	v.lateRows = nil
	clear(v.counts)
	rows := int64(0)
	for _, id := range ids {
		n, err := v.partition(id, s, results)
		if err != nil {
			return fmt.Errorf("partition %v: %w", id, err)
		}
		rows += n
	}
	if err := v.checkCounts(rows, results); err != nil {
		return err
	}
	v.seen["results"] += len(results)
	if v.looksUp {
		v.seen[lookedUp] += len(results)
	}
	return cmp.Or(v.checkDeltas(results), v.checkArrays(results), v.checkUnexpected(results), v.checkFlaws(v.flaws, results))
}

// checkCounts checks that the results of a span have all its rows, unless having or top leave some out.
func (v *verdict) checkCounts(rows int64, results []written) error {
	if v.filters() {
		return v.checkChoice(results)
	}
	count := int64(0)
	for _, r := range results {
		count += r.Count
	}
	if count != rows {
		return fmt.Errorf("its count is %d, want %d", count, rows)
	}
	if isWritten := len(results) > 0; rows == 0 && isWritten != v.empty {
		return fmt.Errorf("it has no records, and %d results", len(results))
	}
	return nil
}

func (v *verdict) checkDeltas(results []written) error {
	for _, r := range results {
		if !v.follows || r.Count == 0 {
			continue
		}
		v.seen[deltas]++
		got := r.Aggregates[len(r.Aggregates)-1]
		if want := v.moved[v.groupOf(r)]; got != want {
			return fmt.Errorf("the delta of %s is %v, want %v", r.Key, got, want)
		}
	}
	return nil
}

// groupOf returns the value of g in a result, or 0 if the spec does not group by it.
func (v *verdict) groupOf(r written) int64 {
	if v.maxGroups == 0 || r.Group[1] == nil {
		return 0
	}
	return r.Group[1].Integer()
}

// noteDeltas adds how far x has moved in each group, from the first of a partition's rows in a span to the last.
func (v *verdict) noteDeltas(rows []row) {
	slices.SortStableFunc(rows, func(a, b row) int { return cmp.Compare(a.at, b.at) })
	last := map[int64]float64{}
	for _, r := range rows {
		if before, ok := last[r.group]; ok {
			v.moved[r.group] += r.x - before
		}
		last[r.group] = r.x
	}
}

// sums returns the sums of a partition that are not 0, by group.
func (v *verdict) sums(results []written, id stream.Partition) map[int64]float64 {
	partition := slices.Index(v.ids, id)
	all := map[int64]float64{}
	for _, r := range results {
		if x := r.Aggregates[partition]; x != 0 && !math.IsNaN(x) {
			all[v.groupOf(r)] = x
		}
	}
	return all
}

func (s span) holds(eventTime int64) bool { return s.start <= eventTime && eventTime < s.end }

// rowsIn returns the rows of a record that belong in a span.
func (r record) rowsIn(s span, hasUnique bool) (inside []row) {
	for _, o := range r.rows {
		isDropped := o.x < 0 || o.duplicate && hasUnique
		if s.holds(o.at) && !isDropped {
			inside = append(inside, o)
		}
	}
	return inside
}

// partition checks the sums of one partition in the results of a span, and returns how many rows they have.
func (v *verdict) partition(id stream.Partition, s span, results []written) (rows int64, _ error) {
	// Without a result, it is not known which version has decided the span. Fewer rows count with unique.
	hasUnique := !v.oneUnique || len(results) == 0 || results[0].version == 0
	v.flaws = append(v.flaws, v.flawsOfDeleted(id, s, hasUnique)...)

	got := v.sums(results, id)
	want := map[int64]float64{}
	var counted []row
	for offset, r := range v.logs[id] {
		at := place{id, int64(offset)}
		if flaws := v.flawsOfRejected(at, s); flaws != nil && v.isInTime(at, results) {
			v.flaws = append(v.flaws, flaws...)
		}
		inside := r.rowsIn(s, hasUnique)
		if len(inside) == 0 {
			continue
		}
		if at.offset < v.removed[id] {
			if len(results) > 0 && v.isPlainlyCut(id, s) {
				return 0, fmt.Errorf("it is written, although offset %d is removed", offset)
			}
			v.flaws = append(v.flaws, flawOfLost(at, r, recordRemoved))
			continue
		}

		with := maps.Clone(want)
		added := v.add(with, inside)
		if len(added) > 0 && v.lacks(at, want, with, got, results) {
			if v.isInTime(at, results) {
				return 0, fmt.Errorf("it lacks offset %d of %v", offset, v.logs[id][max(offset-3, 0):offset+1])
			}
			v.missed[at] = true
			v.lateRows = append(v.lateRows, added...)
			v.seen["late records"]++
			continue
		}
		want = with
		counted = append(counted, added...)
		v.used[at] = v.used[at] || len(added) > 0
		if len(added) < len(inside) && v.isInTime(at, results) {
			v.flaws = append(v.flaws, flaw{at: at, what: rowRefused, warnings: stream.TooManyGroups})
		}
		if hasUnique {
			v.flaws = append(v.flaws, flawsOfRepeats(at, added)...)
		}
	}

	v.countedRows = append(v.countedRows, counted...)
	v.noteDeltas(counted)
	for _, r := range counted {
		v.counts[r.group]++
	}
	if !maps.Equal(v.shown(want, results), got) {
		return 0, fmt.Errorf("its sums are %v, want %v", got, want)
	}
	return int64(len(counted)), nil
}

// lacks reports whether some results lack a record, given the sums without it and with it. got has their own sums.
func (v *verdict) lacks(at place, without, with, got map[int64]float64, results []written) bool {
	if !maps.Equal(v.shown(without, results), got) {
		return false
	}
	isHidden := v.filters() && maps.Equal(v.shown(with, results), got) // No result shows whether it has counted.
	if !isHidden {
		return true
	}
	if v.isInTime(at, results) {
		return false
	}
	v.repaired = true
	return true
}

// isInTime reports whether a record certainly came before its span was decided.
func (v *verdict) isInTime(at place, results []written) bool {
	wasCommitted := len(results) > 0 && at.offset < results[0].offsets[at.id]
	return wasCommitted || !v.dirty && !v.delayed(at.id) && v.seen[waitShortened] == 0
}

// delayed reports whether a partition's records come later than grace, which is too late after a silence.
// A recreated topic is silent until its first record.
func (v *verdict) delayed(id stream.Partition) bool {
	if v.hasDefaultWait {
		return false // These schedules have only delays that the defaults cover.
	}
	comesAfterGrace := func(r record) bool { return len(r.rows) > 0 && !r.straggler && r.appended-r.rows[0].at > v.grace }
	return slices.ContainsFunc(v.logs[id], comesAfterGrace) && (v.ranToEnd || v.marks[id] > 0 || v.idleOnce(id))
}

// idleOnce reports whether a partition's event time stood still for idle, or nearly.
func (v *verdict) idleOnce(id stream.Partition) bool {
	largest := int64(0)
	since := epoch
	for _, r := range v.logs[id] {
		if r.appended-since >= v.idle-second {
			return true
		}
		for _, row := range r.rows {
			if row.at > largest && !r.future && !r.straggler {
				largest = row.at
				since = r.appended
			}
		}
	}
	return false
}

// add adds the rows of a record as far as max_groups lets it, and returns these.
func (v *verdict) add(sums map[int64]float64, rows []row) (added []row) {
	for _, r := range rows {
		if v.maxGroups == 0 {
			r.group = 0
		}
		if _, has := sums[r.group]; has || v.maxGroups == 0 || len(sums) < v.maxGroups {
			sums[r.group] += r.x
			added = append(added, r)
		}
	}
	return added
}
