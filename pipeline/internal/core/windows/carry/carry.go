// Package carry holds what counters and gauges take from one window to the next: the last sample of each
// series, before the first window that is not written yet.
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
	Key     string            // the values of group_by and of series; those of a group begin alike
	last    []functions.Point // by column; the time is None if there is no sample
	changed bool              // since the last commit
}

// Last returns the last sample in a column, if there is one.
func (s *Series) Last(column int) (functions.Point, bool) {
	if column >= len(s.last) {
		return functions.Point{}, false
	}
	return s.last[column], s.last[column].Time != stream.None
}

// Newest is the time of the last sample in any column, or None.
func (s *Series) Newest() int64 {
	newest := int64(stream.None)
	for _, p := range s.last {
		newest = max(newest, p.Time)
	}
	return newest
}

// size is about how many values of 8 bytes the series takes.
func (s *Series) size() int64 { return int64(8 + len(s.Key)/8 + 2*len(s.last)) }

// Table is the carry of a shard. It has one owner.
type Table struct {
	columns         []Column
	numbers         map[Name]int // of columns
	stored, encoded int          // columns that the committed chain has, and that it will have
	series          []*Series    // sorted by key
	added           []*Series    // sorted, and not among series yet
	size            int64

	changed []*Series
	undo    []change
	newest  int64 // the time of the last sample that is committed
	latest  int64 // and of the last one that was set
	swept   int64 // series that ended before it are gone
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
	Field   stream.Field
}

// change is what a sample was before Set.
type change struct {
	series *Series
	column int
	was    functions.Point
}

// New returns a table without samples.
func New() *Table {
	return &Table{numbers: map[Name]int{}, newest: stream.None, latest: stream.None, swept: stream.None}
}

// Number returns the number of a column, which it adds the first time.
func (t *Table) Number(c Column) int {
	n, ok := t.numbers[c.Name]
	if !ok {
		n, t.columns = len(t.columns), append(t.columns, c)
		t.numbers[c.Name] = n
	}
	return n
}

// Has reports whether the table has a column.
func (t *Table) Has(name Name) bool {
	_, ok := t.numbers[name]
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
func (t *Table) Set(s *Series, column int, p functions.Point) {
	t.widen(s, column)
	if !s.changed {
		s.changed, t.changed = true, append(t.changed, s)
	}
	t.undo = append(t.undo, change{s, column, s.last[column]})
	s.last[column], t.latest = p, max(t.latest, p.Time)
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

// Changed reports whether a sample was set since the last commit.
func (t *Table) Changed() bool { return len(t.changed) > 0 }

// Discard takes back what was set since the last commit.
func (t *Table) Discard() {
	for _, c := range slices.Backward(t.undo) {
		c.series.last[c.column] = c.was
	}
	t.latest, t.encoded = t.newest, t.stored
	t.forgetChanges()
}

// Keep notes that what was set is committed.
func (t *Table) Keep() {
	t.newest, t.stored = t.latest, t.encoded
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
func (t *Table) Newest() int64 { return t.newest }

// Latest is the time of the last sample, whether it is committed or not.
func (t *Table) Latest() int64 { return t.latest }

// Size is about how many values of 8 bytes the table takes.
func (t *Table) Size() int64 { return t.size }

// Expire removes the series whose samples are all before a time, unless it did so for a time that is less
// than slack earlier. No result depends on that, since readers look at the times. Nothing may be uncommitted.
func (t *Table) Expire(before, slack int64) {
	if t.swept != stream.None && before-t.swept < slack {
		return
	}
	t.swept = before
	t.series = slices.DeleteFunc(t.series, func(s *Series) bool {
		old := s.Newest() < before
		if old {
			t.size -= s.size()
		}
		return old
	})
}
