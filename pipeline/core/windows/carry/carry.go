// Package carry holds the series state, or carry: the last sample of each series, which one window hands to the next.
//
// A series is the samples of one counter or gauge. Functions such as increase and integral need the last sample from
// before their window, and that sample can be older than anything that the source topic still has. So each shard (the
// partitions that one worker aggregates together) has a Table for each window size. For each series, the table has the
// last sample before the first window that is not written yet. For a counter it also has the state of the rules that
// tell a restart of the counter from a glitch.
//
//	Set ... -> Delta or Base -> the state topic -> Load, after a restart
//	        -> Keep if the commit succeeds, or else Discard
//
// A replay, which reads the records of the open windows again, cannot rebuild the carry. Whether a record was late
// depends on when it was read, and the log does not say that. So the carry is written to the state topic before each
// commit that changes it, and the checkpoint in that commit points to it.
//
// # An example
//
// A pipeline computes increase(kwh) in windows of one minute, and a meter sends these samples:
//
//	window   10:00                 10:01                 10:02
//	time     10:00:10  10:00:40    10:01:20  10:01:50    10:02:30
//	kwh      100       130         150       190         200
//
// The table changes as follows. The last column is what a worker would load after a crash at that point.
//
//	step                               result           table            committed carry
//	1. window 10:00 is computed        130 - 100 = 30   130 at 10:00:40  nothing
//	2. its commit succeeds: Keep                        130 at 10:00:40  130 at 10:00:40
//	3. window 10:01 is computed        190 - 130 = 60   190 at 10:01:50  130 at 10:00:40
//	4. its commit is aborted: Discard                   130 at 10:00:40  130 at 10:00:40
//	5. window 10:01 is computed again  190 - 130 = 60   190 at 10:01:50  130 at 10:00:40
//	6. its commit succeeds: Keep                        190 at 10:01:50  190 at 10:01:50
//	7. the worker restarts: Load                        190 at 10:01:50  190 at 10:01:50
//	8. window 10:02 is computed        200 - 190 = 10   200 at 10:02:30  190 at 10:01:50
//	9. its commit succeeds: Keep                        200 at 10:02:30  200 at 10:02:30
//
// In step 1 the table is empty, so 100 is the baseline from which growth is counted. The whole table is written to the
// state topic as a base. In step 3 only the series that changed are written, as a delta. That delta stays in the state
// topic after the abort, but it does not count, because no committed checkpoint points to it. Without the Discard,
// step 5 would begin at 190 and see the counter drop to 150. In step 7 the worker loads the base and the delta, and
// reads the source again from the record of 10:02:30. Without the carry that sample would be a new baseline, and 10 kWh
// would be lost. With it, the results add up to the whole growth: 30 + 60 + 10 = 200 - 100.
//
// All times in this package are event times in ns since the epoch, and stream.None means that there is no such time.
package carry

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Series is one counter or gauge. It has a sample in each column of the table, that is, for each field or argument
// that a function follows through time.
type Series struct {
	// Key holds the values of group_by, followed by those of the spec's series. So the keys of all series of one group
	// have the same prefix, and are neighbours in a sorted list.
	Key string
	// last has the last sample of each column. Its time is None if the column has no sample. The slice is shorter than
	// the table's columns if columns were added after the series was last set.
	last []functions.Point
	// states has the state of the counter in each column, at the sample in last. It stays empty until a state is not
	// zero, so that gauges take no memory for it.
	states []functions.CounterState
	// changed is true if the series was set since the last commit. It is then listed in Table.changed.
	changed bool
	// silent is true if Expire has found no recent sample. The series is then left out of Table.size.
	silent bool
}

// Last returns the last sample in a column, and whether there is one.
func (s *Series) Last(column int) (functions.Point, bool) {
	if column >= len(s.last) {
		return functions.Point{}, false
	}
	return s.last[column], s.last[column].Time != stream.None
}

// State returns the state that the counter in a column had at its last sample. It is zero if no state is known.
func (s *Series) State(column int) functions.CounterState {
	if column >= len(s.states) {
		return functions.CounterState{}
	}
	return s.states[column]
}

// set stores a sample and its state. The series must already have the column (see Table.widen).
func (s *Series) set(column int, p functions.Point, state functions.CounterState) {
	s.last[column] = p
	if column >= len(s.states) && !state.IsZero() {
		s.states = append(s.states, make([]functions.CounterState, len(s.last)-len(s.states))...)
	}
	if column < len(s.states) {
		s.states[column] = state
	}
}

// Newest returns the time of the latest sample in any column, or None if the series has no sample.
func (s *Series) Newest() int64 {
	newest := int64(stream.None)
	for _, p := range s.last {
		newest = max(newest, p.Time)
	}
	return newest
}

// size estimates the memory of the series in values of 8 bytes, which is the unit of the limit max_samples: 8 for the
// struct, the bytes of the key, and a time and a value for each column. It leaves out the states, so that the limit
// holds as many series of counters as of gauges.
func (s *Series) size() int64 { return int64(8 + len(s.Key)/8 + 2*len(s.last)) }

// Table is the carry of one shard and window size. It is not safe for concurrent use.
//
// Computing a window changes the table at once, so that the next window of the same commit can continue from there.
// The table also remembers enough to return to what was last committed.
type Table struct {
	// columns lists the columns in the order in which they were added. A column's number is its index here.
	columns       []Column
	columnNumbers map[Name]int
	// committedColumns is how many of the columns the committed base and deltas describe. The next delta has to describe
	// the others. encodedColumns is what that number will be if the last Base or Delta is committed.
	committedColumns int
	encodedColumns   int

	// series has the series, sorted by key. added has the new ones, also sorted, until Sort moves them into series.
	series []*Series
	added  []*Series
	// size is the sum of Series.size over all series that are not silent.
	size int64

	// changed lists the series that were set since the last commit, each once. They make up the next delta.
	changed []*Series
	// undo has an entry for each call of Set since the last commit, in the order of the calls.
	undo []undoEntry

	// committedTime is the time of the latest committed sample, and latestTime that of the latest sample, committed or
	// not. Both are None before the first sample.
	committedTime int64
	latestTime    int64
	// sweptBefore is the time before which Expire last removed series, or None if it has not run yet.
	sweptBefore int64

	// horizon says which samples the table may lack: those from before it began, and those that it has dropped.
	// committedHorizon is the same as of the last commit.
	horizon          horizon
	committedHorizon horizon
}

// undoEntry is the sample and the state that a series had in a column before Set replaced them.
type undoEntry struct {
	series *Series
	column int
	sample functions.Point
	state  functions.CounterState
}

// New returns a table without columns and samples.
func New() *Table {
	return &Table{
		columnNumbers:    map[Name]int{},
		committedTime:    stream.None,
		latestTime:       stream.None,
		sweptBefore:      stream.None,
		horizon:          noHorizon,
		committedHorizon: noHorizon,
	}
}

// Series returns all series in the order of their keys, except those that were added since the last Sort.
func (t *Table) Series() []*Series { return t.series }

// From returns the tail of a sorted list of series that begins with the first key at or after key.
func From(series []*Series, key string) []*Series {
	// A caller that walks through the list in order is usually at the right place already.
	if len(series) == 0 || series[0].Key >= key {
		return series
	}
	i, _ := slices.BinarySearchFunc(series, key, func(s *Series, key string) int { return strings.Compare(s.Key, key) })
	return series[i:]
}

// Add adds a series that the table does not have yet, without samples. Between two calls of Sort, the keys must be
// added in ascending order. The new series is kept apart until then, because the caller is still walking through the
// list that Series has returned.
func (t *Table) Add(key string) *Series {
	s := &Series{Key: key}
	t.added = append(t.added, s)
	t.size += s.size()
	return s
}

// Sort merges the added series into the sorted list. It works in place and from the back, so that each old series is
// moved at most once.
func (t *Table) Sort() {
	unmoved := len(t.series) // the old series in t.series[:unmoved] are still at their old places
	t.series = append(t.series, t.added...)
	for n, s := range slices.Backward(t.added) {
		// The old series from at on have larger keys than s. They make way for s and the n added series before it.
		at := unmoved - len(From(t.series[:unmoved], s.Key))
		copy(t.series[at+n+1:], t.series[at:unmoved])
		t.series[at+n] = s
		unmoved = at
	}
	t.added = nil
}

// Set makes p the last sample of a series in a column. state is the state of the counter at p, or zero for a gauge.
// The change is provisional until Keep or Discard is called.
func (t *Table) Set(s *Series, column int, p functions.Point, state functions.CounterState) {
	// A silent series that has a sample again counts against max_samples again.
	if s.silent {
		s.silent = false
		t.size += s.size()
	}
	t.widen(s, column)
	if !s.changed {
		s.changed = true
		t.changed = append(t.changed, s)
	}
	t.undo = append(t.undo, undoEntry{series: s, column: column, sample: s.last[column], state: s.State(column)})
	s.set(column, p, state)
	t.latestTime = max(t.latestTime, p.Time)
}

// widen makes sure that a series has a place for a column. If it has none, it gets an empty place for all columns that
// the table has by now.
func (t *Table) widen(s *Series, column int) {
	if column < len(s.last) {
		return
	}
	t.size -= s.size()
	s.last = slices.Grow(s.last, len(t.columns)-len(s.last))
	for len(s.last) < len(t.columns) {
		s.last = append(s.last, functions.Point{Time: stream.None})
	}
	t.size += s.size()
}

// Changed reports whether a sample was set or dropped since the last commit. If so, the next commit has to store the
// carry.
func (t *Table) Changed() bool {
	return len(t.changed) > 0 || t.horizon.droppedThrough != t.committedHorizon.droppedThrough
}

// Discard takes back all samples that were set or dropped since the last commit. A series that was added since then
// stays in the table without samples, until Expire removes it.
func (t *Table) Discard() {
	// Going backwards restores the oldest value if several windows have set the same sample.
	for _, u := range slices.Backward(t.undo) {
		u.series.set(u.column, u.sample, u.state)
	}
	t.latestTime = t.committedTime
	t.encodedColumns = t.committedColumns
	t.horizon = t.committedHorizon // this brings the dropped samples back, since dropping only moves the horizon
	t.forgetChanges()
}

// Keep makes the changes since the last commit permanent. It is called when the commit that stores them has succeeded.
func (t *Table) Keep() {
	t.committedTime = t.latestTime
	t.committedColumns = t.encodedColumns
	t.committedHorizon = t.horizon
	t.forgetChanges()
}

// forgetChanges empties the lists of changes. It keeps their memory, but clears the pointers in it, so that a series
// which expires later can be collected.
func (t *Table) forgetChanges() {
	for _, s := range t.changed {
		s.changed = false
	}
	clear(t.changed)
	clear(t.undo)
	t.changed = t.changed[:0]
	t.undo = t.undo[:0]
}

// Newest returns the time of the latest committed sample, or None.
func (t *Table) Newest() int64 { return t.committedTime }

// Latest returns the time of the latest sample, whether it is committed or not, or None.
func (t *Table) Latest() int64 { return t.latestTime }
