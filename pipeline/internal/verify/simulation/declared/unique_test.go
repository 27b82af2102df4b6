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
		var earlier []row // those that pass where
		for offset, r := range log {
			oldest := filterTime(log[:offset]) - w.within
			for i := range r.rows {
				o := &r.rows[i]
				o.repeatsKept = slices.ContainsFunc(earlier, func(other row) bool { return w.isRepeat(*o, other) })
				o.duplicate = o.repeatsKept && w.repeats(log[:offset], r.rows[:i], *o)
				o.isUnchecked = o.at < oldest
				if o.x >= 0 {
					earlier = append(earlier, *o)
				}
			}
		}
	}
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

// repeats reports whether a row repeats one of the records before it, or of the rows before it in its own record.
func (w *world) repeats(before []record, earlier []row, r row) bool {
	oldest := filterTime(before) - w.within
	log := append(slices.Clone(before), record{rows: earlier})
	remembered := w.lastStragglers(log)
	for _, rec := range log {
		for _, o := range rec.rows { // Those beyond max_future are too far apart.
			if o.x >= 0 && min(o.at, r.at) >= oldest {
				remembered = append(remembered, o)
			}
		}
	}
	return slices.ContainsFunc(remembered, func(o row) bool { return w.isRepeat(r, o) })
}

// lastStragglers returns the rows that arrived more than within behind, and are in reach of the last record of a log.
func (w *world) lastStragglers(log []record) (all []row) {
	for offset := max(len(log)-1-reach, 0); offset < len(log); offset++ {
		if log[offset].future {
			continue
		}
		oldest := filterTime(log[:offset]) - w.within
		rows := slices.DeleteFunc(slices.Clone(log[offset].rows), func(o row) bool { return o.x < 0 || o.at >= oldest })
		all = append(all, slices.CompactFunc(rows, func(a, b row) bool { return a.id == b.id && a.at == b.at })...)
	}
	return all[max(len(all)-reach, 0):]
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
