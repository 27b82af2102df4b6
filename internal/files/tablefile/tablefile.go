// Package tablefile reads a lookup table from a file in CSV, JSON or YAML, with the readers of `aggrun eval`. The content
// decides the format, except that YAML is known by the name of the file, because almost any text is valid YAML.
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

	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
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

func (e LineError) Unwrap() error { return e.Err }

// Options say what one lookup knows about a file.
type Options struct {
	// Needed names columns by which to recognize the header of a CSV file, or a JSON object that is a row.
	Needed []string
	// Read names columns whose values the pipeline uses. They show at which level of a JSON object the rows are.
	Read []string
	// Encoding is "" or a name that textfile.CheckEncoding accepts.
	Encoding string
}

// Reading is the table that some Options have found in a file.
type Reading struct {
	*lookup.Table
	// Suits reports whether other options with the same encoding find the same rows, so that lookups can share them.
	Suits func(Options) bool
	// standsIn implements StandsIn. It is nil unless the rows are the entries of a section.
	standsIn func(Options) bool
}

// StandsIn reports whether the rows are a section that has the columns of some options, while these do not single out any.
func (r *Reading) StandsIn(o Options) bool { return r.standsIn != nil && r.standsIn(o) }

// forAll returns the Reading of a file whose rows do not depend on the options.
func forAll(table *lookup.Table, err error) (*Reading, error) {
	return &Reading{Table: table, Suits: func(Options) bool { return true }}, err
}

// Read returns the table in a file, which may have no rows. If no line of a CSV file has any of the needed columns, the
// table has the most likely header and no rows, so that the caller can say which columns there are. A lookup has to pass
// the table through WithKey.
func Read(path string, o Options) (*Reading, error) {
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
	return readUnchanged(f, path, o)
}

type file interface {
	io.Reader
	Stat() (os.FileInfo, error)
}

// readUnchanged fails if another program writes to the file while it is read.
func readUnchanged(f file, path string, o Options) (*Reading, error) {
	before, err := f.Stat()
	if err != nil {
		return nil, err
	}
	if before.Size() > maxBytes {
		return nil, fmt.Errorf("the file is larger than %d MiB, which is the limit for a lookup table. %s", maxBytes>>20, shrink)
	}
	found, broken := parse(io.LimitReader(f, maxBytes), path, o)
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
	found.Table = found.WithCache(new(sync.Map))
	return found, nil
}

func parse(r io.Reader, path string, o Options) (*Reading, error) {
	text, err := textfile.Open(r, o.Encoding)
	if err != nil {
		return nil, err
	}
	found, err := parseUTF8(text.Reader, path, o)
	if bad, ok := errors.AsType[*textfile.Error](err); ok {
		return nil, LineError{bad.Line, fmt.Errorf("%w%s", bad, text.Remedy("the encoding of the lookup"))}
	}
	if err != nil {
		return nil, err
	}
	if line, doubt := text.Doubt("the encoding of the lookup"); doubt != "" {
		found.Table = found.WithEncodingDoubt(&lookup.Doubt{Line: line, Msg: "The file " + doubt})
	}
	return found, nil
}

func parseUTF8(in *bufio.Reader, path string, o Options) (*Reading, error) {
	head, _ := in.Peek(4096) // the next read returns the error
	if err := refuseOtherFormats(head); err != nil {
		return nil, err
	}
	switch {
	case csvrecords.IsJSON(head):
		return parseJSON(in, path, o)
	case isYAML(path):
		return parseYAML(in, path, o)
	}
	commentLine := commentBeforeJSON(head)
	found, err := parseCSV(in, path, o.Needed)
	if commentLine > 0 && (err != nil || found.Len() == 0) { // A CSV file may have any titles above its header.
		return nil, LineError{commentLine, errors.New("the file is not valid JSON, which has no comments. Remove them")}
	}
	return found, err
}

func parseCSV(in *bufio.Reader, path string, needed []string) (*Reading, error) {
	cells, err := csvrecords.OpenCells(in, needed)
	if err != nil {
		return nil, err
	}
	table, err := tableOfCells(cells, path, needed)
	names, _ := cells.Header()
	return &Reading{Table: table, Suits: func(o Options) bool {
		return cells.IsHeaderFor(o.Needed) && namesAny(names, o.Needed) == namesAny(names, needed)
	}}, err
}

func tableOfCells(cells *csvrecords.Cells, path string, needed []string) (*lookup.Table, error) {
	names, line := cells.Header()
	if err := checkSize(0, len(names)); err != nil {
		return nil, LineError{line, err}
	}
	if !namesAny(names, needed) {
		return lookup.Of(path, names), nil
	}
	var b lookup.Builder
	for _, name := range names {
		b.AddColumn(name)
	}
	for {
		texts, line, err := cells.Next()
		if errors.Is(err, io.EOF) {
			return b.Table(path, cells.Notation()).WithShortRows(cells.ShortRows()), nil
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

func namesAny(header, needed []string) bool {
	return slices.ContainsFunc(needed, func(name string) bool { return lookup.MayName(header, name) })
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
