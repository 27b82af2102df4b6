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
	for _, c := range l.others {
		n += seriesOverhead + c.samples()
	}
	return n
}

// AccumulateLoose is like Accumulate. stateOf is asked once for each series, with the id of its group and the time
// of its first row. It returns nil if max_groups refuses the group. Without group_by the id is "".
func (cs *Store) AccumulateLoose(p *Panes, b *stream.Batch, rows Selection, stateOf func(id string, at int64) *Loose) []Refusal {
	r, d := cs.programs[p.Source], &cs.grouper
	if len(r.groups) == 0 {
		at := b.Times[rows.At(0)]
		l := stateOf("", at)
		cs.stateInLoose(p, l, nil, at)
		for k := range rows.Length() {
			l.cover(b.Times[rows.At(k)])
		}
		cs.foldIntoState(l.state, r, b, rows)
		return nil
	}
	d.begin(rows.Length(), cs.Held)
	for k := range d.placeOfRow {
		i := rows.At(k)
		at, reason := cs.loosePlaceOf(p, r.groupKey(&d.keyBuf, i), b.Times[i], stateOf)
		if d.placeOfRow[k] = at; at == noGroup {
			d.refused = append(d.refused, Refusal{i, reason})
			continue
		}
		d.counts[at]++
		cs.looseByPlace[at].cover(b.Times[i])
	}
	if len(d.ranges) > 0 {
		cs.fold(d.ranges, r, b, d.sort(rows))
	}
	clear(cs.looseByPlace)
	cs.looseByPlace = cs.looseByPlace[:0]
	return d.refused
}

// loosePlaceOf is like groupOf.
func (cs *Store) loosePlaceOf(p *Panes, key []byte, at int64, stateOf func(string, int64) *Loose) (int32, string) {
	d := &cs.grouper
	if len(key) > d.maxKeyLength {
		return noGroup, d.tooLongReason
	}
	g := d.index.groupOf(key)
	if !d.hasPlace(g) {
		l := stateOf(cs.groupPrefix(string(g.id)), at)
		if l == nil {
			return noGroup, d.tooManyReason
		}
		d.givePlace(g)
		cs.looseByPlace = append(cs.looseByPlace, l)
		d.ranges, d.counts = append(d.ranges, groupRows{state: cs.stateInLoose(p, l, g, at)}), append(d.counts, 0)
	}
	return g.place, ""
}

// stateInLoose returns the state of a series in l, and makes it if there is none. at is the time of its first record.
func (cs *Store) stateInLoose(p *Panes, l *Loose, g *group, at int64) *groupState {
	if !l.Held() {
		*l = Loose{First: at, Last: at, share: share{p.Source, cs.newLooseState(p, g)}}
	}
	if l.state.group.is(g) {
		return l.state
	}
	i, found := slices.BinarySearchFunc(l.others, g.id, func(c *groupState, id groupID) int { return cmp.Compare(c.group.id, id) })
	if !found {
		l.others = slices.Insert(l.others, i, cs.newLooseState(p, g))
		cs.Samples += seriesOverhead
	}
	return l.others[i]
}

func (cs *Store) newLooseState(p *Panes, g *group) *groupState {
	c := cs.getState(cs.programs[p.Source].width)
	c.group = g
	p.Held++
	return c
}

func (l *Loose) cover(at int64) { l.First, l.Last = min(l.First, at), max(l.Last, at) }

// Release takes the group states back, if there are any. The times stay.
func (cs *Store) Release(p *Panes, l *Loose) {
	if !l.Held() {
		return
	}
	cs.putState(l.source, l.state)
	for _, c := range l.others {
		cs.putState(l.source, c)
	}
	cs.Samples -= seriesOverhead * int64(len(l.others))
	p.Held -= 1 + len(l.others)
	l.state, l.others = nil, nil
}

// OverflowLoose is like Overflow, for a pane that has so many groups. has reports whether a group is among them.
func (cs *Store) OverflowLoose(p *Panes, groups int, rows []int32, has func(id string) bool) (row int32, reason string) {
	counted := map[string]bool{} // several series may have one new group
	return cs.overflow(p, groups, rows, func(g *group) bool {
		id := cs.groupPrefix(string(g.id))
		known := counted[id] || has(id)
		if !known {
			counted[id] = true
		}
		return known
	})
}

// EmitLoose adds the result of some states of one group, as Emit does, and returns it. BeginInside comes first.
func (cs *Store) EmitLoose(e Emission, start, end int64, states []*Loose) *stream.Result {
	c := &cs.emitter
	c.sorter.begin()
	for _, l := range states {
		c.sorter.shares = append(c.sorter.shares, l.share)
		for _, other := range l.others {
			c.sorter.shares = append(c.sorter.shares, share{l.source, other})
		}
	}
	if cs.plan.FollowsInside {
		slices.SortStableFunc(c.sorter.shares, func(a, b share) int { return a.state.compare(b.state) })
		cs.listInsideWindow(e, start, end, c.sorter.shares)
	} else {
		cs.listResult(e, start, end, c.sorter.shares)
	}
	if cs.schemaNeedsValues() {
		cs.Compute(len(c.results))
	}
	return &c.results[len(c.results)-1]
}
