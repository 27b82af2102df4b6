package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/spec"
)

// keeps returns room for results, if another group can read the records again and has to
// get the same. This is so if no result depends on when records were read. Otherwise it
// returns nil.
func (s *script) keeps() map[kept]answer {
	plain := s.next == nil && s.loss == 0 && s.anew == 0 && s.spec.Start.Kind == spec.StartEarliest && s.halt == noHalt && !s.untilEnd && s.spec.Idle == 0 && !s.forEver()
	for _, src := range s.sources {
		plain = plain && len(src.trims) == 0 && src.born == 0
		largest := int64(0)
		for _, e := range src.entries {
			plain = plain && e.schema < firstUnknown && e.time < e.at+int64(s.spec.MaxFuture) &&
				e.time >= largest-int64(s.spec.Window.Grace)
			largest = max(largest, e.time)
		}
	}
	if !plain {
		return nil
	}
	return map[kept]answer{}
}

// reread makes one undisturbed process of another group read the same logs, which are
// complete by now. Then it compares the results.
func (w *world) reread(seed uint64) {
	s := *w.script
	s.t0, s.lives, s.faults, s.tidy = s.quiet+60*sec, []life{{start: s.quiet + 60*sec, leave: never}}, nil, true
	s.polls, s.quiet = 100, s.t0
	cold := newWorld(&s, seed+1, w.trace)
	cold.kept = map[kept]answer{}
	w.logf("again, cold")
	cold.play()
	w.judge.violations = append(w.judge.violations, cold.judge.violations...)
	w.reached[reread]++
	if len(cold.kept) != len(w.kept) {
		w.judge.violate("a cold re-read gives %d windows, live gave %d", len(cold.kept), len(w.kept))
	}
	for k, v := range w.kept {
		again, ok := cold.kept[k]
		if !ok || !v.same(again.fields, again.aggregates, len(s.spec.Operations)) || !slices.EqualFunc(again.arrays, v.arrays, sameArray) {
			w.judge.violate("a cold re-read gives %v for window %s of %s, live gave %v", again, w.clockTime(k.start), k.sink, v)
		}
	}
}
