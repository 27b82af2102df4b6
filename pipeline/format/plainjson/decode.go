package plainjson

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/timestring"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file fills columns from JSON records. They have no schema, so each value has
// its own type. Package scan finds the values, and the forms treat them like those
// of Avro.

// Decoder reads the wanted columns of JSON records. It remembers what records look
// like, so only one goroutine may use it.
type Decoder struct {
	scanner  *scan.Scanner
	fields   []field                                              // by index of the scanner's paths
	within   string                                               // the path of the object in which names begin; "": the record
	tell     func(body []byte)                                    // Request.Ignored
	mistyped func(in format.Place, row int, found format.Mistype) // Request.Mistyped
	around   bool                                                 // Request.Around
	bare     bareRule
	rows     rows
	results  resultRule
}

// field says where the value at a path goes.
type field struct {
	number   int  // the slot, if there is one column and its form is Number; else -1
	numbers  bool // all its columns have that form
	columns  []format.Dest
	optional []bool // by column
	joined   bool   // one of them is
	inner    bool   // optional columns take numbers in objects too
	asArray  bool   // an array in the place of the number is aggregated too, so it is no mistake
	booleans bool   // optional columns take booleans too
	ignored  uint   // how often they have ignored a value that could be aggregated

	quoted  []format.Dest // the columns that take only numeric strings
	every   []elements    // the columns of its elements
	members scan.Members  // reads all its entries

	// convertsQuoted is set while the elements of an array are read in which numeric strings count.
	convertsQuoted bool
	// encoded is the string that the record has here, while unwrap reads the object in it. Otherwise it is nil.
	encoded []byte
}

// NewDecoder makes a decoder for a request. A path leads through objects and elements of arrays, and
// also matches the key that is spelt like it. Unless a column is optional, a string that holds a number
// counts as one, and a value that the form does not take makes the record bad.
//
// The object at Within may be written as a string. If it is null, the record's error is ErrNothing.
func NewDecoder(r format.Request) (*Decoder, error) {
	d, err := newDecoder(r)
	if err != nil {
		return nil, err
	}
	return d, d.rows.prepare(r)
}

// newDecoder makes a decoder that cannot split records.
func newDecoder(r format.Request) (*Decoder, error) {
	within, want, open := r.Within, r.Columns, r.Open
	if r.Around {
		within = ""
	}
	d := &Decoder{within: within, tell: r.Ignored, mistyped: r.Mistyped, around: r.Around && r.Within != "", bare: bareRuleOf(r)}
	var paths []string
	around := scan.Envelope{Within: within, Outer: map[int]bool{}, Absent: map[int]bool{}}
	declared, undeclared := map[string]int{}, map[string]int{} // indexes in paths, by name
	joined := map[string]bool{}
	arrays := openArrays{opens: r.OpenArray, takesQuoted: r.OpenQuoted != nil, joined: map[arrayColumn]bool{}}
	for _, w := range want {
		if !stream.InValue(w.Path) {
			continue
		}
		if err := format.CheckTime(w); err != nil {
			return nil, err
		}
		array, _, every := strings.Cut(w.Path, stream.Every)
		name, outer := fromBase(within, array)
		indexes := declared
		if w.Undeclared {
			indexes = undeclared
		}
		at, ok := indexes[name]
		if !ok {
			at, indexes[name] = len(paths), len(paths)
			paths, d.fields = append(paths, strings.TrimPrefix(name, stream.Outer)), append(d.fields, field{})
			around.Outer[at], around.Absent[at] = outer, w.Undeclared
		}
		f := &d.fields[at]
		if every {
			f.number, f.every = -1, append(f.every, arrays.add(w, name))
			continue
		}
		if w.Optional && name == stream.CountField {
			d.results.slots = append(d.results.slots, w.Slot)
		}
		if w.Optional && open != nil {
			f.inner, _ = open(name, true)
		}
		if w.Quoted {
			f.number = -1
			f.quoted = append(f.quoted, format.DestOf(w))
			continue
		}
		f.booleans = r.Booleans
		f.columns = append(f.columns, format.DestOf(w))
		f.optional, f.joined = append(f.optional, w.Optional), f.joined || w.Optional
		if joined[name] = joined[name] || w.Optional; w.Optional && open != nil {
			f.asArray = arrays.takes(name, f.inner && strings.Contains(name, "."))
		}
		f.numbers = w.Form == stream.Number && (f.numbers || len(f.columns) == 1)
		if f.number = -1; len(f.columns)+len(f.every)+len(f.quoted) == 1 && w.Form == stream.Number {
			f.number = w.Slot
		}
	}
	if r.SkipsCountOfResults {
		paths = d.results.findWindowSize(paths, declared)
	}
	if open == nil {
		d.scanner = around.New(paths, nil)
		return d, nil
	}
	around.Wider = scan.Wider{Booleans: r.Booleans, Array: arrays.isNew, Quoted: quotedNews(r)}
	d.scanner = around.New(paths, func(path string, inner bool) (number, inside bool) {
		number, inside = open(path, inner)
		return number && !joined[path] && stream.CanJoin(path), inside
	})
	return d, nil
}

// fromBase returns a path from where names begin, if it leads there. Otherwise it is outer, and keeps
// its $record.
func fromBase(within, path string) (name string, outer bool) {
	rest, outer := strings.CutPrefix(path, stream.Outer)
	if !outer || within == "" {
		return rest, false
	}
	if inner, ok := strings.CutPrefix(rest, within+"."); ok {
		return inner, false
	}
	return path, true
}

// DecodeRun reads records into the rows of b from row on, like Decoder.DecodeRun.
// It stops at the first record that fails, and returns the number of records before
// it.
func (d *Decoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	out := format.OutputOf(b)
	t := format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}
	for done < len(bodies) && err == nil {
		used := len(out.Arena)
		if err = d.record(&t, bodies[done]); err != nil {
			out.Arena = out.Arena[:used]
			break
		}
		t.Row++
		done++
	}
	b.Arena = out.Arena
	return done, err
}

func (d *Decoder) record(t *format.Cursor, body []byte) error {
	if len(body) > 0 && body[0] != '{' && d.within == "" && isBare(body) {
		return d.bareRecord(t, body)
	}
	values, err := d.scanner.Scan(body)
	if err != nil && isLineOfText(body) {
		return fmt.Errorf("%w; if the topic has plain text, write `format: text` in its source", err)
	}
	if err != nil {
		return err
	}
	if d.around && d.rows.sharesArrays(body) {
		return format.ErrSeveral
	}
	if d.within != "" {
		if base := d.scanner.Base(); base.Kind != scan.Nest {
			return d.unwrap(t, body, base, values)
		}
	}
	news := d.scanner.News()
	isResult := d.results.isResult(values)
	if isResult {
		news = format.NewFields(news).WithoutCount()
	}
	if len(news) > 0 {
		return format.NewFields(slices.Clone(news))
	}
	for i := range d.fields {
		f, v := &d.fields[i], &values[i]
		if f.number >= 0 && v.Kind <= scan.Number && (!v.Inner || f.inner) {
			t.Numbers[f.number][t.Row] = v.Number
			continue
		}
		if f.quoted != nil {
			if err := storeQuoted(t, f, v, body); err != nil {
				return err
			}
			if len(f.columns)+len(f.every) == 0 {
				continue
			}
		}
		if storeUsual(t, f, v, body) {
			continue
		}
		if err := store(t, f, v, body); err != nil {
			return err
		}
		if f.joined && f.ignores(v, body) {
			d.noteIgnored(f, v, body, t.Row)
		}
		for i := range f.every {
			d.noteIgnoredElements(f, &f.every[i], v, body, t.Row)
		}
	}
	if isResult {
		d.results.blankCount(t)
	}
	return nil
}

// ignores reports whether a value other than null is left out of the operations of a field that has joined.
func (f *field) ignores(v *scan.Value, body []byte) bool {
	switch v.Kind {
	case scan.Boolean:
		return !f.booleans
	case scan.Nest:
		isEmpty := firstInArray(body[v.Start:]) == ']'
		isRead := slices.ContainsFunc(f.every, func(e elements) bool { return e.hadNumberOrNull })
		return !f.asArray || !isEmpty && !isRead
	}
	return v.Kind == scan.Text
}

// unwrap reads a record that has no object where names begin. A text there, or on the way, may hold an
// object: then it is read in the text's place. Columns that want a string there still get the text, so that where can
// tell such records from those with a plain line. values is what the scanner has found in body.
func (d *Decoder) unwrap(t *format.Cursor, body []byte, base scan.Value, values []scan.Value) error {
	switch base.Kind {
	case scan.Missing:
		return format.ErrNothing
	case scan.Text:
		from := len(t.Out.Arena)
		t.Out.Arena = scan.Unescape(append(t.Out.Arena, body[:base.Start-1]...), body[base.Start:base.End])
		text := slices.Clip(t.Out.Arena[from+base.Start-1:])
		if inner := bytes.TrimSpace(text); len(inner) > 0 && objectEnd(inner) == len(inner) {
			isBase := func(v scan.Value) bool { return v.Kind == scan.Text && v.Start == base.Start }
			if i := slices.IndexFunc(values, isBase); i >= 0 {
				d.fields[i].encoded = text
				defer func() { d.fields[i].encoded = nil }()
			}
			t.Out.Arena = append(t.Out.Arena, body[base.End+1:]...)
			return d.record(t, t.Out.Arena[from:len(t.Out.Arena):len(t.Out.Arena)])
		}
	}
	return d.rows.errNoObject
}

// store stores a value in its columns, each in its form.
func store(t *format.Cursor, f *field, found *scan.Value, body []byte) error {
	for i := range f.every {
		if err := every(t, &f.every[i], found, body); err != nil {
			return err
		}
	}
	read := valueOf(t, found, body)
	for i := range f.columns {
		v, c := read, &f.columns[i]
		if f.convertsQuoted && v.Class == format.ClassText {
			v = format.NumberIn(v)
		}
		switch {
		case c.Form == stream.Entries:
			if err := f.entries(t, c, found, body); err != nil {
				return err
			}
			continue
		case f.optional[i] && (!format.IsPlain(v.Class, f.booleans) || found.Inner && !f.inner):
			v = format.Value{Class: format.ClassNull}
		case f.encoded != nil && (c.Form == stream.Text || c.Form == stream.Key):
			v = format.Value{Class: format.ClassText, Text: f.encoded}
		case (c.Form == stream.Presence || c.Form == stream.Quantity) && found.Kind == scan.Nest:
			v = format.Value{Class: format.ClassBoolean}
		case found.Kind == scan.Nest && (c.Form == stream.Time || c.Form == stream.Seconds || c.Form == stream.Rest) && timestring.IsArray(flatArray(body[found.Start:])):
			v = format.Value{Class: format.ClassText, Text: flatArray(body[found.Start:])} // Jackson writes times so
		case v.Class == format.ClassText && c.Form == stream.Number:
			v = format.NumberIn(v)
		case c.Form == stream.Text && found.Kind == scan.Boolean:
			v = format.Value{Class: format.ClassText, Text: words[found.Integer]}
		case c.Form == stream.Text && (v.Class == format.ClassInteger || v.Class == format.ClassNumber), c.Form == stream.Key && found.Kind == scan.Long:
			// As it is written. As a double, a long id would share a group with its neighbours.
			v = format.Value{Class: format.ClassText, Text: body[found.Start:found.End:found.End]}
		}
		if v.Class != format.ClassNull && !format.Classes[v.Class].Forms.Has(c.Form) {
			return &format.FieldError{Path: c.Path, Err: fmt.Errorf("%s is not %s%s", describe(found, read.Text), wants[c.Form], decimalHint(found, read.Text, body))}
		}
		if err := t.Store(f.columns[i:i+1], &v); err != nil {
			return err
		}
	}
	return nil
}

// flatArray returns the array at the start of b, if it holds only numbers.
func flatArray(b []byte) []byte { return b[:bytes.IndexByte(b, ']')+1] }

var words = [...][]byte{[]byte("false"), []byte("true")}

// valueOf converts a value to its class. A text is a view of the record, or of
// the arena if it has escapes.
func valueOf(t *format.Cursor, found *scan.Value, body []byte) (v format.Value) {
	switch found.Kind {
	case scan.Missing:
		v.Class = format.ClassNull
	case scan.Integer:
		v.Class, v.Integer = format.ClassInteger, found.Integer
	case scan.Long, scan.Number:
		v.Class, v.Number, v.Integer = format.ClassNumber, found.Number, found.Integer
	case scan.Boolean:
		v.Class, v.Integer = format.ClassBoolean, found.Integer
	case scan.Text:
		v.Class, v.Text = format.ClassText, body[found.Start:found.End:found.End]
		if found.Escaped {
			from := len(t.Out.Arena)
			t.Out.Arena = scan.Unescape(t.Out.Arena, v.Text)
			v.Text = t.Out.Arena[from:len(t.Out.Arena):len(t.Out.Arena)]
		}
	}
	return v
}

// wants describes what each form takes, for messages.
var wants = map[stream.Form]string{
	stream.Number:  "a number",
	stream.Boolean: "true or false",
	stream.Text:    "a string",
	stream.Key:     "a number, a string, true or false",
	stream.Time:    "a time as a number or a string",
	stream.Rest:    "a number",
	stream.Seconds: "a number or a time",
	stream.Float:   "a number",
}

// describe describes a value for messages.
func describe(v *scan.Value, text []byte) string {
	switch v.Kind {
	case scan.Text:
		return fmt.Sprintf("%.40q", text)
	case scan.Boolean:
		return fmt.Sprint(v.Integer == 1)
	case scan.Nest:
		return "an object or an array"
	}
	return string(format.AppendJSONNumber(nil, v.Number))
}
