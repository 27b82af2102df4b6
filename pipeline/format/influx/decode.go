package influx

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the tags and fields of a line that columns want.

// decoder implements format.Splitter.
type decoder struct {
	request format.Request
	paths   map[string]*path
	all     []*path
	objects []int // the slots of columns that have all tags

	fieldNames []int // the slots of columns with the path stream.FieldNames

	measurement, time *path // nil if no column wants it

	keys   map[string]*key // a cache of what keyOf finds
	recent []*key          // those of the last line, by place: the next one mostly has the same

	learns bool // it remembers series
	series format.Memo[series]
	slots  format.Slots // of all columns, except the line's own time as event time

	line     line
	isResult bool     // line has a field that marks a result
	lines    [][]byte // of the body that was split last
	tags     stream.Object
}

// key says what becomes of a tag or field with some key.
type key struct {
	name        string
	plain       *path  // of that name; nil if no column wants it
	inTags      *path  // tags.NAME
	joins       bool   // a number there needs a new column
	joinsQuoted bool   // a numeric string there needs one
	marksResult bool   // only aggrun's own results have it, and Request.SkipsCountOfResults is set
	hash        uint64 // of the name, if a column has stream.FieldNames
}

// maxKeys limits the cache of keys: a producer may write ids as keys.
const maxKeys = 10_000

func newDecoder(r format.Request) *decoder {
	d := &decoder{request: r, paths: map[string]*path{}, keys: map[string]*key{}, learns: format.CanKeep(r.Columns)}
	for _, c := range r.Columns {
		name := strings.TrimPrefix(c.Path, stream.Outer)
		if stream.InValue(c.Path) && (c.Form != stream.Time || name != spec.OwnTime) {
			d.slots.Add(c)
		}
		switch {
		case !stream.InValue(c.Path):
		case c.Path == stream.FieldNames:
			d.fieldNames = append(d.fieldNames, c.Slot)
		case name == allTags && c.Form == stream.Entries:
			d.objects = append(d.objects, c.Slot)
		default:
			if d.paths[name] == nil {
				d.paths[name] = &path{}
				d.all = append(d.all, d.paths[name])
			}
			d.paths[name].add(c)
		}
	}
	d.measurement, d.time = d.paths[spec.Measurement], d.paths[spec.OwnTime]
	delete(d.paths, spec.Measurement) // no field stands in for them
	delete(d.paths, spec.OwnTime)
	return d
}

// DecodeRun implements format.Decoder.
func (d *decoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	for ; done < len(bodies); done++ {
		text, rest := nextLine(bodies[done])
		if more, _ := nextLine(rest); text == nil || more != nil {
			return done, format.ErrSeveral
		}
		if err := d.decode(text, row+done, b); err != nil {
			return done, err
		}
	}
	return done, nil
}

// Split implements format.Splitter.
func (d *decoder) Split(body []byte) (rows int, err error) {
	if d.lines, err = appendLines(d.lines[:0], body); len(d.lines) == 1 {
		return 1, format.ErrSingle
	}
	return len(d.lines), err
}

// DecodeRow implements format.Splitter.
func (d *decoder) DecodeRow(i, row int, b *stream.Batch) error { return d.decode(d.lines[i], row, b) }

// Only implements format.Splitter.
func (*decoder) Only(body []byte, rows []int) (part []byte) {
	lines, _ := appendLines(nil, body) // Split has accepted it
	for _, i := range rows {
		part = append(append(part, lines[i]...), '\n')
	}
	return part
}

// decode reads a line into a row.
func (d *decoder) decode(text []byte, row int, b *stream.Batch) error {
	id := seriesOf(text)
	s := d.series.Get(id)
	if s != nil && s.usable && d.storeKnown(s, bytes.TrimSuffix(text, []byte("\r")), len(id)+1, row, b) {
		return nil
	}
	if err := d.line.read(text); err != nil {
		return err
	}
	if s == nil && d.learns && d.line.usual {
		d.learn(id, row, b)
	}
	return d.storeLine(row, b)
}

// storeLine stores the current line in a row.
func (d *decoder) storeLine(row int, b *stream.Batch) error {
	if news := d.match(); news != nil {
		return checkNames(news)
	}
	d.storeFieldNames(d.sumOfFieldNames(), row, b)
	out := format.OutputOf(b)
	at := format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}
	for _, p := range d.all {
		e := d.valueAt(p.found)
		if err := d.store(&at, p, &e); err != nil {
			return err
		}
	}
	if d.isResult {
		d.blankCount(row, b)
	}
	err := d.storeTags(&at)
	b.Arena = out.Arena
	return err
}

// checkNames returns the error of a line with new fields. Their names would become those of results.
func checkNames(news format.NewFields) error {
	if i := slices.IndexFunc(news, func(name string) bool { return !utf8.ValidString(name) }); i >= 0 {
		return fmt.Errorf("the name of the field %.40q is not UTF-8", news[i])
	}
	return news
}

// The places of values that are no entries of the line.
const (
	none = -1 - iota
	inMeasurement
	inTime
)

// match notes for each path where the line has its value. It returns the numbers that need new columns.
func (d *decoder) match() (news format.NewFields) {
	for _, p := range d.all {
		p.found = none
	}
	d.isResult = false
	for i := range d.line.entries {
		e := &d.line.entries[i]
		k := d.keyAt(i, e.key)
		if k.plain != nil {
			k.plain.found = i
		}
		if k.inTags != nil && i < d.line.tags {
			k.inTags.found = i
		}
		if k.joins && d.isNumber(e) {
			news = append(news, k.name)
		}
		isField := i >= d.line.tags
		if isField && k.joinsQuoted && isQuoted(e) {
			news = append(news, format.QuotedPrefix+k.name)
		}
		d.isResult = d.isResult || isField && k.marksResult
	}
	if d.isResult {
		news = news.WithoutCount()
	}
	if d.measurement != nil {
		d.measurement.found = inMeasurement
	}
	if d.time != nil && d.line.timed {
		d.time.found = inTime
	}
	return unique(news)
}

// unique removes the names that came before.
func unique(names []string) []string {
	if len(names) < 2 {
		return names
	}
	met := map[string]bool{}
	return slices.DeleteFunc(names, func(name string) bool {
		again := met[name]
		met[name] = true
		return again
	})
}

// keyAt returns what is known about the key of the i-th entry. It is called for each in turn.
func (d *decoder) keyAt(i int, name []byte) *key {
	if i == len(d.recent) {
		d.recent = append(d.recent, d.keyOf(name))
	} else if d.recent[i].name != string(name) {
		d.recent[i] = d.keyOf(name)
	}
	return d.recent[i]
}

func (d *decoder) keyOf(name []byte) *key {
	if k := d.keys[string(name)]; k != nil {
		return k
	}
	k := &key{name: string(name)}
	k.plain, k.inTags = d.paths[k.name], d.paths[allTags+"."+k.name]
	if open := d.request.Open; open != nil && !strings.HasPrefix(k.name, "$") {
		isOpen, _ := open(k.name, false)
		k.joins = isOpen && (k.plain == nil || !k.plain.joined)
		// A name that is not UTF-8 would make its line bad, which a string must not.
		k.joinsQuoted = isOpen && d.request.OpenQuoted != nil && utf8.Valid(name) && d.request.OpenQuoted(k.name)
	}
	k.marksResult = d.request.SkipsCountOfResults && k.name == stream.WindowSizeField
	if d.fieldNames != nil {
		k.hash = hashOfName(name)
	}
	if len(d.keys) == maxKeys {
		clear(d.keys)
	}
	d.keys[k.name] = k
	return k
}

// storeTags stores all tags as one group value.
func (d *decoder) storeTags(at *format.Cursor) (err error) {
	for _, slot := range d.objects {
		for i := range d.line.tags {
			d.tags.AddText(d.line.entries[i].key, d.line.entries[i].text)
		}
		from := len(at.Out.Arena)
		if at.Out.Arena, err = d.tags.AppendKey(at.Out.Arena); err != nil {
			return &format.FieldError{Path: allTags, Err: err}
		}
		at.Out.Texts[slot][at.Row] = slices.Clip(at.Out.Arena[from:])
	}
	return nil
}
