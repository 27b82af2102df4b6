package plainjson

import (
	"bytes"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// This file reads records that hold several rows: JSON lines, an array of objects, and the elements of
// the arrays to or through which within leads.

// rows is the part of a decoder that splits records.
type rows struct {
	within      string
	errNoObject error
	outers      []*format.Outer // for each step of within, of the object in which it begins; nil: no column is there
	inner       *Decoder        // of the elements; nil: no column is there

	body    []byte // that was split last
	walk    *walk  // has its rows
	current int    // the row that is being read
	one     [1][]byte
}

// prepare makes the decoders of the elements, and of what is around them.
func (r *rows) prepare(req format.Request) error {
	r.within, r.walk = req.Within, newWalk(req.Within)
	r.errNoObject = fmt.Errorf("the record has no object at %s, where the within setting expects one", req.Within)
	if req.Within == "" {
		return nil
	}
	levels := format.Levels(strings.Split(req.Within, "."), req.Columns)
	last := len(levels) - 1
	r.outers = make([]*format.Outer, last)
	for i, columns := range levels[:last] {
		if len(columns) == 0 {
			continue
		}
		d, err := newDecoder(format.Request{Columns: columns})
		if err != nil {
			return err
		}
		r.outers[i] = format.NewOuter(d, columns)
	}
	if req.Around {
		return nil
	}
	inner := format.Request{Columns: levels[last], Open: req.Open, OpenArray: req.OpenArray, Booleans: req.Booleans}
	inner.Mistyped = req.Mistyped
	inner.OpenQuoted = req.OpenQuoted
	inner.SkipsCountOfResults = req.SkipsCountOfResults
	if req.Ignored != nil {
		inner.Ignored = func([]byte) { req.Ignored(only(r.within, r.body, []int{r.current})) }
	}
	var err error
	r.inner, err = newDecoder(inner)
	return err
}

// sharesArrays reports whether an object has an array on the way of within, in which columns may lie.
func (r *rows) sharesArrays(object []byte) bool {
	if !slices.ContainsFunc(r.outers[1:], func(o *format.Outer) bool { return o != nil }) {
		return false
	}
	w := newWalk(r.within)
	w.object(object)
	return w.arrays
}

// Split implements format.Splitter.
func (d *Decoder) Split(body []byte) (rows int, err error) {
	r := &d.rows
	objects, several := Objects(body)
	if !several && len(objects) > format.MaxRows {
		return 0, format.ErrTooMany
	} else if !several {
		objects = append(objects[:0], body)
	}
	for _, o := range r.outers {
		if o != nil {
			o.Forget()
		}
	}
	r.body, r.walk.rows, r.walk.parents = body, r.walk.rows[:0], r.walk.parents[:0]
	for _, object := range objects {
		if r.walk.object(object); len(r.walk.rows) > format.MaxRows {
			return 0, format.ErrTooMany
		}
	}
	if !several && len(r.walk.rows) == 1 && r.walk.rows[0].kind == whole {
		return 0, format.ErrSingle
	}
	return len(r.walk.rows), nil
}

// DecodeRow implements format.Splitter.
func (d *Decoder) DecodeRow(i, row int, b *stream.Batch) (err error) {
	r := &d.rows
	found := r.walk.rows[i]
	switch r.one[0], r.current = found.text, i; {
	case found.kind == whole:
		_, err = d.DecodeRun(r.one[:], row, b)
		return err
	case found.kind == null:
		return format.ErrNothing
	case found.kind == tooDeep:
		return format.ErrArrays
	case found.kind == astray:
		return r.errNoObject
	case r.inner != nil:
		_, err = r.inner.DecodeRun(r.one[:], row, b)
	}
	for level, at := len(r.outers)-1, found.parent; level >= 0 && err == nil; level, at = level-1, r.walk.parents[at].parent {
		if r.outers[level] != nil {
			err = r.outers[level].Fill(r.walk.parents[at].text, row, b)
		}
	}
	return err
}

// Only implements format.Splitter. An array stays an array.
func (d *Decoder) Only(body []byte, rows []int) []byte { return only(d.rows.within, body, rows) }

func only(within string, body []byte, rows []int) []byte {
	objects, several := Objects(body)
	if !several {
		objects = [][]byte{body}
	}
	w := newWalk(within)
	w.keep = rows
	var kept [][]byte
	for _, object := range objects {
		if object = w.object(object); object != nil {
			kept = append(kept, object)
		}
	}
	if bytes.HasPrefix(trim(body), []byte("[")) {
		return arrayOf(kept)
	}
	return bytes.Join(kept, []byte("\n"))
}

func arrayOf(elements [][]byte) []byte {
	return slices.Concat([]byte("["), bytes.Join(elements, []byte(",")), []byte("]"))
}
