package declared

import (
	"math"
	"slices"
)

// block is how many offsets move the time of unique on at once.
const block = 4

// reach is for how many offsets unique remembers a row that arrives more than within behind, and how many of them.
const reach = 6

// repeat gives the world a unique, and marks the rows that are duplicates.
func (w *world) repeat(d dice) {
	w.within = tick + d.upTo(15*second)
	ids := 2 + d.Int64N(40)
	for _, id := range w.ids {
		for _, r := range w.logs[id] {
			for i := range r.rows {
				r.rows[i].id = d.Int64N(ids)
			}
		}
	}
	w.markDuplicates()
}

// markDuplicates marks the rows that repeat one which is still in its log.
func (w *world) markDuplicates() {
	if w.within == 0 {
		return
	}
	for _, id := range w.ids {
		log := slices.Clone(w.logs[id])
		clear(log[:w.removed[id]])
		var earlier []arrivedRow // those that pass where
		for offset, r := range log {
			now := filterTime(log[:offset])
			for i := range r.rows {
				o := &r.rows[i]
				o.repeatsKept = slices.ContainsFunc(earlier, func(other arrivedRow) bool { return w.isRepeat(*o, other.row) })
				o.repeatsRecent = slices.ContainsFunc(earlier, func(other arrivedRow) bool {
					return w.isRepeat(*o, other.row) && other.time >= now-w.within
				})
				arrived := arrivedRow{*o, offset, now}
				o.duplicate, o.isUnchecked = w.verdict(earlier, arrived)
				if o.x >= 0 && !r.future {
					earlier = append(earlier, arrived)
				}
			}
		}
	}
}

// arrivedRow is a row with its offset, and the time that unique had reached there.
type arrivedRow struct {
	row
	offset int
	time   int64
}

// markRepeatsOfFullLogs marks the rows that repeat another one, whether or not that is removed.
func (w *world) markRepeatsOfFullLogs() {
	removed := w.removed
	w.removed = nil
	w.markDuplicates()
	for _, log := range w.logs {
		for _, r := range log {
			for i := range r.rows {
				o := &r.rows[i]
				o.duplicateInFullLog = o.duplicate
				o.repeatsAny = o.repeatsKept
				o.isUncheckedInFullLog = o.isUnchecked
			}
		}
	}
	w.removed = removed
	w.markDuplicates()
}

func (w *world) isRepeat(a, b row) bool { return a.id == b.id && max(a.at-b.at, b.at-a.at) <= w.within }

// verdict reports whether a row repeats a remembered one among the earlier rows, and whether it may repeat a forgotten one.
func (w *world) verdict(earlier []arrivedRow, r arrivedRow) (isDuplicate, isUnchecked bool) {
	oldest := r.time - w.within
	period := func(t int64) uint64 { return (uint64(t) + 1<<63) / uint64(w.within) }
	isUnchecked = r.at < oldest
	var stragglers []arrivedRow
	for _, o := range earlier {
		if o.at < o.time-w.within {
			stragglers = append(stragglers, o)
			continue
		}
		isCompared := r.at >= oldest || period(o.at) <= period(r.at)
		isDuplicate = isDuplicate || isCompared && max(o.at, o.time) >= oldest && w.isRepeat(r.row, o.row)
	}
	stragglers = slices.CompactFunc(stragglers, func(a, b arrivedRow) bool { return a.offset == b.offset && a.id == b.id && a.at == b.at })
	dropped := max(len(stragglers)-reach, 0)
	for _, o := range stragglers[:dropped] {
		isUnchecked = isUnchecked || o.at >= r.at-w.within
	}
	for _, o := range stragglers[dropped:] {
		isRemembered := o.time >= oldest || r.offset-o.offset <= reach
		isDuplicate = isDuplicate || isRemembered && w.isRepeat(r.row, o.row)
	}
	return isDuplicate, isUnchecked
}

// filterTime returns the largest median time of the whole blocks of some records.
func filterTime(log []record) (now int64) {
	for records := range slices.Chunk(log[:len(log)/block*block], block) {
		var all, passed []int64
		for _, r := range records {
			latest, latestPassed := int64(math.MinInt64), int64(math.MinInt64)
			for _, o := range r.rows {
				if latest = max(latest, o.at); o.x >= 0 {
					latestPassed = max(latestPassed, o.at)
				}
			}
			if r.future || r.rows == nil {
				continue
			}
			if all = append(all, latest); latestPassed > 0 {
				passed = append(passed, latestPassed)
			}
		}
		if passed != nil {
			all = passed
		}
		if slices.Sort(all); all != nil {
			now = max(now, all[(len(all)-1)/2])
		}
	}
	return now
}
