// Package serieschecks watches the samples of counters and gauges for signs that a spec does not fit the devices that send
// them, such as a counter that jumps implausibly. It reports each sign as a finding that names the setting to change.
// The findings go to the log and to `aggrun plan`.
//
//	Observer.Shard -> Shard.Series -> Series.Add(rows) ... Shard.Close(time) -> Observer.Findings
//
// The engine passes rows in as it applies them, partition by partition, so they are not in order of time. They are held
// until their window is written, and are then given to the checks in order of event time. The table of checks is in
// checks.go. Each check reports an argument of a function at most once.
//
// The package never affects a result, so it can keep its state in memory only and watch just a sample of the series.
// Two limits bound its cost: it watches at most 1,000 counters or gauges, and it drops series that report so often that
// watching them would slow the worker down. A series that is not watched costs one comparison per batch. Two warnings
// cover all series, because package windows finds them as it computes results (lapse.go and setback.go).
package serieschecks

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

const (
	mostTracks = 1000 // series times arguments

	// The watched series share a budget of values: some at first, and more for each second of event time.
	valuesAtFirst   = 60_000
	valuesPerSecond = 200

	second = int64(1e9)
	hour   = 3600 * second
)

// Observer watches the series of one worker in one window size. It has one owner.
type Observer struct {
	plan      *planner.Plan
	firstSize *Observer               // has the findings of all sizes. It is the observer itself unless that is of a rollup.
	arguments []*argument             // those of aggregates, and derived fields
	fields    map[fieldID][]*argument // those of operations, as they are met
	keys      map[string]int          // in how many shards a series is watched
	watched   []*Series
	places    int  // taken, of mostTracks
	passed    bool // some series has found no place
	round     Mark
	found     []finding.Finding

	wantsLapses bool
	lapse       string // describes a lapse that is not reported yet
}

// Mark is what the caller keeps with a series, so that it need not look up one that is not watched. It starts as 0.
type Mark uint16

// NewObserver returns the observer of a plan, or nil if no function of the plan follows a series.
func NewObserver(plan *planner.Plan) *Observer {
	if len(plan.CarriedFunctions()) == 0 {
		return nil
	}
	o := newObserver(plan)
	o.firstSize = o
	o.wantsLapses = lapsesByDefault(plan)
	for _, f := range plan.Followed() {
		o.arguments = append(o.arguments, newArgument(plan, f, nil))
	}
	return o
}

func newObserver(plan *planner.Plan) *Observer {
	return &Observer{plan: plan, fields: map[fieldID][]*argument{}, keys: map[string]int{}, round: 1}
}

// ForRollup returns the observer of a rollup, or nil if o is. A rollup also takes samples that are late for the first
// window size, so its results can be wrong on their own. Its observer reports only series that have had such a sample,
// and adds its findings to those of o.
func (o *Observer) ForRollup(plan *planner.Plan) *Observer {
	if o == nil {
		return nil
	}
	rollup := newObserver(plan)
	rollup.firstSize = o
	for i, f := range plan.Followed() {
		rollup.arguments = append(rollup.arguments, newArgument(plan, f, o.arguments[i]))
	}
	return rollup
}

func (o *Observer) isRollup() bool { return o.firstSize != o }

// Findings returns what was found so far. The list only grows. o may be nil.
func (o *Observer) Findings() []finding.Finding {
	if o == nil {
		return nil
	}
	return o.found
}

// End tells the checks that no more samples will come. o may be nil.
func (o *Observer) End() {
	if o == nil {
		return
	}
	for _, series := range o.watched {
		for _, t := range series.ordered {
			t.ended = true
			t.judge()
		}
	}
}

// Shard is what an observer knows of one shard. The same key is another series in each.
type Shard struct {
	*Observer
	series        map[string]*Series
	ordered       []*Series   // as they came, so that findings do not depend on the order of a map
	first, newest int64       // the times of rows; None before the first
	lateBefore    int64       // in a rollup, rows before this time may be late for the first window size; otherwise None
	topic         string      // of the last rows
	negatives     []*argument // whose negative window is not reported yet
}

// Shard begins to watch a shard. It returns nil if o is.
func (o *Observer) Shard() *Shard {
	if o == nil {
		return nil
	}
	return &Shard{Observer: o, series: map[string]*Series{}, first: stream.None, newest: stream.None, lateBefore: stream.None}
}

// Receives has to be called before rows are added. In a rollup, lateBefore is the time up to which the first window size
// has written its windows. Otherwise it is None.
func (s *Shard) Receives(topic string, lateBefore int64) {
	s.topic = topic
	s.lateBefore = lateBefore
}

// Passes reports whether a series with this mark is known not to be watched.
func (s *Shard) Passes(m Mark) bool { return m == s.round }

// Series returns the series of a key if it is watched, and begins to watch it if there is room. values returns the
// values of group_by and series in a key. The mark belongs to the key, in all shards.
func (s *Shard) Series(key string, mark *Mark, values func(key string) []stream.GroupValue) *Series {
	found := s.series[key]
	if found == nil && s.places < mostTracks {
		found = &Series{shard: s, key: key, mayBeOld: s.passed, values: values(key), tracks: map[*argument]*track{}, first: stream.None, newest: stream.None}
		s.series[key], s.ordered = found, append(s.ordered, found)
		s.keys[key]++
		s.watched = append(s.watched, found)
		s.places++
	}
	if found != nil && found.tracks != nil {
		return found
	}
	if s.passed = s.passed || found == nil; s.keys[key] == 0 {
		*mark = s.round
	}
	return nil
}

// Close shows the checks all samples before a time, up to which windows are written.
func (s *Shard) Close(through int64) {
	for _, series := range s.ordered {
		for _, t := range series.ordered {
			t.close(through)
		}
	}
	s.reportNegatives()
	s.reportLapse()
	if s.places >= mostTracks && through != stream.None {
		s.replaceSilent(through)
	}
}

// replaceSilent makes room for other series, or those of jobs that have ended would fill the sample for ever.
func (s *Shard) replaceSilent(through int64) {
	longest := max(24*hour, stream.Times(2, s.plan.MaxSpan()))
	s.remove(func(series *Series) bool { return series.tracks != nil && through-series.newest > longest })
}

// Forget begins anew. It is for a shard that has lost a partition, since samples would seem to be missing.
func (s *Shard) Forget() {
	s.remove(func(*Series) bool { return true })
	s.first, s.newest = stream.None, stream.None
}

func (s *Shard) remove(leaves func(*Series) bool) {
	before := len(s.ordered)
	s.ordered = slices.DeleteFunc(s.ordered, func(series *Series) bool {
		if !leaves(series) {
			return false
		}
		series.release()
		delete(s.series, series.key)
		s.places -= series.places()
		return true
	})
	if len(s.ordered) < before {
		s.round = max(s.round+1, 1)
	}
}
