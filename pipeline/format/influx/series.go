package influx

import (
	"bytes"
	"unsafe"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
	"github.com/influxdata/line-protocol/v2/lineprotocol"
)

// This file reads the usual lines of series that have come before. The bytes up to the first space identify
// the series, so what the columns have of its measurement and tags is looked up. Then each field is stored as
// it is read. It gives up at anything special, such as an error or a field without a column, and the line is
// read again like any other.

// series is what the lines with the same measurement and tags share.
type series struct {
	usable bool         // a line needs no field to be right
	cells  format.Cells // of such a line
	fields []*key       // those of its first line: the others mostly have the same
}

// seriesOf returns the bytes that identify the series of a usual line.
func seriesOf(text []byte) []byte { return text[:max(bytes.IndexByte(text, ' '), 0)] }

// learn remembers the series of the current line, which is a usual one. It overwrites a row.
func (d *decoder) learn(id []byte, row int, b *stream.Batch) {
	s, whole := &series{}, d.line
	d.line.entries, d.line.timed = whole.entries[:whole.tags], false
	if s.usable = d.storeLine(row, b) == nil; s.usable {
		s.cells = d.slots.Keep(b, row)
	}
	d.line = whole
	size := int(unsafe.Sizeof(*s)) + d.slots.Size() + 2*len(id) // its strings repeat the tags
	s.fields = make([]*key, 0, len(whole.entries)-whole.tags)
	for _, e := range whole.entries[whole.tags:] {
		s.fields, size = append(s.fields, d.keyOf(e.key)), size+8+len(e.key)
	}
	d.series.Put(id, s, size)
}

// storeKnown reads a line of a series into a row, and reports whether that is possible. Its fields begin at i.
func (d *decoder) storeKnown(s *series, text []byte, i, row int, b *stream.Batch) bool {
	d.slots.Fill(&s.cells, b, row)
	var names uint64 // the sum of the hashes of the fields' names
	for n := 0; ; n++ {
		k, at := d.fieldAt(s, n, text, i)
		if k == nil {
			return false
		}
		names += k.hash
		var e entry
		switch i = e.readUsual(text, at); {
		case i == 0 || !d.storeField(k, &e, row, b):
			return false
		case i == len(text):
			d.storeFieldNames(names, row, b)
			return true
		case text[i] != ',':
			d.storeFieldNames(names, row, b)
			return text[i] == ' ' && d.storeTime(text[i+1:], row, b)
		}
		i++
	}
}

// fieldAt returns the key of the n-th field, which begins at i, and where its value begins. k is nil if
// there is no usual key, or nothing follows it.
func (d *decoder) fieldAt(s *series, n int, text []byte, i int) (k *key, value int) {
	if n < len(s.fields) {
		k = s.fields[n]
		if end := i + len(k.name); end+1 < len(text) && text[end] == '=' && string(text[i:end]) == k.name {
			return k, end + 1
		}
	}
	if end, next := nameEnd(text, i); next == '=' && end+1 < len(text) {
		return d.keyOf(text[i:end]), end + 1
	}
	return nil, 0
}

func (d *decoder) storeField(k *key, e *entry, row int, b *stream.Batch) bool {
	switch p := k.plain; {
	case k.joins && d.isNumber(e), k.joinsQuoted && isQuoted(e), k.marksResult:
		return false
	case p == nil:
	case p.numbers && e.kind == lineprotocol.Float:
		b.Numbers[p.columns[0].Slot][row] = e.number
	case p.numbers && e.kind == lineprotocol.Int:
		b.Numbers[p.columns[0].Slot][row] = float64(e.whole)
	case p.joined && !d.isNumber(e): // it is told of with the whole line
		return false
	default:
		p.found = d.line.tags // The value is a field, and no tag.
		return d.storeAlone(p, e, row, b)
	}
	return true
}

func (d *decoder) storeTime(digits []byte, row int, b *stream.Batch) bool {
	at, ok := scan.ReadDigits(digits)
	switch p := d.time; {
	case !ok || p == nil:
		return ok
	case len(p.columns) == 1 && p.columns[0].Form == stream.Time:
		ns, err := format.WholeTime(at, p.columns[0].Tick)
		b.Times[row] = ns
		return err == nil
	}
	return d.storeAlone(d.time, &entry{kind: lineprotocol.Int, whole: at}, row, b)
}

func (d *decoder) storeAlone(p *path, e *entry, row int, b *stream.Batch) bool {
	out := format.OutputOf(b)
	err := d.store(&format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}, p, e)
	b.Arena = out.Arena
	return err == nil
}
