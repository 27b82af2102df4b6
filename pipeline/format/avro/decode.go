package avro

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// The mistakes that a body can have.
var (
	errShort    = errors.New("the record ends too early")
	errTrailing = errors.New("there are extra bytes after the end of the record")
	errVarint   = errors.New("a number has more than 64 bits")
	errInt      = errors.New("an int has more than 32 bits")
	errBranch   = errors.New("a union's branch index is out of range")
	errSymbol   = errors.New("an enum's symbol index is out of range")
	errLength   = errors.New("a length is negative")
	errBlock    = errors.New("a block's size does not match its items")
	errItems    = errors.New("there are too many items of zero bytes")
	errBoolean  = errors.New("a boolean is neither 0 nor 1")
	errDecimal  = fmt.Errorf("a decimal has more than %d bytes", format.MaxDecimal)
	errDepth    = errors.New("values are nested too deeply")
)

const (
	maxDepth = 1000 // of values within values
	maxEmpty = 4096 // items without bytes in one array
)

// Decode reads the wanted columns of one record's body into the given row of b.
// Numbers, Texts and, if a Time is wanted, Times of b must be longer than row.
// Texts are views of body, of the schema or of b.Arena, to which Decode appends.
// After an error the row holds nothing of use.
func (d *Decoder) Decode(body []byte, row int, b *stream.Batch) error {
	out := format.OutputOf(b)
	t := target{decoder: d, Cursor: format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}}
	err := t.record(body)
	b.Arena = out.Arena
	d.clear(b, row, row+1)
	return err
}

// clear fills the columns that are 0 for every value of their type.
func (d *Decoder) clear(b *stream.Batch, from, to int) {
	for _, slot := range d.zeros {
		clear(b.Numbers[slot][from:to])
	}
}

// DecodeRun is Decode for several bodies, the first of which goes to the given row.
// It stops at the first body that fails, and returns the number of bodies before
// it.
func (d *Decoder) DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error) {
	out := format.OutputOf(b)
	t := target{decoder: d, Cursor: format.Cursor{Row: row, Numbers: b.Numbers, Out: &out}}
	var s spans
	if len(d.spans) > 0 {
		t.spans = &s
	}
	for done < len(bodies) && err == nil {
		t.at = 0
		for _, body := range bodies[done:min(done+spanRows, len(bodies))] {
			if err = t.record(body); err != nil {
				break
			}
			t.at++
			t.Row++
		}
		for i, o := range d.spans {
			s[i].read(o, b.Numbers, row+done, t.at)
		}
		done += t.at
	}
	d.clear(b, row, row+done)
	b.Arena = out.Arena
	return done, err
}

func (t *target) record(body []byte) error {
	used := len(t.Out.Arena)
	rest, err := t.run(t.decoder.programs[0], body)
	if err == nil && len(rest) == 0 {
		return nil
	}
	t.Out.Arena, t.depth = t.Out.Arena[:used], 0
	if errors.Is(err, format.ErrNothing) {
		return err
	}
	if err == nil {
		err = errTrailing
	}
	if _, ok := errors.AsType[*format.FieldError](err); ok {
		return err
	}
	return fmt.Errorf("%w: at byte %d of %d: %w", stream.ErrMismatch, len(body)-len(rest), len(body), err)
}

// target holds where values are written, and the current depth in the record. Its
// methods take the remaining bytes and return what remains after them. With an
// error, they return the bytes at which it occurred.
type target struct {
	decoder *Decoder
	format.Cursor
	depth int
	at    int    // row in spans
	spans *spans // for the record's own program; nil if rows are read one by one
	found *cut   // of opCut
}

func (t *target) run(ops []op, b []byte) ([]byte, error) {
	var err error
	for i := range ops {
		switch o := &ops[i]; o.code {
		case opFixed:
			if len(b) < o.n {
				return b, errShort
			}
			if o.span > 0 && t.spans != nil {
				t.spans[o.span-1][t.at] = b[:o.n]
			} else {
				t.readFixed(o, b[:o.n])
			}
			if o.keys != nil {
				t.readKeys(o.keys, b)
			}
			b = b[o.n:]
		case opInts:
			b, err = skipInts(b, o.n)
		case opLongs:
			b, err = skipLongs(b, o.n)
		case opStrings:
			b, err = skipStrings(b, o.n)
		case opEnum:
			if short(b, o.n) {
				b = b[1:]
				continue
			}
			_, b, err = index(b, o.n, errSymbol)
		case opInt:
			t.Numbers[o.slot][t.Row], b, err = number(b, format.KindInt)
		case opLong:
			t.Numbers[o.slot][t.Row], b, err = number(b, format.KindLong)
		case opNumber:
			b, err = t.readNumber(o, b)
		case opValue:
			b, err = t.value(o.leaf, b)
		case opPeek:
			_, err = t.value(o.leaf, b)
		case opMissing:
			err = t.Missing(o.leaf.columns)
		case opUnion:
			if short(b, len(o.branches)) {
				if n := o.branches[b[0]>>1].fixed; 0 <= n && n < len(b) {
					b = b[1+n:]
					continue
				}
			}
			b, err = t.union(o, b)
		case opBlocks:
			b, err = t.blocks(o.blocks, b)
		case opEntries:
			b, err = t.entries(o.blocks, b)
		case opEvery:
			err = t.every(o.every, b)
		case opCut:
			b, err = t.cut(o.blocks, o.n, b)
		case opObject:
			err = t.object(o.leaf, b)
		case opCall:
			b, err = t.call(o.n, b)
		}
		if err != nil {
			return b, err
		}
	}
	return b, nil
}

// readFixed reads the numbers in a run of fixed bytes.
func (t *target) readFixed(o *op, b []byte) {
	columns, row := t.Numbers, t.Row
	for _, r := range o.doubles {
		columns[r.slot][row] = math.Float64frombits(binary.LittleEndian.Uint64(b[r.at:]))
	}
	for _, r := range o.floats {
		columns[r.slot][row] = float64(math.Float32frombits(binary.LittleEndian.Uint32(b[r.at:])))
	}
}

// readKeys reads doubles in a run of fixed bytes as group values.
func (t *target) readKeys(keys []read, b []byte) {
	arena := t.Out.Arena
	for _, r := range keys {
		var key []byte
		if v, from := math.Float64frombits(binary.LittleEndian.Uint64(b[r.at:])), len(arena); v == v {
			arena = stream.AppendKeyNumber(arena, v)
			key = arena[from:len(arena):len(arena)]
		}
		t.Out.Texts[r.slot][t.Row] = key
	}
	t.Out.Arena = arena
}

func (t *target) readNumber(o *op, b []byte) ([]byte, error) {
	i, b, err := index(b, len(o.kinds), errBranch)
	if err != nil {
		return b, err
	}
	t.Numbers[o.slot][t.Row], b, err = number(b, o.kinds[i])
	return b, err
}

func (t *target) union(o *op, b []byte) ([]byte, error) {
	i, b, err := index(b, len(o.branches), errBranch)
	if err != nil {
		return b, err
	}
	if o.branches[i].fixed < 0 {
		return t.call(o.branches[i].program, b)
	}
	return skip(b, o.branches[i].fixed)
}

func (t *target) call(program int, b []byte) ([]byte, error) {
	if t.depth++; t.depth > maxDepth {
		return b, errDepth
	}
	b, err := t.run(t.decoder.programs[program], b)
	t.depth--
	return b, err
}
