package format

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Outer reads the columns of something that holds several rows, once for all of them.
type Outer struct {
	decoder Decoder
	columns []stream.Column
	one     stream.Batch // its only row has the values
	read    [1][]byte    // the body that they are of
}

// NewOuter takes a decoder and the columns that it fills.
func NewOuter(d Decoder, columns []stream.Column) *Outer {
	o := &Outer{decoder: d, columns: columns, one: stream.Batch{Times: []int64{0}}}
	for _, c := range columns {
		for len(o.one.Numbers) <= c.Slot {
			o.one.Numbers, o.one.Texts = append(o.one.Numbers, []float64{0}), append(o.one.Texts, [][]byte{nil})
		}
	}
	return o
}

// Forget must be called before the bodies of another record are read, since memory may be used again.
func (o *Outer) Forget() { o.read[0] = nil }

// Fill fills the columns of a row of b from a body.
func (o *Outer) Fill(body []byte, row int, b *stream.Batch) error {
	if last := o.read[0]; len(body) == 0 || len(last) != len(body) || &last[0] != &body[0] {
		if row < len(b.Times) {
			o.one.Times[0] = b.Times[row] // the record's timestamp, for stream.Column.Zone
		}
		if err := o.decode(body); err != nil {
			return err
		}
	}
	for i := range o.columns {
		switch c := &o.columns[i]; {
		case c.Form == stream.Time:
			b.Times[row] = o.one.Times[0]
		case c.Form.InTexts() || stream.HasEvery(c.Path):
			b.Texts[c.Slot][row] = o.one.Texts[c.Slot][0]
		default:
			b.Numbers[c.Slot][row] = o.one.Numbers[c.Slot][0]
		}
	}
	return nil
}

// decode never writes over earlier strings in the arena: batches have views of them.
func (o *Outer) decode(body []byte) error {
	const least, piece = 256, 8 << 10 // bytes
	if cap(o.one.Arena)-len(o.one.Arena) < least {
		o.one.Arena = make([]byte, 0, piece)
	}
	o.read[0], o.one.Arena = body, o.one.Arena[len(o.one.Arena):]
	_, err := o.decoder.DecodeRun(o.read[:], 0, &o.one)
	if err != nil {
		o.Forget()
	}
	return err
}

// Levels sorts columns by the deepest of some places that their paths lead into. The places lie within
// one another: each is a path from the one before, and the first from the record. So level 0 is the
// record, and level len(places) is where names begin. Paths are returned as they go on from their level.
// The place "" is an array directly in another one, or the record itself.
func Levels(places []string, columns []stream.Column) [][]stream.Column {
	levels := make([][]stream.Column, len(places)+1)
	for _, c := range columns {
		path, outer := strings.CutPrefix(c.Path, stream.Outer)
		level := len(places)
		for i := 0; outer && i < len(places); i++ {
			if rest, ok := strings.CutPrefix(path, places[i]+"."); ok {
				path = rest
			} else if places[i] != "" {
				level = i
				break
			}
		}
		if c.Path = path; outer && strings.HasPrefix(path, "$") {
			c.Path = stream.Outer + path // a field, not $key
		}
		levels[level] = append(levels[level], c)
	}
	return levels
}
