// Package tablefile reads a lookup table from a file in CSV or JSON Lines, with the readers of `aggrun eval`. The content
// decides the format, not the name of the file.
//
// A table is read completely or not at all, because a row that was skipped would silently change results.
package tablefile

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/csvrecords"
	"github.com/aggrun/aggrun/internal/jsonlines"
	"github.com/aggrun/aggrun/internal/lookup"
	"github.com/aggrun/aggrun/internal/words"
)

// The limits of a table, which every worker holds in memory. Cells have their own limit because empty ones take memory
// too, but no space in JSON.
const (
	maxBytes   = 256 << 20
	maxRows    = 2_000_000
	maxColumns = 1000
	maxCells   = 50_000_000
)

const shrink = "Remove the rows and columns that the spec does not need"

// LineError is a mistake in a line of a table.
type LineError struct {
	Line int
	Err  error
}

func (e LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Read returns the table in a file, which may have no rows. needed names columns by which to recognize the header of a
// CSV file. If no line has any of them, the table has the most likely header and no rows, so that the caller can say
// which columns there are.
func Read(path string, needed []string) (*lookup.Table, error) {
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if !info.Mode().IsRegular() { // opening a pipe would block a reload
		return nil, errors.New("it is not a regular file")
	}
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return readUnchanged(f, path, needed)
}

type file interface {
	io.Reader
	Stat() (os.FileInfo, error)
}

// readUnchanged fails if another program writes to the file while it is read.
func readUnchanged(f file, path string, needed []string) (*lookup.Table, error) {
	before, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if before.Size() > maxBytes {
		return nil, fmt.Errorf("the file is larger than %d MiB, which is the limit for a lookup table. %s", maxBytes>>20, shrink)
	}
	table, broken := parse(io.LimitReader(f, maxBytes), path, needed)
	after, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if after.Size() != before.Size() || !after.ModTime().Equal(before.ModTime()) {
		return nil, errors.New("the file changed while it was being read. Write a new table under another name, and " +
			"rename it when it is complete")
	}
	if broken != nil {
		return nil, broken
	}
	return table.WithCache(new(sync.Map)), nil
}

func parse(r io.Reader, path string, needed []string) (*lookup.Table, error) {
	in, err := jsonlines.InUTF8(r)
	if err != nil {
		return nil, err
	}
	head, _ := in.Peek(4096) // the next read returns the error
	if err := refuseOtherFormats(head); err != nil {
		return nil, err
	}
	if csvrecords.IsJSON(head) {
		return parseJSON(in, path)
	}
	return parseCSV(in, path, needed)
}

func parseCSV(in *bufio.Reader, path string, needed []string) (*lookup.Table, error) {
	cells, err := csvrecords.OpenCells(in, needed)
	if err != nil {
		return nil, err
	}
	names, line := cells.Header()
	if err := checkSize(0, len(names)); err != nil {
		return nil, LineError{line, err}
	}
	if !slices.ContainsFunc(needed, func(name string) bool { return lookup.MayName(names, name) }) {
		return lookup.Of(path, names), nil
	}
	var b lookup.Builder
	for _, name := range names {
		b.AddColumn(name)
	}
	for {
		texts, line, err := cells.Next()
		if errors.Is(err, io.EOF) {
			return b.Table(path, cells.Notation()), nil
		}
		if err == nil {
			err = checkSize(b.Len()+1, len(names))
		}
		if err != nil {
			return nil, LineError{line, err}
		}
		b.AddRow(line, texts)
	}
}

func checkSize(rows, columns int) error {
	var limit string
	switch {
	case rows > maxRows:
		limit = words.Plural(maxRows, "row")
	case columns > maxColumns:
		limit = words.Plural(maxColumns, "column")
	case rows*columns > maxCells:
		limit = words.Plural(maxCells, "cell")
	default:
		return nil
	}
	return fmt.Errorf("the table has more than %s, which is the limit for a lookup table. %s", limit, shrink)
}
