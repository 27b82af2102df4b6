// Package csvrecords reads a CSV file with a header line and returns each row as a JSON object, so that `aggrun eval`
// can take tables as input. It accepts the dialects that databases, spreadsheets and `aggrun tail` write.
//
// Open detects the header and the separator (header.go). Reader.Next then splits a row into cells (rows.go) and
// converts the cells to JSON values (values.go). The event time may be in two columns (times.go), or in a column without
// a name (numbered.go).
//
// The package does not guess how numbers and dates are written. If a value can be read in two ways, such as 1,234 or
// 01/02/2026, it is read in the way that other values in the file prove to be right (conventions.go), and it is an
// error if no value settles the question. Reader.Notes reports the cells of a numeric column that could not be read as
// numbers, since they are missing from the results.
//
// The text must have been decoded by package textfile. Invalid UTF-8 or a NUL in a table is a *textfile.Error.
//
// OpenCells reads a lookup table in the same dialects, but leaves its cells as text (cells.go, notation.go).
package csvrecords

import (
	"bufio"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/report/words"
)

// Use is what a reader of the records takes a column for.
type Use uint8

// The uses of columns. If there are several, the later one counts.
const (
	Unnamed Use = iota
	Label       // a group or a string: 007 is not 7
	Value       // a number or a string, whichever it is: 5 USD is not 5 EUR
	Number
	Truth
	Time
)

// Options say what is known of a table.
type Options struct {
	Named   map[string]Use // the fields that are needed. Their columns may differ in case and punctuation
	Time    string         // the one of these that the header must have; may be ""
	Others  bool           // the numbers in other columns count too
	Certain bool           // it is a table, whatever its first line is
	Decimal string         // one of Decimals, or "" to find it out
	Dates   string         // one of DateOrders, or "" to find it out
}

// Reader reads the rows of a table.
type Reader struct {
	options Options
	rows    rows
	header  []string       // as it is written
	indexes map[string]int // of the header's columns, by the essence of their names
	columns []column       // the first least columns of the header, and then the event time if it is not one of them
	least   int            // cells in a row
	ofTail  bool           // aggrun tail wrote it

	time     []int    // the index of the time column, or those of the date and the time of day
	first    []string // the first row of data
	hasClock bool     // a value of the time column was more than a date
	byDay    bool     // the time of day makes no difference to the results
	fullTime string   // the value of --time that would add a time of day to the dates

	dataLine       int // where the data begins, if lines other than titles were skipped to get there
	wordsLine      int // the first row of mere words that follows data
	doubtfulHeader int // wordsLine, once more data has followed it

	ahead      []row
	bytesAhead int      // the memory of these rows
	file       evidence // of all columns
	object     []byte
	skipped    int // lines before the header
	short      shortRows

	isPastUnits bool     // the rows of units, if any, have been skipped
	unitLines   []string // those that were skipped as rows of units
	leading     []row    // the rows that were read to recognize them, and have not been examined yet
}

// Record is a row.
type Record struct {
	Line  int
	Value []byte // valid until the next row is read
	Key   []byte // only aggrun tail writes one
	Bad   string // why the row has no value
}

// Next returns the next row. The error is io.EOF after the last one.
func (r *Reader) Next() (Record, error) {
	row := r.take()
	record := Record{Line: row.line, Bad: row.bad}
	if row.err != nil || record.Bad != "" {
		return record, row.err
	}
	if r.ofTail && row.cells[1].text != "" {
		record.Key = []byte(r.unescaped(row.cells[1].text))
	}
	r.object = append(r.object[:0], '{')
	for i := range r.columns {
		if err := r.appendMember(&r.columns[i], row.cells[i], row.line); err != nil {
			return record, fmt.Errorf("column %s: %w", r.columns[i].name, err)
		}
	}
	r.object = append(r.object, '}')
	record.Value = r.object
	return record, nil
}

func (r *Reader) appendMember(c *column, from cell, line int) error {
	if c.name == "" {
		return nil
	}
	value, err := r.valueOf(c, from, line)
	if value == "" || err != nil {
		return err
	}
	c.filled = true
	if len(r.object) > 1 {
		r.object = append(r.object, ',')
	}
	r.object = append(append(append(r.object, c.quoted...), ':'), value...)
	return nil
}

// misfit says why the cells of a row cannot be told to their columns.
func (r *Reader) misfit(row row) string {
	if len(row.cells) >= r.least && !slices.ContainsFunc(row.cells[min(len(row.cells), len(r.header)):], cell.filled) {
		return ""
	}
	return fmt.Sprintf("the header has %d columns, but this row has %d; a cell that contains %q must be quoted",
		len(r.header), len(row.cells), r.rows.separator)
}

// take returns the next row of data.
func (r *Reader) take() row {
	if len(r.ahead) == 0 {
		r.readAhead()
	}
	first := r.ahead[0]
	if first.err == nil {
		r.ahead[0] = row{}
		r.ahead = r.ahead[1:]
		r.bytesAhead -= first.memory()
	}
	return first
}

// readAhead reads one more row of data, and learns from it. It reports false after the last one.
func (r *Reader) readAhead() bool {
	if n := len(r.ahead); n > 0 && r.ahead[n-1].err != nil {
		return false
	}
	row := r.nextRow()
	if row.err == nil {
		row.err = r.examine(&row)
	}
	r.ahead = append(r.ahead, row)
	r.bytesAhead += row.memory()
	return true
}

// examine checks a new row and learns from it. Afterwards the row is either bad, or has a cell for each of r.columns.
func (r *Reader) examine(row *row) error {
	if len(row.cells) < r.least && r.hasTime(row.cells) {
		if err := r.short.fill(row, len(r.header), r.rows.separator); err != nil {
			row.bad = err.Error()
		}
	}
	if err := r.watchHeaders(*row); err != nil {
		return err
	}
	row.bad = cmp.Or(row.bad, r.misfit(*row))
	if row.bad != "" {
		return nil
	}
	if len(r.columns) > r.least {
		time := row.cells[r.time[0]]
		if len(r.time) == 2 {
			time = joinedTime(time, row.cells[r.time[1]])
		}
		row.cells = append(row.cells[:r.least], time)
	}
	r.learn(*row)
	return r.watchTime(row.cells)
}

// Needed returns the fields of Options.Named that the table has columns for.
func (r *Reader) Needed() map[string]Use {
	needed := map[string]Use{}
	for _, c := range r.columns {
		if c.use != Unnamed {
			needed[c.name] = c.use
		}
	}
	return needed
}

// IgnoreTimeOfDay says that the results are the same at whatever time of its day a row is counted. Notes then has no
// warning about a time column with only dates.
func (r *Reader) IgnoreTimeOfDay() { r.byDay = true }

// Notes returns what whoever reads the results has to know about the rows so far.
func (r *Reader) Notes() (notes []string) {
	if r.skipped > 0 {
		notes = append(notes, fmt.Sprintf("the header is on line %d, so the lines before it were skipped", r.skipped+1))
	}
	if r.dataLine > 0 {
		notes = append(notes, fmt.Sprintf("the data begins on line %d, since no earlier line has a time", r.dataLine))
	}
	if n := len(r.unitLines); n > 0 {
		notes = append(notes, fmt.Sprintf(words.Choose(n, "line %s has neither a time nor a number, so it was skipped as a row of units",
			"lines %s have neither a time nor a number, so they were skipped as rows of units"), words.List(r.unitLines, mostUnitRows)))
	}
	if r.doubtfulHeader > 0 {
		notes = append(notes, fmt.Sprintf("warning: line %d looks like another header, but the rows after it were read "+
			"with the columns of the first one. If a new table begins there, put it in a file of its own", r.doubtfulHeader))
	}
	if r.short.count > 0 {
		notes = append(notes, fmt.Sprintf("line %d has fewer cells than the header, so its last columns were read as "+
			"empty (%s)", r.short.firstLine, words.Plural(r.short.count, "such row")))
	}
	if r.fullTime != "" && !r.hasClock && !r.byDay {
		notes = append(notes, fmt.Sprintf("warning: column %s has only dates, so all rows were counted at midnight. "+
			"To add the time of day from another column, use `--time %s`", r.options.Time, r.fullTime))
	}
	notes = append(notes, r.assumedDecimal()...)
	for _, c := range r.columns {
		for _, note := range r.notesOf(c) {
			notes = append(notes, "column "+c.name+": "+note)
		}
	}
	return notes
}

func (r *Reader) notesOf(c column) []string {
	notes := slices.Concat(
		c.decimal.doubts(c.own.decimal, r.file.decimal, r.options.Decimal, "--decimal"),
		c.dates.doubts(c.own.dates, r.file.dates, r.options.Dates, "--dates"))
	if c.use != Unnamed && !c.filled && r.first != nil {
		notes = append(notes, "no row has a value in this column")
	}
	if c.intervals.example != "" {
		notes = append(notes, fmt.Sprintf("%.40q looks like an interval, but its end was read as a UTC offset, "+
			"which puts rows in the wrong windows. Keep only the start of each interval", c.intervals.example))
	}
	notes = append(notes, r.amountNotes(c)...)
	if c.warning != "" {
		notes = append(notes, c.warning)
	}
	if c.strings > 0 && (c.numbers > 0 || c.nearly) {
		notes = append(notes, fmt.Sprintf("%d of %d values are not numbers and are not aggregated, such as %.40q in line %d", c.strings, c.strings+c.numbers, c.example, c.exampleLine))
	}
	return notes
}

// Open returns a reader if a text is a table. If it is not, rest has the whole text. It reads no more
// than it needs to tell, so in may be a pipe.
func Open(in *bufio.Reader, o Options) (table *Reader, rest io.Reader, err error) {
	r := &Reader{options: o, rows: rows{in: in}}
	seen, err := r.findHeader()
	if errors.Is(err, errNoTable) {
		return nil, io.MultiReader(strings.NewReader(seen), in), nil
	}
	if bad := textfile.Check([]byte(seen), 1); bad != nil { // This is also the likely cause if no header was found.
		return nil, nil, bad
	}
	if err != nil {
		return nil, nil, err
	}
	return r, nil, r.nameColumns()
}

func quoted(text string) string {
	encoded, _ := json.Marshal(text) // every string can be encoded
	return string(encoded)
}
