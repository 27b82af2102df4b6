package influx

import (
	"fmt"
	"math"
	"strconv"

	"github.com/aggrun/aggrun/functions"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// This file stores the values of a line in columns. The forms take them as they take those of plain JSON:
// a string that holds a number counts as one, unless the column is optional. Such a field has further
// columns for its numeric strings, which take no tags.

// path is a name that columns read.
type path struct {
	columns  []format.Dest
	optional []bool        // by column
	joined   bool          // one of them is
	numbers  bool          // there is one column, and its form is Number
	quoted   []format.Dest // the columns that take only numeric strings
	arrays   []int         // the slots of columns that have all elements: no line has an array
	ignored  uint          // how often optional columns have ignored a value that could be aggregated

	found int // in the current line: the index of an entry, none, inMeasurement or inTime
}

func (p *path) add(c stream.Column) {
	if stream.HasEvery(c.Path) && !c.Optional {
		p.arrays = append(p.arrays, c.Slot)
	} else if c.Quoted {
		p.quoted = append(p.quoted, format.DestOf(c))
	} else {
		p.columns = append(p.columns, format.DestOf(c))
		p.optional, p.joined = append(p.optional, c.Optional), p.joined || c.Optional
	}
	p.numbers = len(p.columns) == 1 && p.columns[0].Form == stream.Number && p.arrays == nil && p.quoted == nil
}

// store stores what a line has at a path. If it has nothing there, e is zero.
func (d *decoder) store(at *format.Cursor, p *path, e *entry) error {
	absent := e.kind == lineprotocol.Unknown
	if p.numbers && absent {
		at.Numbers[p.columns[0].Slot][at.Row] = math.NaN()
		return nil
	}
	for _, slot := range p.arrays {
		at.Out.Texts[slot][at.Row] = nil
	}
	if p.quoted != nil {
		v := format.Value{Class: format.ClassNull}
		if e.kind == lineprotocol.String && p.found >= d.line.tags && isQuoted(e) {
			v = e.valueIn(stream.Number)
		}
		if err := at.Store(p.quoted, &v); err != nil {
			return err
		}
	}
	for i := range p.columns {
		c, v := &p.columns[i], format.Value{Class: format.ClassNull}
		switch {
		case absent && c.Form == stream.Time && p == d.time:
			continue // the row keeps the record's timestamp
		case absent && c.Form == stream.Time:
			return fmt.Errorf("the line has no tag or field %s; to use the line's own timestamp, remove the time setting from the source", c.Path)
		case absent:
		case p.optional[i] && !d.isNumber(e):
			d.noteIgnored(p)
			d.noteMistyped(p, c, e, at.Row)
		default:
			if v = e.valueIn(c.Form); v.Class != format.ClassNull && !format.Classes[v.Class].Forms.Has(c.Form) || c.Form == stream.Entries {
				return fmt.Errorf("field %s: %.40s is not %s", c.Path, e.appendJSON(nil), wants[c.Form])
			}
		}
		if err := at.Store(p.columns[i:i+1], &v); err != nil {
			return err
		}
	}
	return nil
}

// valueAt returns the value at a place of the current line.
func (d *decoder) valueAt(place int) entry {
	switch place {
	case none:
		return entry{}
	case inMeasurement:
		return entry{kind: lineprotocol.String, text: d.line.measurement}
	case inTime:
		return entry{kind: lineprotocol.Int, whole: d.line.time}
	}
	return d.line.entries[place]
}

// wants describes what the forms take that can refuse a value.
var wants = map[stream.Form]string{
	stream.Number: "a number", stream.Rest: "a number", stream.Boolean: "true or false", stream.Time: "a time", stream.Entries: "an object",
}

// isNumber reports whether an optional column takes a value.
func (d *decoder) isNumber(e *entry) bool {
	return e.kind != lineprotocol.Unknown && e.kind != lineprotocol.String && (e.kind != lineprotocol.Bool || d.request.Booleans)
}

// isQuoted reports whether a value is a string that holds a number.
func isQuoted(e *entry) bool {
	return e.kind == lineprotocol.String && format.KindOfString(e.text) == stream.LeafQuoted
}

// blankCount removes count from the optional columns of a row, which is one of aggrun's own results.
func (d *decoder) blankCount(row int, b *stream.Batch) {
	for _, c := range d.request.Columns {
		if c.Optional && c.Path == stream.CountField {
			b.Numbers[c.Slot][row] = math.NaN()
		}
	}
}

// valueIn returns the value for a column of some form.
func (e *entry) valueIn(form stream.Form) format.Value {
	long := e.kind == lineprotocol.Uint && uint64(e.whole) > math.MaxInt64
	switch {
	case e.kind == lineprotocol.String && form == stream.Number:
		return format.NumberIn(format.Value{Class: format.ClassText, Text: e.text})
	case e.kind == lineprotocol.String:
		return format.Value{Class: format.ClassText, Text: e.text}
	case form == stream.Text:
		return format.Value{Class: format.ClassText, Text: e.appendJSON(nil)}
	case long && form == stream.Key: // as a double, it would share a group with its neighbours
		return format.Value{Class: format.ClassText, Text: strconv.AppendUint(nil, uint64(e.whole), 10)}
	case long:
		return format.Value{Class: format.ClassNumber, Number: float64(uint64(e.whole)), Integer: int64(functions.Rest(uint64(e.whole)))}
	case e.kind == lineprotocol.Float:
		return format.Value{Class: format.ClassNumber, Number: e.number}
	case e.kind == lineprotocol.Bool:
		return format.Value{Class: format.ClassBoolean, Integer: e.whole}
	}
	return format.Value{Class: format.ClassInteger, Integer: e.whole}
}

// noteIgnored tells of a field that is a number in other lines: the first, second, fourth, eighth... time.
func (d *decoder) noteIgnored(p *path) {
	if p.found < d.line.tags || d.request.Ignored == nil {
		return
	}
	if p.ignored++; p.ignored&(p.ignored-1) == 0 {
		d.request.Ignored(d.line.appendJSON(nil))
	}
}

// noteMistyped tells of a string or a boolean in an optional column. A tag with the name of a field does not count.
func (d *decoder) noteMistyped(p *path, c *format.Dest, e *entry, row int) {
	if p.found < d.line.tags || c.Form != stream.Number || d.request.Mistyped == nil {
		return
	}
	found := format.Boolean
	if e.kind == lineprotocol.String {
		found = format.MistypeOf(e.text)
	}
	d.request.Mistyped(format.Place{Slot: c.Slot}, row, found)
}
