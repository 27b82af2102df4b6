package simulation

// learnLater gives some records schemas that the registry learns while the pipeline runs. It has to be called after
// the draws that keep the registry from learning.
func (s *script) learnLater(d dice) {
	const ids = 3 // The first of them is never learned.
	if len(s.learned) > ids {
		return // A flood has more unknown ids than a checkpoint lists, and a replay is not exact then.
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
