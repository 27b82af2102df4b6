package text

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file stores the text of a record in the columns of value, each in its form.

// decoder implements format.Decoder.
type decoder struct {
	columns  []column
	mistyped func(in format.Place, row int, found format.Mistype) // Request.Mistyped

	booleans bool // Request.Booleans

	// joins says that operations apply to value, which gets its column with the first number.
	joins bool
	// needsNumber says that operations are the only use of value, apart from where. Any other text that passes where is
	// then a bad record. Otherwise a topic full of "21,5" would give results without statistics, and no warning.
	needsNumber bool
}

type column struct {
	dest     []format.Dest // has one element
	isValue  bool          // any other field is always missing
	optional bool
}

// NewDecoder implements format.Schemaless.
func (of Records) NewDecoder(r format.Request) (format.Decoder, error) {
	d := &decoder{mistyped: r.Mistyped, booleans: r.Booleans}
	var isNamed, isString, hasJoined bool
	for _, c := range r.Columns {
		if !stream.InValue(c.Path) {
			continue
		}
		if err := format.CheckTime(c); err != nil {
			return nil, err
		}
		if stream.HasEvery(c.Path) { // Such a column holds the elements of an array, whatever its form.
			c.Form = stream.Text
		}
		isValue := strings.TrimPrefix(c.Path, stream.Outer) == format.BareField
		d.columns = append(d.columns, column{dest: []format.Dest{format.DestOf(c)}, isValue: isValue, optional: c.Optional})
		if c.Checked {
			continue
		}
		onlyFilters := r.OnlyInWhere != nil && r.OnlyInWhere(c.Path)
		isNamed = isNamed || isValue && !c.Optional && !onlyFilters
		isString = isString || isValue && c.Form == stream.Text
		hasJoined = hasJoined || isValue && c.Optional
	}
	// A stray line of digits in a log must not add statistics of value to the results.
	isTakenApart := of.derives && isString
	if r.Open != nil && !isTakenApart {
		isOperated, _ := r.Open(format.BareField, false)
		d.joins = isOperated && !hasJoined
		d.needsNumber = (isOperated || hasJoined) && !isNamed
	}
	return d, nil
}

// DecodeRun implements format.Decoder.
func (d *decoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	out := format.OutputOf(b)
	t := format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}
	for _, body := range bodies {
		used := len(out.Arena)
		err = d.record(&t, body)
		if err != nil {
			out.Arena = out.Arena[:used]
			break
		}
		t.Row++
		done++
	}
	b.Arena = out.Arena
	return done, err
}

func (d *decoder) record(t *format.Cursor, body []byte) error {
	if len(bytes.TrimSpace(body)) == 0 { // A blank line is no event.
		return format.ErrFiltered
	}
	if d.joins || d.needsNumber {
		v := scalarIn(body)
		if d.joins && d.isNumber(v) {
			return format.NewFields{format.BareField}
		}
		if d.needsNumber && !d.isNumber(v) && v.Class != format.ClassNull {
			return misfit(body, "a number")
		}
	}
	for i := range d.columns {
		c := &d.columns[i]
		v, err := d.valueFor(c, body, t.Row)
		if err != nil {
			return err
		}
		if err := t.Store(c.dest, &v); err != nil {
			return err
		}
	}
	return nil
}

// valueFor converts a text to what the form of a column takes.
func (d *decoder) valueFor(c *column, body []byte, row int) (format.Value, error) {
	missing := format.Value{Class: format.ClassNull}
	form := c.dest[0].Form
	switch {
	case !c.isValue || form == stream.Entries:
		return missing, nil
	case !c.optional && form != stream.Number && form != stream.Boolean:
		return format.Value{Class: format.ClassText, Text: body[:len(body):len(body)]}, nil
	}
	v := scalarIn(body)
	switch {
	case c.optional && !d.isNumber(v):
		if d.mistyped != nil && form == stream.Number {
			d.mistyped(format.Place{Slot: c.dest[0].Slot}, row, format.MistypeOf(body))
		}
		return missing, nil
	case form == stream.Boolean && v.Class != format.ClassBoolean:
		return v, misfit(body, "true or false")
	case v.Class == format.ClassText:
		return v, misfit(body, "a number")
	}
	return v, nil
}

// scalarIn returns the number or boolean that a text holds, null for a word such as NaN, and otherwise the text.
func scalarIn(body []byte) format.Value {
	switch string(bytes.TrimSpace(body)) {
	case "true":
		return format.Value{Class: format.ClassBoolean, Integer: 1}
	case "false":
		return format.Value{Class: format.ClassBoolean}
	}
	return format.NumberIn(format.Value{Class: format.ClassText, Text: body})
}

func (d *decoder) isNumber(v format.Value) bool { return format.IsPlain(v.Class, d.booleans) }

func misfit(body []byte, want string) error {
	return &format.FieldError{Path: format.BareField, Err: fmt.Errorf("%.40q is not %s", body, want)}
}
