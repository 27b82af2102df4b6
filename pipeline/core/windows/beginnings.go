package windows

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the results of a backfill that may depend on samples from before the records that it has scanned.
//
// A series is the samples of one counter or gauge, and functions such as increase and delta add up the steps from one
// sample to the next. Without the earlier samples, two things are in doubt:
//
//   - The first sample of a series has nothing to be subtracted from.
//   - The first changes of a counter may be the end of a glitch, which is a drop that the counter takes back. For
//     example, a scan that sees 0 and then 5000 counts a growth of 5000. If the sample before the 0 was 4990, the true
//     growth is 10.
//
// So the first samples of each series are collected in a trail (trail.go), which has them as plateaus: runs of samples
// with the same value. A series has a trail for each input, which is a column of values that are aggregated. The plan's
// own inputs, such as the arguments of aggregates, come first. They are followed by the fields that have joined at run
// time.
//
// A shard is the partitions that are aggregated together. Times are event times in ns. A program evaluates the
// expressions of one source for a batch, and gives a column for each input, in which NaN is a missing value.

// Beginnings collects the first samples of each series. Records may come in any order. It is not safe for concurrent
// use.
type Beginnings struct {
	// store only evaluates batches. It holds no windows.
	store *Store
	// series has the trails of each series, by the name of its shard and by its key. The key has the values of group_by
	// and series, as a groupID does. The trails are indexed by differenceColumn.place, and are nil until they have a
	// sample.
	series map[string]map[string][]*trail
	// hasRate is true if the plan uses rate. A step of a counter then also counts in the windows without samples that
	// follow it, because a series keeps its last rate for a while.
	hasRate bool
	// keyBuf is the memory in which the key of a series is built.
	keyBuf []byte
}

// Doubt says which results of a group may change if earlier samples of one of its series become known: those of the
// windows that end after From, and that begin at or before Until.
type Doubt struct {
	// Shard is the name of the shard. Key is the record key of the group's results, or "" if the plan has no groups.
	Shard, Key string
	// First is the time of the first known sample of the series.
	First int64
	// Until is math.MaxInt64 if the doubt has no known end.
	From, Until int64
}

// NewBeginnings returns Beginnings without samples.
func NewBeginnings(plan *planner.Plan) *Beginnings {
	return &Beginnings{
		store:   NewStore(plan),
		series:  map[string]map[string][]*trail{},
		hasRate: slices.Contains(plan.CarriedFunctions(), "rate"),
	}
}

// Note collects the samples in those rows of a batch that have an event time in [from, to), pass the filter and are no
// duplicates.
func (bs *Beginnings) Note(b *stream.Batch, from, to int64) {
	plan := bs.store.plan
	source, _ := plan.SourceOf(b.Partition.Topic)
	prog := bs.store.programs[source]
	shard := plan.Shard(b.Partition)
	if bs.series[shard] == nil {
		bs.series[shard] = map[string][]*trail{}
	}

	prog.evaluate(b)
	columns := bs.differenceColumns(prog)
	if len(columns) == 0 {
		return
	}
	lastPlace := columns[len(columns)-1].place
	for row, at := range b.Times {
		if at < from || at >= to {
			continue
		}
		passes := prog.passes == nil || prog.passes[row] == 1 // passes is nil if all rows pass
		if !passes {
			continue
		}
		trails := bs.trailsOf(bs.series[shard], prog, row, lastPlace)
		for _, c := range columns {
			v := c.values[row]
			if missing(v) {
				continue
			}
			if trails[c.place] == nil {
				trails[c.place] = &trail{isCounter: c.isCounter, modulus: c.modulus}
			}
			trails[c.place].add(at, v)
		}
	}
}

// differenceColumn is a column of a batch from whose values a function takes differences.
type differenceColumn struct {
	values    []float64 // by row
	place     int       // the index of the column's trail among those of a series
	isCounter bool      // otherwise it is a gauge
	modulus   float64   // of wrapping, or 0
}

// differenceColumns returns those columns of the batch that prog has evaluated whose differences count, by ascending
// place.
//
// All sources feed the plan's own inputs, so the place of such an input is its number. But each source numbers its own
// fields, so these get places in turns. With one own input and two sources, the first field of each source has the
// place 1 or 2, and the second field 3 or 4.
func (bs *Beginnings) differenceColumns(prog *program) []differenceColumn {
	plan := bs.store.plan
	var columns []differenceColumn
	for input, values := range prog.columns {
		takesDifferences, isCounter := plan.DifferencesOf(input)
		if !takesDifferences || values == nil { // values is nil if the batch has no numbers for the input
			continue
		}
		place := input
		if field := input - len(plan.Inputs); field >= 0 {
			place = len(plan.Inputs) + field*len(plan.Sources) + prog.sourceIndex
		}
		columns = append(columns, differenceColumn{values: values, place: place, isCounter: isCounter, modulus: plan.Modulus(input)})
	}
	return columns
}

// trailsOf returns the trails of the series of a row, in the batch that prog has evaluated. series has those of the
// row's shard, and the series is added to it if it is new. The result is long enough to have the index lastPlace.
func (bs *Beginnings) trailsOf(series map[string][]*trail, prog *program, row, lastPlace int) []*trail {
	// prog.groups has a column for each name in group_by and series. In the key, each value comes after its length.
	key := bs.keyBuf[:0]
	for part := range prog.groups {
		key = prog.groups[part].appendPart(key, row)
	}
	bs.keyBuf = key

	trails := series[string(key)]
	if lastPlace >= len(trails) {
		trails = append(trails, make([]*trail, lastPlace+1-len(trails))...)
		series[string(key)] = trails
	}
	return trails
}

// Doubts returns those doubts of all series for which matters returns true, in no particular order. A doubt has no Key
// yet when matters sees it. The backfill decides from them whether to scan again from an earlier time.
func (bs *Beginnings) Doubts(matters func(Doubt) bool) []Doubt {
	var doubts []Doubt
	for shard, series := range bs.series {
		for seriesKey, trails := range series {
			for _, d := range bs.doubtsOf(trails) {
				d.Shard = shard
				if matters(d) {
					d.Key = bs.resultKey(seriesKey)
					doubts = append(doubts, d)
				}
			}
		}
	}
	return doubts
}

// doubtsOf returns the doubts of one series, without Shard and Key. Each trail has a doubt about its first sample, and
// that of a counter may have another about its first changes.
func (bs *Beginnings) doubtsOf(trails []*trail) []Doubt {
	var doubts []Doubt
	for _, t := range trails {
		if t == nil {
			continue
		}
		first := t.plateaus[0].first // a trail is made with its first sample, so it is never empty
		doubts = append(doubts, Doubt{First: first, From: first, Until: bs.stepLastsUntil(t, 0)})
		if !t.isCounter {
			continue
		}

		// lastDoubtful is the last plateau whose step could count differently, or 0 if there is none. settled says that
		// no step after these plateaus can be affected. The first change is at the start of plateau 1.
		lastDoubtful, settled := functions.Unsettled(t.values(), t.modulus)
		switch {
		case !settled && len(t.plateaus) == maxPlateaus:
			// The counter flaps, and the trail is full, so it does not show when that ends.
			doubts = append(doubts, Doubt{First: first, From: t.plateaus[1].first, Until: math.MaxInt64})
		case lastDoubtful > 0:
			until := bs.stepLastsUntil(t, lastDoubtful)
			doubts = append(doubts, Doubt{First: first, From: t.plateaus[1].first, Until: until})
		}
	}
	return doubts
}

// resultKey returns the record key of the results that a series counts in, or "" if the plan has no groups.
func (bs *Beginnings) resultKey(seriesKey string) string {
	if len(bs.store.plan.Groups) == 0 {
		return ""
	}
	// The key of a series begins with the values of group_by. The record key has these values as a JSON array.
	_, key := groupID(bs.store.groupPrefix(seriesKey)).name()
	return key
}

// stepLastsUntil returns the last time at which the step into plateau i of a trail has an effect on results.
//
// Usually that is the time of the step itself, which is the first sample of the plateau. But the rate of a counter can
// hold until just before its next sample, though for no longer than max_gap.
func (bs *Beginnings) stepLastsUntil(t *trail, i int) int64 {
	stepTime := t.plateaus[i].first
	if !bs.hasRate || !t.isCounter {
		return stepTime
	}
	nextSampleTime := t.plateaus[i].second // the time of the plateau's second sample, or math.MaxInt64 if it has none
	if i+1 < len(t.plateaus) {
		nextSampleTime = min(nextSampleTime, t.plateaus[i+1].first)
	}
	// MaxGap is always positive, because the planner fills in a default.
	maxGap := min(bs.store.plan.MaxGap, math.MaxInt64/4) // limited, so that the sum does not overflow
	// Two samples with different values can have the same time. The max keeps the result from falling before the step.
	return max(stepTime, min(nextSampleTime-1, stepTime+maxGap))
}
