package feed

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/resultvalues"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file collects the changes of one write. PostgreSQL refuses a statement that changes a row twice, so the versions
// of a row are first merged into the one change that has the same effect.

// Batch is what is written in one transaction. No row is in Rows twice, or in both Rows and Withdrawals.
type Batch struct {
	From []Position // all positions of the feed before the write
	To   []Position // those that the write adds or changes

	// Rows are inserted, or replace the row with the same End and ID if its status is within their Reach.
	Rows []Row
	// Withdrawals delete the row with the same End, ID and Start, if its status is within their Reach. The start counts
	// because a backfill first writes a session that now begins earlier, and then withdraws the old one.
	Withdrawals []Row

	changes []change
	index   map[rowKey]int // into changes
	size    int            // an estimate of the bytes that the changes need
}

// Row is one version of a result.
type Row struct {
	Start, End int64 // of the window, in ns since the epoch
	ID         [16]byte
	Status     stream.Status
	Reach      Reach
	Warnings   string  // codes, with commas between them
	Fields     *Fields // the names of Values
	Values     []resultvalues.Value
}

// Fields lists the groups and results of a record. Consecutive records with the same names share it.
type Fields struct{ Names []string }

// Reach says which versions of a row a record may replace or delete.
type Reach uint8

// Each reach includes those before it.
const (
	Nothing Reach = iota // the record only inserts a row that is absent
	Partials
	Finals
	Everything
)

// Includes reports whether a version with a status is within the reach.
func (r Reach) Includes(status stream.Status) bool {
	return status == stream.Partial && r >= Partials || status == stream.Final && r >= Finals || r == Everything
}

type rowKey struct {
	end int64
	id  [16]byte
}

// change is what a batch does to one row. It has either a result or withdrawals.
type change struct {
	result      Row // valid if there are no withdrawals
	withdrawals []Row
}

// changeOf returns the change of a row, and whether it has just been added.
func (b *Batch) changeOf(row Row) (c *change, isNew bool) {
	if b.index == nil {
		b.index = map[rowKey]int{}
	}
	key := rowKey{row.End, row.ID}
	i, exists := b.index[key]
	if !exists {
		i = len(b.changes)
		b.index[key] = i
		b.changes = append(b.changes, change{})
	}
	return &b.changes[i], !exists
}

// put adds a version of a result.
func (b *Batch) put(row Row) {
	for _, v := range row.Values {
		b.size += valueBytes + len(v.Text)
	}
	c, isNew := b.changeOf(row)
	// A version that would only be inserted gives way to any later one, which may have to replace the table's row.
	if !isNew && c.withdrawals == nil && c.result.Reach != Nothing && !row.Reach.Includes(c.result.Status) {
		return
	}
	// The row now also replaces whatever the earlier changes would have replaced or deleted.
	row.Reach = max(row.Reach, c.result.Reach)
	for _, w := range c.withdrawals {
		row.Reach = max(row.Reach, w.Reach)
	}
	*c = change{result: row}
}

// withdraw adds a tombstone.
func (b *Batch) withdraw(row Row) {
	c, isNew := b.changeOf(row)
	hasResult := !isNew && c.withdrawals == nil
	if hasResult && (c.result.Start != row.Start || !row.Reach.Includes(c.result.Status)) {
		return
	}
	if hasResult {
		// The result is never written, so whatever it would have replaced has to be deleted, whichever start that has.
		replaced := row
		replaced.Start = AnyStart
		replaced.Reach = c.result.Reach
		*c = change{withdrawals: []Row{replaced}}
	}
	c.withdrawals = append(c.withdrawals, row)
}

// AnyStart is the Start of a withdrawal that deletes its row whatever its start is.
const AnyStart = stream.None

// finish fills Rows and Withdrawals.
func (b *Batch) finish() {
	b.Rows = slices.Grow(b.Rows, len(b.changes))
	for _, c := range b.changes {
		if c.withdrawals == nil {
			b.Rows = append(b.Rows, c.result)
		}
		b.Withdrawals = append(b.Withdrawals, c.withdrawals...)
	}
}
