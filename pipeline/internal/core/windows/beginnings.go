package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds the results that depend on samples before the records which a backfill has scanned. The first
// sample of a series has no difference, and the first changes of a counter may take back a glitch that is not known.

// Beginnings has the first samples of each series. Records may come in any order. It has one owner.
type Beginnings struct {
	store   *Store
	series  map[string]map[string][]*trail // by shard and key, and then by place
	hasRate bool                           // a step also counts in the windows without samples that follow it
	keyBuf  []byte
}

// Doubt says which results of a group may change with earlier samples of one of its series: those of the windows
// that end after From, and begin by Until.
type Doubt struct {
	Shard, Key  string // the key of the results; "" without groups
	First       int64  // the time of its first sample
	From, Until int64
}

// NewBeginnings returns Beginnings without samples.
func NewBeginnings(plan planner.Opened) *Beginnings {
	return &Beginnings{store: NewStore(plan), series: map[string]map[string][]*trail{}, hasRate: slices.Contains(plan.CarriedFunctions(), "rate")}
}

// Note takes the rows of a batch whose times are in [from, to).
func (bs *Beginnings) Note(b *stream.Batch, from, to int64) {
	plan := bs.store.plan
	source, _ := plan.SourceOf(b.Partition.Topic)
	shard, r := plan.Shard(b.Partition), bs.store.programs[source]
	if bs.series[shard] == nil {
		bs.series[shard] = map[string][]*trail{}
	}
	r.evaluate(b)
	columns := bs.columnsOf(r)
	for row, at := range b.Times {
		if len(columns) == 0 || at < from || at >= to || r.passes != nil && r.passes[row] != 1 {
			continue
		}
		trails := bs.trailsOf(bs.series[shard], r, row, columns[len(columns)-1].place)
		for _, c := range columns {
			if v := c.values[row]; !missing(v) {
				if trails[c.place] == nil {
					trails[c.place] = &trail{counter: c.counter}
				}
				trails[c.place].add(at, v)
			}
		}
	}
}

// differenceColumn is a column whose differences count.
type differenceColumn struct {
	values  []float64
	place   int // among the trails of a series
	counter bool
}

// columnsOf returns the followed columns of the batch that r has evaluated, by place. All sources feed the
// plan's own inputs, and each has its own fields.
func (bs *Beginnings) columnsOf(r *program) (all []differenceColumn) {
	plan := bs.store.plan
	for input, values := range r.columns {
		if count, counter := plan.DifferencesOf(input); count && values != nil {
			place := input
			if field := input - len(plan.Inputs); field >= 0 {
				place = len(plan.Inputs) + field*len(plan.Sources) + r.sourceIndex
			}
			all = append(all, differenceColumn{values, place, counter})
		}
	}
	return all
}

// trailsOf returns the trails of a row's series, with room for a place.
func (bs *Beginnings) trailsOf(series map[string][]*trail, r *program, row, place int) []*trail {
	key := bs.keyBuf[:0]
	for g := range r.groups {
		key = r.groups[g].appendPart(key, row)
	}
	trails := series[string(key)]
	if bs.keyBuf = key; place >= len(trails) {
		trails = append(trails, make([]*trail, place+1-len(trails))...)
		series[string(key)] = trails
	}
	return trails
}

// Doubts returns the doubts of all series that matter, in no order.
func (bs *Beginnings) Doubts(matters func(Doubt) bool) (all []Doubt) {
	for shard, series := range bs.series {
		for key, trails := range series {
			for _, d := range bs.doubtsOf(trails) {
				if d.Shard = shard; matters(d) {
					d.Key = bs.resultKey(key)
					all = append(all, d)
				}
			}
		}
	}
	return all
}

// doubtsOf returns, for each column of a series, the doubt of its first sample and that of its first changes.
func (bs *Beginnings) doubtsOf(trails []*trail) (all []Doubt) {
	for _, t := range trails {
		if t == nil {
			continue
		}
		first := t.plateaus[0].first
		all = append(all, Doubt{First: first, From: first, Until: bs.lastsUntil(t, 0)})
		switch last, settled := functions.Unsettled(t.values()); {
		case !t.counter:
		case !settled && len(t.plateaus) == maxPlateaus: // it flaps
			all = append(all, Doubt{First: first, From: t.plateaus[1].first, Until: math.MaxInt64})
		case last > 0:
			all = append(all, Doubt{First: first, From: t.plateaus[1].first, Until: bs.lastsUntil(t, last)})
		}
	}
	return all
}

func (bs *Beginnings) resultKey(series string) (key string) {
	if len(bs.store.plan.Groups) > 0 {
		_, key = (&group{id: groupID(bs.store.groupPrefix(series))}).name()
	}
	return key
}

// lastsUntil returns the time up to which the step into a run has an effect.
func (bs *Beginnings) lastsUntil(t *trail, i int) int64 {
	at, next := t.plateaus[i].first, t.plateaus[i].second
	if !bs.hasRate || !t.counter {
		return at
	}
	if i+1 < len(t.plateaus) {
		next = min(next, t.plateaus[i+1].first)
	}
	return max(at, min(next-1, at+min(bs.store.plan.MaxGap, math.MaxInt64/4)))
}

// trail is the first samples of one column of a series.
type trail struct {
	plateaus []plateau // in the order of time; at most mostRuns
	counter  bool
}

const maxPlateaus = 8

// plateau is samples with the same value that follow each other. second is math.MaxInt64 if there is only one.
type plateau struct {
	value               float64
	first, second, last int64
}

func newPlateau(at int64, v float64) plateau { return plateau{v, at, math.MaxInt64, at} }

func (r *plateau) cover(at int64) {
	if at != r.first {
		r.second = min(r.second, max(r.first, at))
	}
	r.first, r.last = min(r.first, at), max(r.last, at)
}

func (t *trail) add(at int64, v float64) {
	i := len(t.plateaus) // of the first run that begins later
	for i > 0 && t.plateaus[i-1].first > at {
		i--
	}
	switch {
	case i > 0 && t.plateaus[i-1].value == v:
		t.plateaus[i-1].cover(at)
	case i == maxPlateaus:
	case i > 0 && at < t.plateaus[i-1].last: // it divides a run, which is known to go on only by its end
		r := t.plateaus[i-1]
		t.plateaus[i-1] = newPlateau(r.first, r.value)
		t.insert(i, newPlateau(at, v), newPlateau(r.last, r.value))
	case i < len(t.plateaus) && t.plateaus[i].value == v:
		t.plateaus[i].cover(at)
	default:
		t.insert(i, newPlateau(at, v))
	}
}

func (t *trail) values() (all []float64) {
	for _, r := range t.plateaus {
		all = append(all, r.value)
	}
	return all
}

func (t *trail) insert(i int, runs ...plateau) {
	t.plateaus = slices.Insert(t.plateaus, i, runs...)
	t.plateaus = t.plateaus[:min(len(t.plateaus), maxPlateaus)]
}
