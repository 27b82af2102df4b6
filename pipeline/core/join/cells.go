package join

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file converts a whole column of a table when a plan is compiled, so that a bad cell is found before any record is
// read, and a record only has to copy its value.

// Form is how the cells of a column are read.
type Form uint8

// The forms. Those before Text give numbers. Their values are part of hashes that checkpoints store (history.go).
const (
	Number       Form = iota // a number, or seconds since the epoch if the column has times
	Rest                     // what Number loses of a large integer or of a time
	Float                    // 0, because no cell is a float of 32 bits
	Boolean                  // 1 or 0
	Presence                 // 1 unless the cell is empty
	Text                     // the cell as it is
	StandardText             // like Text, but with numbers as in JSON and dates in ISO 8601
	TextValue                // Text as a group value
	NumberValue              // Number as a group value
	LenientValue             // like NumberValue, but a cell that holds no number is missing instead of a mistake
)

// Cells is a column of a table in one form. Row r is at the index r+1, and index 0 has the missing value for None.
type Cells struct {
	numbers []float64 // nil if all are 0
	// A row has the text texts[bounds[code]:bounds[code+1]], and code 0 is missing. Equal cells share a code, so the names
	// of a few sites stay in the processor's cache however many meters there are.
	codes  []uint32
	bounds []uint32
	texts  []byte

	hasEmpty bool
}

// mostSharedTexts bounds the memory that it takes to find equal cells. Later texts are stored for each of their rows.
const mostSharedTexts = 1 << 16

// NewCells reads a column of a table.
func NewCells(t *lookup.Table, column int, form Form, zone Zone) (*Cells, []Mistake) {
	return shared(t, fmt.Sprint("cells ", column, form, zone.Name), func(wrong *mistakes) *Cells {
		r := reader{form: form, zone: zone, wrong: wrong}
		switch {
		case form == Float:
			return &Cells{}
		case form == Rest:
			return r.rests(t, column)
		case form < Text:
			return r.numbers(t, column)
		case form == StandardText:
			r.hasNumbers = hasPlainNumber(t, column)
		}
		return r.texts(t, column)
	})
}

// reader reads the cells of one column, in the order of the rows.
type reader struct {
	form  Form
	zone  Zone
	wrong *mistakes
	// The first valid cell decides whether the column has numbers or times. So a price that a spreadsheet has turned into
	// a date is a mistake, and not a price of billions.
	hasNumbers, hasTimes bool
}

func (r *reader) numbers(t *lookup.Table, column int) *Cells {
	numbers := slices.Repeat([]float64{math.NaN()}, t.Len()+1)
	for row := range t.Len() {
		switch c := (cell{t, row, column}); {
		case c.text() == "":
		case r.form == Presence:
			numbers[row+1] = 1
		default:
			numbers[row+1] = r.number(c).x
		}
	}
	return &Cells{numbers: numbers, hasEmpty: slices.ContainsFunc(numbers[1:], math.IsNaN)}
}

func (r *reader) rests(t *lookup.Table, column int) *Cells {
	rests := make([]float64, t.Len()+1)
	for row := range t.Len() {
		rests[row+1] = r.number(cell{t, row, column}).rest
	}
	if !slices.ContainsFunc(rests, func(rest float64) bool { return rest != 0 }) {
		return &Cells{}
	}
	return &Cells{numbers: rests}
}

// number returns the number of a cell. It is NaN if there is none.
func (r *reader) number(c cell) exact {
	n, err := r.parse(c)
	if err == nil {
		return n
	}
	if r.form != LenientValue && !c.isBlank() {
		r.wrong.add(c.row, "%v", err)
	}
	return exact{x: math.NaN()}
}

func (r *reader) parse(c cell) (exact, error) {
	switch {
	case r.form == Boolean:
		return c.boolean()
	case r.hasTimes:
		return c.seconds(r.zone)
	case r.hasNumbers || r.form == LenientValue:
		return c.number()
	}
	n, notNumber := c.number()
	if notNumber == nil {
		r.hasNumbers = !math.IsNaN(n.x) && !math.IsInf(n.x, 0) // A column of times may have infinity too.
		return n, nil
	}
	if _, ambiguous := c.table.TimeText(c.row, c.column); ambiguous != nil {
		return n, ambiguous
	}
	n, notTime := c.seconds(r.zone)
	if notTime != nil {
		return n, notNumber
	}
	r.hasTimes = true
	return n, nil
}

func (r *reader) texts(t *lookup.Table, column int) *Cells {
	cells := &Cells{codes: make([]uint32, t.Len()+1), bounds: []uint32{0, 0}}
	known := map[string]uint32{"": 0}
	for row := range t.Len() {
		c := cell{t, row, column}
		code, ok := known[c.text()]
		if !ok {
			before := len(cells.texts)
			cells.texts = r.appendText(cells.texts, c)
			if len(cells.texts) == before {
				continue
			}
			code = uint32(len(cells.bounds) - 1)
			cells.bounds = append(cells.bounds, uint32(len(cells.texts)))
			if len(known) < mostSharedTexts {
				known[c.text()] = code
			}
		}
		cells.codes[row+1] = code
	}
	cells.hasEmpty = slices.Contains(cells.codes[1:], 0)
	return cells
}

// appendText appends the value of a cell, or nothing if it has none.
func (r *reader) appendText(dst []byte, c cell) []byte {
	switch r.form {
	case Text:
		return append(dst, c.text()...)
	case TextValue:
		return stream.AppendKeyText(dst, c.text())
	case StandardText:
		text, err := r.standardText(c)
		if err != nil {
			r.wrong.add(c.row, "%v", err)
		}
		return append(dst, text...)
	}
	n := r.number(c)
	if math.IsNaN(n.x) {
		return dst
	}
	return stream.AppendKeySum(dst, n.x, n.rest)
}

// standardText converts a number or a date. The cell 45000 is refused as a spreadsheet's count of days, unless the column
// has other numbers.
func (r *reader) standardText(c cell) (string, error) {
	if !r.hasNumbers {
		if date, err := c.table.TimeText(c.row, c.column); err != nil || date != c.text() {
			return date, err
		}
	}
	return c.standardNumber()
}

// hasPlainNumber reports whether a column has no dates to convert, and a number that cannot be a count of days.
func hasPlainNumber(t *lookup.Table, column int) (found bool) {
	for row := range t.Len() {
		date, notDate := t.TimeText(row, column)
		if notDate == nil && date != t.Cell(row, column) {
			return false
		}
		if notDate == nil && !found {
			x, _ := t.Number(row, column)
			found = !math.IsNaN(x)
		}
	}
	return found
}

// HasEmpty reports whether a row has no value, because its cell is empty or has a word such as N/A in place of a number.
func (c *Cells) HasEmpty() bool { return c.hasEmpty }

// Numbers returns the numbers of some rows in the memory of buf.
func (c *Cells) Numbers(buf []float64, rows []int32) []float64 {
	numbers := resize(buf, len(rows))
	if c.numbers == nil {
		clear(numbers)
		return numbers
	}
	for i, row := range rows {
		numbers[i] = c.numbers[row+1]
	}
	return numbers
}

// Texts returns the texts or group values of some rows in the memory of buf. They are nil for None.
func (c *Cells) Texts(buf [][]byte, rows []int32) [][]byte {
	texts := resize(buf, len(rows))
	var codes [stride]uint32
	for from := 0; from < len(rows); from += stride {
		some := rows[from:min(from+stride, len(rows))]
		for i, row := range some { // These reads miss the cache, so they have their own loop (probe.go).
			codes[i] = c.codes[row+1]
		}
		for i, code := range codes[:len(some)] {
			var text []byte
			if code != 0 {
				text = slices.Clip(c.texts[c.bounds[code]:c.bounds[code+1]])
			}
			texts[from+i] = text
		}
	}
	return texts
}
