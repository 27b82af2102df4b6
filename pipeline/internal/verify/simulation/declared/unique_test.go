package declared

import (
	"math"
	"slices"
)

// block is how many offsets move the time of unique on at once.
const block = 4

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
		for offset, r := range log {
			for i := range r.rows {
				r.rows[i].duplicate = w.repeats(log[:offset], r.rows[:i], r.rows[i])
			}
		}
	}
}

// repeats reports whether a row repeats one of the records before it, or of the rows before it in its own record.
func (w *world) repeats(before []record, earlier []row, r row) bool {
	oldest := filterTime(before) - w.within
	earlier = slices.Clone(earlier)
	for _, o := range before {
		earlier = append(earlier, o.rows...) // those beyond max_future are too far apart
	}
	return slices.ContainsFunc(earlier, func(o row) bool {
		return o.id == r.id && o.x >= 0 && max(o.at-r.at, r.at-o.at) <= w.within && min(o.at, r.at) >= oldest
	})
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
