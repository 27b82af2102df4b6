// Package carry holds what counters and gauges take from one window to the next: the last sample of each
// series before the first window that is not written yet, and for a counter the state of its rules there.
//
//	Set ... -> Delta or Base -> the state topic -> Load
//	        -> Keep, if the commit succeeds; else Discard
//
// A replay cannot rebuild it: whether a record was late depends on when it was read, and the log does
// not say that. So it is stored before each commit that changes it, and the checkpoint points to it.
//
// A Table belongs to one shard and window size. It has a column for each argument, which is known by its
// name, since each process numbers fields as it meets them. Another version of the spec knows it by its meaning.
package carry

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Series is one counter or gauge.
type Series struct {
	Key     string                   // the values of group_by and of series; those of a group begin alike
	last    []functions.Point        // by column; the time is None if there is no sample
	states  []functions.CounterState // by column, as far as any is not zero
	changed bool                     // since the last commit
	silent  bool                     // it is left out of the table's size
}

// Last returns the last sample in a column, if there is one.
func (s *Series) Last(column int) (functions.Point, bool) {
	if column >= len(s.last) {
		return functions.Point{}, false
	}
	return s.last[column], s.last[column].Time != stream.None
}

// State returns the state of a counter at its last sample.
func (s *Series) State(column int) functions.CounterState {
	if column >= len(s.states) {
		return functions.CounterState{}
	}
	return s.states[column]
}

func (s *Series) set(column int, p functions.Point, state functions.CounterState) {
	if s.last[column] = p; column >= len(s.states) && !state.IsZero() {
		s.states = append(s.states, make([]functions.CounterState, len(s.last)-len(s.states))...)
	}
	if column < len(s.states) {
		s.states[column] = state
	}
}

// Newest is the time of the last sample in any column, or None.
func (s *Series) Newest() int64 {
	newest := int64(stream.None)
	for _, p := range s.last {
		newest = max(newest, p.Time)
	}
	return newest
}

// size is what the series counts against max_samples. It leaves out the states, so that the limit holds as many
// series of counters as of gauges.
func (s *Series) size() int64 { return int64(8 + len(s.Key)/8 + 2*len(s.last)) }

// Table is the carry of a shard. It has one owner.
type Table struct {
	columns                          []Column
	columnNumbers                    map[Name]int // of columns
	committedColumns, encodedColumns int          // columns that the committed chain has, and that it will have
	series                           []*Series    // sorted by key
	added                            []*Series    // sorted, and not among series yet
	size                             int64

	changed       []*Series
	undo          []undoEntry
	committedTime int64 // the time of the last sample that is committed
	latestTime    int64 // and of the last one that was set
	sweptBefore   int64 // series that ended before it are gone

	horizon, committedHorizon horizon // as it is, and as it is committed (horizon.go)
}

// Name identifies a column: an argument of aggregates, or a field of a source, whose operations are computed.
type Name struct {
	Source int    // or Argument
	Text   string // of the argument, or the path of the field
}

// Argument is in place of the source of an argument, which all sources feed.
const Argument = -1

// Column is a name and, for a field, how results describe it.
type Column struct {
	Name
	Meaning uint64 // of an argument or a derived field: what it computes, whatever its name; else 0
	Values  uint64 // of an argument with a condition or a max_rate: the Meaning without them; else 0
	Field   stream.Field

	// If an argument means different things in different sources, Meaning and Values are digests of these lists, which
	// have an entry for each source of the spec. Otherwise they are nil, as they are in carries of earlier releases.
	MeaningBySource, ValuesBySource []uint64
	// Retired are the Values, or else the Meanings, of removed sources whose samples the column of an argument may still have.
	Retired []uint64
}

// undoEntry is what a sample was before Set.
type undoEntry struct {
	series *Series
	column int
	was    functions.Point
	state  functions.CounterState
}

// New returns a table without samples.
func New() *Table {
	return &Table{columnNumbers: map[Name]int{}, committedTime: stream.None, latestTime: stream.None, sweptBefore: stream.None, horizon: noHorizon, committedHorizon: noHorizon}
}

// Number returns the number of a column, which it adds the first time.
func (t *Table) Number(c Column) int {
	n, ok := t.columnNumbers[c.Name]
	if !ok {
		n, t.columns = len(t.columns), append(t.columns, c)
		t.columnNumbers[c.Name] = n
	}
	return n
}

// Has reports whether the table has a column.
func (t *Table) Has(name Name) bool {
	_, ok := t.columnNumbers[name]
	return ok
}

// Fields returns the fields of a source that have columns. Their slots and inputs are not valid.
func (t *Table) Fields(source int) (fields []stream.Field) {
	for _, c := range t.columns {
		if c.Source == source {
			fields = append(fields, c.Field)
		}
	}
	return fields
}

// Series returns all series in the order of their keys, without those that were added since Sort.
func (t *Table) Series() []*Series { return t.series }

// From returns those of some sorted series whose keys are not less than key.
func From(series []*Series, key string) []*Series {
	if len(series) == 0 || series[0].Key >= key {
		return series
	}
	i, _ := slices.BinarySearchFunc(series, key, func(s *Series, key string) int { return strings.Compare(s.Key, key) })
	return series[i:]
}

// Add adds a series that the table does not have. Until Sort is called, keys must ascend.
func (t *Table) Add(key string) *Series {
	s := &Series{Key: key}
	t.added, t.size = append(t.added, s), t.size+s.size()
	return s
}

// Sort puts the series that were added among the others.
func (t *Table) Sort() {
	old := len(t.series)
	t.series = append(t.series, t.added...)
	for n, s := range slices.Backward(t.added) {
		at := old - len(From(t.series[:old], s.Key))
		copy(t.series[at+n+1:], t.series[at:old])
		t.series[at+n], old = s, at
	}
	t.added = nil
}

// Set makes p the last sample of a series in a column.
func (t *Table) Set(s *Series, column int, p functions.Point, state functions.CounterState) {
	if s.silent {
		s.silent, t.size = false, t.size+s.size()
	}
	t.widen(s, column)
	if !s.changed {
		s.changed, t.changed = true, append(t.changed, s)
	}
	t.undo = append(t.undo, undoEntry{s, column, s.last[column], s.State(column)})
	s.set(column, p, state)
	t.latestTime = max(t.latestTime, p.Time)
}

func (t *Table) widen(s *Series, column int) {
	if column < len(s.last) {
		return
	}
	t.size -= s.size()
	for s.last = slices.Grow(s.last, len(t.columns)-len(s.last)); len(s.last) < len(t.columns); {
		s.last = append(s.last, functions.Point{Time: stream.None})
	}
	t.size += s.size()
}

// Changed reports whether a sample was set or dropped since the last commit.
func (t *Table) Changed() bool {
	return len(t.changed) > 0 || t.horizon.droppedThrough != t.committedHorizon.droppedThrough
}

// Discard takes back what was set since the last commit.
func (t *Table) Discard() {
	for _, c := range slices.Backward(t.undo) {
		c.series.set(c.column, c.was, c.state)
	}
	t.latestTime, t.encodedColumns, t.horizon = t.committedTime, t.committedColumns, t.committedHorizon
	t.forgetChanges()
}

// Keep notes that what was set is committed.
func (t *Table) Keep() {
	t.committedTime, t.committedColumns, t.committedHorizon = t.latestTime, t.encodedColumns, t.horizon
	t.forgetChanges()
}

func (t *Table) forgetChanges() {
	for _, s := range t.changed {
		s.changed = false
	}
	clear(t.changed)
	clear(t.undo)
	t.changed, t.undo = t.changed[:0], t.undo[:0]
}

// Newest is the time of the last committed sample, or None.
func (t *Table) Newest() int64 { return t.committedTime }

// Latest is the time of the last sample, whether it is committed or not.
func (t *Table) Latest() int64 { return t.latestTime }
