package format

import (
	"errors"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Decoder reads bodies into the columns of a batch. It belongs to one goroutine, so it may keep state.
// Whether a row counts must not depend on that state.
type Decoder interface {
	// DecodeRun reads each body into one row, from row on, and fills all its columns. It stops at the first
	// body that fails, and returns the number of bodies before it. Strings may be views of the body, or of
	// b.Arena, to which it appends. The error is the reason in the dead letter, or one of this file.
	DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error)
}

// Splitter is a decoder whose records can hold any number of rows. DecodeRun fails at a record that it
// does not read as one row, best with ErrSeveral. After any error the worker calls Split. If one row of
// a record is bad, the record is, and none of its rows counts.
type Splitter interface {
	Decoder
	// Split returns the number of rows in a body, at most MaxRows. With ErrSingle, the error of DecodeRun
	// stands. Any other error makes the record bad.
	Split(body []byte) (rows int, err error)
	// DecodeRow reads the i-th row of the body that was split last into a row of b. Rows are asked for in
	// ascending order, but some may be skipped.
	DecodeRow(i, row int, b *stream.Batch) error
	// Only returns a body with only some rows of one that Split has accepted. They ascend from 0. It is the
	// dead letter of rows that are late. Another goroutine calls it, so it must use no state.
	Only(body []byte, rows []int) []byte
}

// RunSplitter is a Splitter that is faster if it reads several rows in one call.
type RunSplitter interface {
	Splitter
	// DecodeRows does what DecodeRow does for up to n rows from the i-th on, and returns how many it has read. It may
	// stop before any row, and then DecodeRow has to read that one. It may overwrite all n rows of b. n is at most MaxRun.
	DecodeRows(i, n, row int, b *stream.Batch) (done int)
}

// MaxRun is the most rows that a RunSplitter is asked for at once.
const MaxRun = 128

// The limits of records with several rows.
const (
	MaxRows   = 10_000 // in one record
	MaxArrays = 8      // within one another, on the way to a row
)

// Errors of a Splitter.
var (
	ErrSeveral = errors.New("the record does not hold one row")
	ErrSingle  = errors.New("the record holds one row")
	ErrTooMany = fmt.Errorf("the record has more than %d objects", MaxRows)
	ErrArrays  = fmt.Errorf("the path of within goes through more than %d arrays", MaxArrays)
	// ErrFiltered is the error of a row of a kind that is not read. It counts as filtered.
	ErrFiltered = errors.New("rows of this kind are not read")
)

// NewFields is the error for a record that has numbers at open paths, which have no
// column yet. An array is listed with [*] after its path.
type NewFields []string

// Error lists the paths.
func (n NewFields) Error() string { return "the record has new fields: " + strings.Join(n, ", ") }

// ErrNothing is the error of a record that has null where its fields should be, as Debezium writes
// of a deleted row. Nothing is wrong with the record.
var ErrNothing = errors.New("the record is null within its envelope")
