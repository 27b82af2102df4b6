package display

import (
	"bufio"
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/aggrun/aggrun/pipeline/broker/results"
)

// This file prints results as CSV, which has a column for warnings only if some result has them. The heading comes
// first, so that has to be known in advance. Tail can read its topics twice for that. Eval cannot read its input twice,
// and holds its first results back instead.

// mostValuesHeld limits the values of the results that are held back, so that memory does not grow with the input.
const mostValuesHeld = 500_000

// CSV is a display that prints comma-separated values.
type CSV struct {
	rows  *results.CSV
	out   *bufio.Writer
	notes io.Writer

	holding    bool
	held       []results.Record
	valuesHeld int
	noted      map[string]bool // the lists of warnings that a note has named
}

// NewCSV returns a display that prints to out. Warnings that come too late to get a column are reported to notes.
func NewCSV(out, notes io.Writer) *CSV {
	buffered := bufio.NewWriterSize(out, 64<<10)
	return &CSV{rows: results.NewCSV(buffered, nil), out: buffered, notes: notes, noted: map[string]bool{}}
}

// ExpectWarnings adds the column for warnings. It has to be called before the first result is printed.
func (c *CSV) ExpectWarnings() { c.rows.ExpectWarnings() }

// Hold keeps results from being printed until one has warnings, too many are waiting, or Release is called.
func (c *CSV) Hold() { c.holding = true }

// Release prints the results that are held back, and ends Hold. It does nothing if there has been no result yet.
func (c *CSV) Release() error {
	if len(c.held) == 0 {
		return nil
	}
	held := c.held
	c.held = nil
	c.holding = false
	return writeAll(c, held)
}

// Fit adds the column for warnings if a result that is about to be written needs it.
func (c *CSV) Fit(r *results.Record) {
	if len(r.Warnings) > 0 {
		c.rows.ExpectWarnings()
	}
}

// Write implements Display.
func (c *CSV) Write(r *results.Record) error {
	if c.holding {
		return c.hold(r)
	}
	if err := c.rows.Write(r); err != nil {
		_ = c.Flush() // The rows before this one are valid, and the first error is the one to report.
		return err
	}
	if len(r.Warnings) > 0 && !c.rows.ShowsWarnings() {
		c.noteWarnings(r)
	}
	return nil
}

func (c *CSV) hold(r *results.Record) error {
	c.held = append(c.held, *r)
	c.valuesHeld += valuesIn(r)
	if len(r.Warnings) > 0 || c.valuesHeld >= mostValuesHeld {
		return c.Release()
	}
	return nil
}

// valuesIn counts the values of a result, including the elements of its arrays.
func valuesIn(r *results.Record) int {
	count := len(r.Values)
	for _, value := range r.Values {
		nested, _ := value.(json.RawMessage)
		count += bytes.Count(nested, []byte(","))
	}
	return count
}

// noteWarnings names the first result with each list of warnings.
func (c *CSV) noteWarnings(r *results.Record) {
	codes := strings.Join(r.Warnings, ",")
	if c.noted[codes] {
		return
	}
	c.noted[codes] = true
	fmt.Fprintf(c.notes, "note: the result of %s at %s has the warnings %q, and later ones may have them too. The CSV "+
		"heading was printed before that was known, so it has no column for them. Use --format json to see all warnings.\n",
		r.Topic, r.Middle().Format("2006-01-02T15:04:05.999Z"), codes)
}

// Flush implements Display. It does not print the results that are held back.
func (c *CSV) Flush() error { return c.out.Flush() }
