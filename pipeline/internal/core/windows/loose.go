package windows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has group states that are in no pane, for windows that each group has for itself. The caller keeps
// them, and says which of them make a result.

// Loose is the state of some records of one group and partition. The zero Loose has none.
type Loose struct {
	First, Last int64         // the least and the largest of their times
	share                     // of the series of its first record
	others      []*groupState // of the other series of the group, sorted
}

// seriesOverhead is what each of the others counts against max_samples, beside its samples. Nothing else bounds
// them: max_groups counts groups.
const seriesOverhead = 64

// Held reports whether it has records, and is not released.
func (l *Loose) Held() bool { return l.state != nil }

// Samples is how many values it counts against max_samples.
func (l *Loose) Samples() int64 {
	n := l.state.samples()
	for _, gs := range l.others {
		n += seriesOverhead + gs.samples()
	}
	return n
}

// AccumulateLoose is like Accumulate. stateOf is asked once for each series, with the id of its group and the time
// of its first row. It returns nil if max_groups refuses the group. Without group_by the id is "".
func (s *Store) AccumulateLoose(p *Panes, b *stream.Batch, rows Selection, stateOf func(id string, at int64) *Loose) []Refusal {
	prog := s.programs[p.Source]
	gr := &s.grouper
	if len(prog.groups) == 0 {
		at := b.Times[rows.At(0)]
		l := stateOf("", at)
		s.stateInLoose(p, l, nil, at)
		for k := range rows.Length() {
			l.cover(b.Times[rows.At(k)])
		}
		s.foldIntoState(l.state, prog, b, rows)
		return nil
	}
	gr.begin(rows.Length(), s.Held)
	for k := range gr.placeOfRow {
		i := rows.At(k)
		place, reason := s.loosePlaceOf(p, prog.groupKey(&gr.keyBuf, i), b.Times[i], stateOf)
		gr.placeOfRow[k] = place
		if place == noGroup {
			gr.refused = append(gr.refused, Refusal{i, reason})
			continue
		}
		gr.counts[place]++
		s.looseByPlace[place].cover(b.Times[i])
	}
	if len(gr.ranges) > 0 {
		s.fold(gr.ranges, prog, b, gr.sort(rows))
	}
	clear(s.looseByPlace)
	s.looseByPlace = s.looseByPlace[:0]
	return gr.refused
}

// loosePlaceOf is like groupOf.
func (s *Store) loosePlaceOf(p *Panes, key []byte, at int64, stateOf func(string, int64) *Loose) (int32, string) {
	gr := &s.grouper
	if len(key) > gr.maxKeyLength {
		return noGroup, gr.tooLongReason
	}
	g := gr.index.groupOf(key)
	if !gr.hasPlace(g) {
		l := stateOf(s.groupPrefix(string(g.id)), at)
		if l == nil {
			return noGroup, gr.tooManyReason
		}
		gr.givePlace(g)
		s.looseByPlace = append(s.looseByPlace, l)
		gs := s.stateInLoose(p, l, g, at)
		gr.ranges = append(gr.ranges, groupRows{state: gs})
		gr.counts = append(gr.counts, 0)
	}
	return g.place, ""
}

// stateInLoose returns the state of a series in l, and makes it if there is none. at is the time of its first record.
func (s *Store) stateInLoose(p *Panes, l *Loose, g *group, at int64) *groupState {
	if !l.Held() {
		*l = Loose{First: at, Last: at, share: share{p.Source, s.newLooseState(p, g)}}
	}
	if l.state.group.is(g) {
		return l.state
	}
	i, found := slices.BinarySearchFunc(l.others, g.id, func(gs *groupState, id groupID) int { return cmp.Compare(gs.group.id, id) })
	if !found {
		l.others = slices.Insert(l.others, i, s.newLooseState(p, g))
		s.Samples += seriesOverhead
	}
	return l.others[i]
}

func (s *Store) newLooseState(p *Panes, g *group) *groupState {
	gs := s.getState(s.programs[p.Source].width)
	gs.group = g
	p.Held++
	return gs
}

func (l *Loose) cover(at int64) {
	l.First = min(l.First, at)
	l.Last = max(l.Last, at)
}

// Release takes the group states back, if there are any. The times stay.
func (s *Store) Release(p *Panes, l *Loose) {
	if !l.Held() {
		return
	}
	s.putState(l.source, l.state)
	for _, gs := range l.others {
		s.putState(l.source, gs)
	}
	s.Samples -= seriesOverhead * int64(len(l.others))
	p.Held -= 1 + len(l.others)
	l.state = nil
	l.others = nil
}

// OverflowLoose is like Overflow, for a pane that has so many groups. has reports whether a group is among them.
func (s *Store) OverflowLoose(p *Panes, groups int, rows []int32, has func(id string) bool) (row int32, reason string) {
	counted := map[string]bool{} // several series may have one new group
	return s.overflow(p, groups, rows, func(g *group) bool {
		id := s.groupPrefix(string(g.id))
		known := counted[id] || has(id)
		if !known {
			counted[id] = true
		}
		return known
	})
}

// EmitLoose adds the result of some states of one group, as Emit does, and returns it. BeginInside comes first.
func (s *Store) EmitLoose(e Emission, start, end int64, states []*Loose) *stream.Result {
	em := &s.emitter
	em.sorter.begin()
	for _, l := range states {
		em.sorter.shares = append(em.sorter.shares, l.share)
		for _, other := range l.others {
			em.sorter.shares = append(em.sorter.shares, share{l.source, other})
		}
	}
	if s.plan.FollowsInside {
		slices.SortStableFunc(em.sorter.shares, func(a, b share) int { return a.state.compare(b.state) })
		s.listInsideWindow(e, start, end, em.sorter.shares)
	} else {
		s.listResult(e, start, end, em.sorter.shares)
	}
	if s.schemaNeedsValues() {
		s.Compute(len(em.results))
	}
	return &em.results[len(em.results)-1]
}
