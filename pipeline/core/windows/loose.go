package windows

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the group states of sessions, which are windows that end where their group pauses. Other group states
// belong to a pane, a stretch of event time that all groups of a partition share. But each group has sessions of its
// own, so their states are loose: the caller (package sessionwindows) keeps them, and says which of them make a result.
//
// A group is the records with the same values of group_by. If the spec also has series, each series (the samples of one
// counter or gauge) needs a state of its own, but the session belongs to the group. With group_by: [site] and
// series: [meter], records of site A from the meters 2, 3 and 1, in that order, make one Loose:
//
//	state    A/2
//	others   A/1  A/3
//
// In this file, a groupNumber identifies a series such as A/2, while a string id identifies the group A. Without series, the
// two are the same. Times are event times in ns.
//
// A Panes stands for the partition here. It has no panes, but counts the partition's group states in Held. The store
// counts those of all partitions in its own Held, and the values that they keep against max_samples in Samples.

// Loose holds some records of one group in one partition. The zero value has none.
type Loose struct {
	// First and Last are the earliest and the latest event time of the records.
	First, Last int64
	// share has the position of the partition's source in the spec, and the state of the first record's series. That
	// state is nil before the first record, and after Release.
	share
	// others has the states of the group's other series, sorted by their ids.
	others []*groupState
}

// seriesOverhead is the number of values that each state in Loose.others counts against max_samples, in addition to its
// samples. Nothing else limits the number of these states, because max_groups counts only the groups of sessions.
const seriesOverhead = 64

// Held reports whether l has records, and has not been released.
func (l *Loose) Held() bool { return l.state != nil }

// SamplesOf returns how many values l counts against max_samples. l must be held.
func (s *Store) SamplesOf(l *Loose) int64 {
	n := s.tables.samples(l.state)
	for _, gs := range l.others {
		n += seriesOverhead + s.tables.samples(gs)
	}
	return n
}

// AccumulateLoose adds rows of the partition p to the Loose of their groups. There must be at least one row, and b must
// be the batch that was evaluated last. It returns the rows that are refused, because their group values are too long
// or their group is one too many. That slice is valid until the next call.
//
// looseOf returns the Loose for the id of a group, or nil if max_groups refuses the group. It is called once for each
// series that it accepts, with the event time of the series' first row. Without group_by, the id is "", and the one
// group must not be refused.
func (s *Store) AccumulateLoose(
	p *Panes, b *stream.Batch, rows Selection, looseOf func(id string, firstTime int64) *Loose,
) []Refusal {
	prog := s.programs[p.Source]
	gr := &s.grouper
	if len(prog.groups) == 0 { // the spec has neither group_by nor series, so all rows go to one state
		firstTime := b.Times[rows.At(0)]
		l := looseOf("", firstTime)
		s.stateInLoose(p, l, wholePane, firstTime)
		for k := range rows.Length() {
			l.cover(b.Times[rows.At(k)])
		}
		s.foldIntoState(l.state, prog, b, rows)
		return nil
	}

	// Each series gets a place, in the order in which they appear. The rows are then sorted by place (see grouper).
	// gr.counts, gr.ranges and s.looseByPlace have the number of rows, the state and the Loose for each place.
	gr.begin(rows.Length(), s.Held)
	gr.findGroups(prog, rows)
	for k, series := range gr.groupOfRow {
		if series == keyTooLong {
			gr.refuse(rows, k, gr.tooLongReason)
			continue
		}
		eventTime := b.Times[rows.At(k)]
		place := s.loosePlaceOf(p, series, eventTime, looseOf)
		if place == noGroup {
			gr.refuse(rows, k, gr.tooManyReason)
			continue
		}
		gr.placeOfRow[k] = place
		gr.counts[place]++
		s.looseByPlace[place].cover(eventTime)
	}
	if len(gr.ranges) > 0 { // otherwise all rows are refused
		sorted := gr.sort(rows)
		s.fold(gr.ranges, prog, b, sorted)
	}
	clear(s.looseByPlace) // the list is used again, and must not keep the caller's sessions in memory
	s.looseByPlace = s.looseByPlace[:0]
	return gr.refused
}

// loosePlaceOf returns the place of a row's series among the rows that AccumulateLoose is adding. A series that appears
// for the first time gets the next place, and a state in the Loose of its group. If max_groups refuses that group,
// loosePlaceOf returns noGroup.
func (s *Store) loosePlaceOf(
	p *Panes, series groupNumber, eventTime int64, looseOf func(id string, firstTime int64) *Loose,
) int32 {
	gr := &s.grouper
	if place := gr.placeOf(series); place != noGroup {
		return place
	}
	id := s.groupPrefix(gr.index.idString(series))
	l := looseOf(id, eventTime)
	if l == nil {
		return noGroup
	}
	s.looseByPlace = append(s.looseByPlace, l)
	gs := s.stateInLoose(p, l, series, eventTime)
	gr.ranges = append(gr.ranges, groupRows{state: gs})
	return gr.givePlace(series)
}

// stateInLoose returns the state of a series in l, and makes it if there is none. If l holds no records, it starts
// at eventTime, the time of the row that is about to be added.
func (s *Store) stateInLoose(p *Panes, l *Loose, series groupNumber, eventTime int64) *groupState {
	if !l.Held() {
		gs := s.newLooseState(p, series)
		*l = Loose{First: eventTime, Last: eventTime, share: share{source: int32(p.Source), state: gs}}
	}
	if l.state.group == series {
		return l.state
	}
	compareID := func(gs *groupState, g groupNumber) int { return s.tables.groups.compare(gs.group, g) }
	i, found := slices.BinarySearchFunc(l.others, series, compareID)
	if !found {
		gs := s.newLooseState(p, series)
		l.others = slices.Insert(l.others, i, gs)
		s.Samples += seriesOverhead
	}
	return l.others[i]
}

// newLooseState returns an empty state for a series, and counts it as held by the partition p.
func (s *Store) newLooseState(p *Panes, series groupNumber) *groupState {
	gs := s.getState(series)
	p.Held++
	return &gs
}

// cover extends the time from l.First to l.Last so that it includes eventTime.
func (l *Loose) cover(eventTime int64) {
	l.First = min(l.First, eventTime)
	l.Last = max(l.Last, eventTime)
}

// Release takes back the group states of l, if it has any. p is the partition of its records. l keeps First and Last.
func (s *Store) Release(p *Panes, l *Loose) {
	if !l.Held() {
		return
	}
	s.putState(p.Source, l.state)
	for _, gs := range l.others {
		s.putState(p.Source, gs)
	}
	s.Samples -= seriesOverhead * int64(len(l.others))
	p.Held -= 1 + len(l.others)
	l.state = nil
	l.others = nil
}

// OverflowLoose checks whether a pane of sessions has room for the groups of some rows, without adding them. The caller
// keeps track of that pane: it has groupCount groups so far, and inPane reports whether a group is one of them.
//
// OverflowLoose returns the first row whose group max_groups would refuse, and the reason. The reason is "" if all fit.
func (s *Store) OverflowLoose(
	p *Panes, groupCount int, rows []int32, inPane func(id string) bool,
) (row int32, reason string) {
	// overflow counts each series that is reported as unknown. Several series can belong to the same new group, so only
	// the first of them is reported that way.
	counted := map[string]bool{}
	return s.overflow(p, groupCount, rows, func(series groupNumber) bool {
		id := s.groupPrefix(s.tables.groups.idString(series))
		known := counted[id] || inPane(id)
		if !known {
			counted[id] = true
		}
		return known
	})
}

// EmitLoose lists the result of one session, from start to end. states has its records, which are all of one group. The
// returned pointer is valid until the next result is listed. BeginInside must have been called for the shard.
//
// As with Emit, the result has no values until Compute is called, unless the schema of the sink depends on them.
func (s *Store) EmitLoose(e Emission, start, end int64, states []*Loose) *stream.Result {
	em := &s.emitter
	em.sorter.begin() // the sorter only lends its memory here
	for _, l := range states {
		em.sorter.shares = append(em.sorter.shares, l.share)
		for _, other := range l.others {
			em.sorter.shares = append(em.sorter.shares, share{source: l.source, state: other})
		}
	}
	if s.plan.FollowsInside {
		// Functions of series, such as increase, need the states sorted by series. The sort is stable, because the bits
		// of a result can depend on the order in which states are merged.
		slices.SortStableFunc(em.sorter.shares, func(a, b share) int {
			return s.tables.groups.compare(a.state.group, b.state.group)
		})
		s.listInsideWindow(e, start, end, em.sorter.shares)
	} else {
		s.listResult(e, start, end, em.sorter.shares)
	}
	if s.schemaNeedsValues() {
		s.Compute(len(em.results))
	}
	return &em.results[len(em.results)-1]
}
