package otlp

import (
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/spec"
)

// This file fills columns from rows. What they have of a part is decoded once and then copied, and the
// numbers of the data point are stored directly. If anything is special, such as an error or a field without
// a column, the whole row is decoded as JSON instead. So package plainjson alone says what is wrong.

const valueField = "value"

// decoder implements format.RunSplitter.
type decoder struct {
	reader
	layers    [layers]layerDecoder
	own       [ownFields][]format.Dest // the columns that read each of a data point's own numbers
	whole     format.Decoder           // of rows as JSON
	onlyWhole bool                     // the columns are such that each row is special
}

// layerDecoder decodes the parts of one layer.
type layerDecoder struct {
	format.Decoder
	format.Slots
}

func (o Records) newDecoder(r format.Request) (d *decoder, err error) {
	d = &decoder{reader: reader{histograms: o.Histograms, partSize: 24 * len(r.Columns)}, onlyWhole: !format.CanKeep(r.Columns)}
	if d.whole, err = plainjson.NewDecoder(r); err != nil {
		return nil, err
	}
	own := map[string]*[]format.Dest{valueField: &d.own[ownValue], spec.StartTimeField: &d.own[ownStart], spec.OwnTime: &d.own[ownTime]}
	var columns [layers][]stream.Column
	for _, c := range r.Columns {
		switch name, inside := memberOf(c.Path); {
		case !stream.InValue(c.Path):
		case own[name] != nil:
			*own[name] = append(*own[name], format.DestOf(c))
			d.onlyWhole = d.onlyWhole || inside || c.Form == stream.Text || !format.Classes[format.ClassNumber].Forms.Has(c.Form)
		default:
			at := layerOf(name)
			columns[at] = append(columns[at], c)
			d.layers[at].Add(c)
		}
	}
	for name := range own {
		d.onlyWhole = d.onlyWhole || mayJoin(r, name)
	}
	for i := 0; i < len(columns) && err == nil; i++ {
		ofLayer := format.Request{Columns: columns[i], Open: r.Open, OpenArray: r.OpenArray, Booleans: r.Booleans, Ignored: r.Ignored}
		d.layers[i].Decoder, err = plainjson.NewDecoder(ofLayer)
	}
	return d, err
}

// memberOf returns the member of a row in which a path begins, and whether it goes on.
func memberOf(path string) (name string, inside bool) {
	path = strings.TrimPrefix(path, stream.Outer)
	if end := strings.IndexAny(path, ".["); end >= 0 {
		return path[:end], true
	}
	return path, false
}

// layerOf returns the layer that has a member. One that no row has is missing in any.
func layerOf(name string) layer {
	switch name {
	case "resource":
		return ofResource
	case "attributes":
		return ofAttributes
	}
	return ofMetric
}

// mayJoin reports whether a number of that name would need a new column.
func mayJoin(r format.Request, name string) bool {
	if r.Open == nil || slices.ContainsFunc(r.Columns, func(c stream.Column) bool { return c.Optional && c.Path == name }) {
		return false
	}
	joins, _ := r.Open(name, false)
	return joins
}

// DecodeRun leaves every record to Split: few have only one data point.
func (d *decoder) DecodeRun(bodies [][]byte, _ int, _ *stream.Batch) (done int, err error) {
	if len(bodies) == 0 {
		return 0, nil
	}
	return 0, format.ErrSeveral
}

// Split implements format.Splitter.
func (d *decoder) Split(body []byte) (rows int, err error) {
	_, err = d.read(body)
	return len(d.rows), err
}

// DecodeRow implements format.Splitter.
func (d *decoder) DecodeRow(i, row int, b *stream.Batch) error {
	r := &d.rows[i]
	if !r.isRead() {
		return format.ErrFiltered
	}
	if d.DecodeRows(i, 1, row, b) == 1 {
		return nil
	}
	_, err := d.whole.DecodeRun([][]byte{r.appendJSON(nil)}, row, b)
	return err
}

// Only implements format.Splitter.
func (d *decoder) Only(body []byte, rows []int) []byte { return only(body, rows, d.histograms) }

// DecodeRows implements format.RunSplitter. It stops before the first row that is special.
func (d *decoder) DecodeRows(i, n, row int, b *stream.Batch) (done int) {
	if d.onlyWhole {
		return 0
	}
	rows := d.rows[i : i+n]
	for at := range layers {
		n = d.layers[at].store(rows[:n], at, row, b)
	}
	for field, columns := range d.own {
		for k := range columns {
			n = store(columns[k:k+1], rows[:n], ownField(field), row, b)
		}
	}
	return n
}

// store fills the columns of a layer, and returns for how many of the rows that is possible.
func (l *layerDecoder) store(rows []row, at layer, first int, b *stream.Batch) (done int) {
	var cells [format.MaxRun]*format.Cells
	for ; done < len(rows); done++ {
		p := rows[done].parts[at]
		if p == nil || !p.decoded && !l.decode(p, first+done, b) {
			break
		}
		cells[done] = &p.cells
	}
	l.FillRun(cells[:done], b, first)
	return done
}

// decode gives a part its cells, and reports whether that is possible. It overwrites a row of b.
func (l *layerDecoder) decode(p *part, row int, b *stream.Batch) bool {
	if _, err := l.DecodeRun([][]byte{p.json}, row, b); err != nil {
		return false
	}
	p.cells = l.Keep(b, row)
	p.decoded = true
	return true
}

// ownField is one of the numbers that a data point has itself.
type ownField int

const (
	ownValue ownField = iota
	ownStart
	ownTime
	ownFields
)

func (r *row) number(field ownField) number {
	switch field {
	case ownStart:
		return instant(r.start)
	case ownTime:
		return instant(r.time)
	}
	return r.value
}

// instant returns a time of a data point. 0 is none.
func instant(ns uint64) number {
	if ns == 0 {
		return number{}
	}
	return unsigned(ns)
}

// store fills one column with a field of some rows, and returns for how many of them that is possible. The common cases
// need no cursor, which would cost as much as all else.
func store(column []format.Dest, rows []row, field ownField, first int, b *stream.Batch) (done int) {
	c := &column[0]
	for i := range rows {
		var err error
		switch n, row := rows[i].number(field), first+i; {
		case n.is == isLong || n.is == isDouble && n.bits == 1<<63: // JSON has rules of its own for these, and for -0
			return i
		case c.Form == stream.Number && n.is == isDouble:
			b.Numbers[c.Slot][row] = math.Float64frombits(n.bits)
		case c.Form == stream.Number && n.is == isInteger:
			b.Numbers[c.Slot][row] = float64(int64(n.bits))
		case c.Form == stream.Time && n.is == isInteger:
			b.Times[row], err = format.WholeTime(int64(n.bits), c.Tick)
		default:
			err = storeAny(column, n, row, b)
		}
		if err != nil {
			return i
		}
	}
	return len(rows)
}

func storeAny(columns []format.Dest, n number, row int, b *stream.Batch) error {
	v := format.Value{Class: format.ClassNull}
	if n.is == isInteger {
		v.Class, v.Integer = format.ClassInteger, int64(n.bits)
	} else if n.is == isDouble {
		v.Class, v.Number = format.ClassNumber, math.Float64frombits(n.bits)
	}
	out := format.OutputOf(b)
	at := format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}
	err := at.Store(columns, &v)
	b.Arena = out.Arena
	return err
}
