package simulation

// approachMaxFuture gives some records times that max_future refuses until the clock passes a certain full minute. Some
// of them are sent again. It has to be called after the draws that move such records a day ahead.
func (s *script) approachMaxFuture(d dice) {
	s.notesReadings = true
	s.nearFuture = true
	share := pick(d, 2, 5, 15)
	for _, src := range s.sources {
		var previous *entry
		for o := range src.entries {
			e := &src.entries[o]
			if e.what != record || !d.chance(share) {
				continue
			}
			maxFuture := pick(d, s, s.rolledOut()).spec.MaxFuture
			limit := roundUpToMinute(pick(d, s.t0, s.t0, max(e.at, s.t0))) + int64(maxFuture)
			eventTime := limit + pick(d, 0, 1, d.between(-2*sec, 0), d.between(0, 3*sec), d.between(0, 3*sec))
			if previous != nil && d.chance(40) {
				eventTime = previous.time
				e.n = previous.n
			}
			s.setTime(src, e, eventTime)
			previous = e
		}
	}
}

// refusedNarrowly reports whether max_future has refused a record that it would have accepted a minute later.
func (w *world) refusedNarrowly() bool {
	for _, src := range w.script.sources {
		for _, e := range src.entries {
			if excess := e.future.due - e.future.clock; e.what == record && 0 < excess && excess <= minute {
				return true
			}
		}
	}
	return false
}
