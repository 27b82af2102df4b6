package simulation

import "slices"

// learnLater gives some records schemas that the registry learns while the pipeline runs. It has to be called after
// the draws that keep the registry from learning.
func (s *script) learnLater(d dice) {
	const ids = 3 // The first of them is never learned.
	if len(s.learned) > ids {
		return // The schedule has a flood. learnMany lets the registry learn in such schedules.
	}
	s.notesReadings = true
	for i := 1; i < ids; i++ {
		s.learned[i] = s.t0 + d.between(0, 35*sec)
	}
	share := pick(d, 3, 10, 30)
	for _, src := range s.sources {
		for o := range src.entries {
			if e := &src.entries[o]; e.what == record && d.chance(share) {
				e.schema = firstUnknown + 1 + int32(d.IntN(ids-1))
			}
		}
	}
}

// learnedSchema reports whether a record was refused for a schema that the registry has learned since.
func (w *world) learnedSchema() bool {
	for _, src := range w.script.sources {
		for _, e := range src.entries {
			if e.decided && e.lettered && w.knows(e.schema) {
				return true
			}
		}
	}
	return false
}

// learnMany gives the longest log about as many unknown schema ids as a checkpoint lists, or more. The registry learns
// some of them while the pipeline runs.
func (s *script) learnMany(d dice) {
	s.notesReadings = true
	first := firstUnknown + len(s.learned)
	ids := listedIDs + pick(d, -1, 0, 0, 1, 2, 8, 30)
	share := pick(d, 10, 50, 100)
	for range ids {
		learned := int64(never)
		if d.chance(share) {
			learned = s.t0 + d.between(10*sec, 40*sec)
		}
		s.learned = append(s.learned, learned)
	}
	src := slices.MaxFunc(s.sources, func(a, b *source) int { return len(a.entries) - len(b.entries) })
	given := 0
	for o := range src.entries {
		if e := &src.entries[o]; e.what == record && given < ids+10 && d.chance(85) {
			e.schema = int32(first + given%ids)
			given++
		}
	}
}

// learnedOneOfMany reports whether a log has had more ids refused than a checkpoint lists, and the registry has learned
// a refused id since.
func (w *world) learnedOneOfMany() bool {
	hasMany := func(src *source) bool { return refusedIDs(src.entries) > listedIDs }
	return slices.ContainsFunc(w.script.sources, hasMany) && w.learnedSchema()
}
