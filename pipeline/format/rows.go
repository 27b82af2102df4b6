package format

import (
	"errors"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reads records with a schema in which within leads through arrays. The Encoding cuts an array
// into the bodies of its elements, and each is decoded like a record of the array's item type.

// rowStep is the step to the element of an array that holds the row.
var rowStep = Step{Index: -2}

// HasRows reports whether names begin in the elements of an array.
func (s *Schema) HasRows() bool { return slices.Contains(s.base, rowStep) }

// rowsDecoder is the Splitter of such a schema.
type rowsDecoder struct {
	arrays []Array  // each is in the elements of the one before
	outers []*Outer // of the record, and of the elements of all arrays but the last; nil: no column is there
	inner  Decoder  // of the elements of the last one

	levels [][]element // of the body that was split: the record, and the elements of each array
	cut    [][]byte
	one    [1][]byte
}

// element is a record, or an element of one of its arrays.
type element struct {
	body   []byte // nil: it is null, or so is something around it
	parent int    // in the level before
}

func (s *Schema) compileRows(want []stream.Column) (Decoder, error) {
	cutter, ok := s.encoding.(Cutter)
	if !ok {
		return nil, errors.New("within cannot lead through arrays in this format")
	}
	d, rest, of := &rowsDecoder{}, s.base, s.root
	var places []string
	var types []*Type
	for at := slices.Index(rest, rowStep); at >= 0; at = slices.Index(rest, rowStep) {
		array, err := cutter.Array(of, rest[:at])
		if err != nil {
			return nil, err
		}
		found, _ := of.follow(rest[:at+1]) // Within has found one type
		d.arrays, places, types = append(d.arrays, array), append(places, writePath(rest[:at])), append(types, of)
		rest, of = rest[at+1:], found[0].Type
	}
	if len(rest) > 0 {
		places = append(places, writePath(rest))
	}
	d.levels = make([][]element, len(d.arrays)+1)
	return d, d.compile(s, append(types, of), rest, Levels(places, want))
}

// compile makes the decoders of the types of all levels. Names begin at base in the last one.
func (d *rowsDecoder) compile(s *Schema, types []*Type, base []Step, columns [][]stream.Column) (err error) {
	last := len(d.arrays)
	d.outers = make([]*Outer, last)
	for i, of := range types[:last] {
		if len(columns[i]) == 0 {
			continue
		}
		by, err := s.encoding.Compile(NewSchema(of, s.encoding, s.text, s.refs), columns[i])
		if err != nil {
			return err
		}
		d.outers[i] = NewOuter(by, columns[i])
	}
	inner, want := *s, columns[last]
	if inner.root, inner.base = types[last], base; s.bare {
		inner.root = s.inner
	}
	if len(base) > 0 { // the element is an envelope
		for i := range want {
			want[i].Path = stream.Outer + strings.TrimPrefix(want[i].Path, stream.Outer)
		}
		want = append(want, columns[last+1]...)
	}
	d.inner, err = s.encoding.Compile(&inner, want)
	return err
}

// DecodeRun implements Decoder.
func (d *rowsDecoder) DecodeRun(bodies [][]byte, _ int, _ *stream.Batch) (done int, err error) {
	if len(bodies) > 0 {
		err = ErrSeveral
	}
	return 0, err
}

// Split implements Splitter. An array that is missing or null is one row, whose error is ErrNothing.
func (d *rowsDecoder) Split(body []byte) (rows int, err error) {
	if body == nil {
		body = []byte{}
	}
	d.levels[0] = append(d.levels[0][:0], element{body: body})
	for i, array := range d.arrays {
		if d.outers[i] != nil {
			d.outers[i].Forget()
		}
		next := d.levels[i+1][:0]
		for parent, e := range d.levels[i] {
			if d.cut, err = elementsOf(array, d.cut[:0], e.body); err != nil {
				return 0, err
			}
			if len(next)+len(d.cut) > MaxRows {
				return 0, ErrTooMany
			}
			for _, body := range d.cut {
				next = append(next, element{body, parent})
			}
		}
		d.levels[i+1] = next
	}
	return len(d.levels[len(d.arrays)]), nil
}

// elementsOf appends the elements of an array to an empty dst, or one null element if there is no array.
func elementsOf(array Array, dst [][]byte, body []byte) ([][]byte, error) {
	if body != nil {
		if all, err := array.Elements(dst, body); !errors.Is(err, ErrNothing) {
			return all, err
		}
	}
	return append(dst, nil), nil
}

// DecodeRow implements Splitter.
func (d *rowsDecoder) DecodeRow(i, row int, b *stream.Batch) error {
	e := d.levels[len(d.arrays)][i]
	if d.one[0] = e.body; e.body == nil {
		return ErrNothing
	}
	_, err := d.inner.DecodeRun(d.one[:], row, b)
	for level := len(d.arrays) - 1; level >= 0 && err == nil; level-- {
		if e = d.levels[level][e.parent]; d.outers[level] != nil {
			err = d.outers[level].Fill(e.body, row, b)
		}
	}
	return err
}

// Only implements Splitter. Elements that hold none of the rows are left out.
func (d *rowsDecoder) Only(body []byte, rows []int) []byte {
	next := 0 // the number of the next row
	var keep func(body []byte, arrays []Array) []byte
	keep = func(body []byte, arrays []Array) []byte {
		if len(arrays) == 0 {
			_, wanted := slices.BinarySearch(rows, next)
			if next++; !wanted {
				return nil
			}
			return body
		}
		all, _ := elementsOf(arrays[0], nil, body) // Split has read it
		var kept [][]byte
		for _, e := range all {
			if e = keep(e, arrays[1:]); e != nil {
				kept = append(kept, e)
			}
		}
		if kept == nil {
			return nil
		}
		return arrays[0].Replace(body, kept)
	}
	return keep(body, d.arrays)
}
