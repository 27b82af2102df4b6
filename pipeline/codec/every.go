package codec

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/codec/internal/scan"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
)

// This file reads the columns of all elements of an array (stream.Every). Each column takes a pass
// of its own over the array. An element is read like a record of one field, and then appended.

// everyStep is the step [*] of a path.
var everyStep = step{index: -1}

// elements is a column of all elements.
type elements struct {
	column // its form is that of each element, its slot is in the texts

	item    *wanted // Avro: what is read of each element
	program int     // that reads it
	extent  extent  // of an element
	doubles bool    // the elements are already written as the column has them

	scanner *scan.Scanner // JSON
	field   jsonField
}

// ofOne is the column in which one element is read.
func (e *elements) ofOne() []column { return []column{{path: e.path, form: e.form}} }

// ofNone is the column as it is stored if there is no array.
func (e *elements) ofNone() column { return column{path: e.path, form: stream.Text, slot: e.slot} }

// addElements makes w want a column whose path has [*]. Its steps may lead nowhere.
func (w *wanted) addElements(c stream.Column, steps []step) {
	e := elements{column: column{path: c.Path, form: c.Form, slot: c.Slot}, item: &wanted{}}
	if at := slices.Index(steps, everyStep); at >= 0 {
		end := e.item.under(steps[at+1:])
		end.path, end.columns, steps = c.Path, e.ofOne(), steps[:at]
	}
	array := w.under(steps)
	array.every = append(array.every, e)
}

// every appends the operations that read all elements of an array. They consume no bytes.
func (c *compiler) every(ops []op, n *node, w *wanted) []op {
	for _, e := range w.every {
		e.program, e.extent = c.program(n.item, e.item), n.item.extent
		e.doubles = n.item.kind == kindDouble && e.form == stream.Number
		ops = append(ops, op{code: opEvery, every: &e})
	}
	return ops
}

// every reads a column of the Avro array at the start of b. The operation that follows checks the
// sizes of blocks.
func (t *target) every(e *elements, b []byte) error {
	from, one := len(t.out.arena), t.ofElement()
	for seen := 0; ; {
		count, _, rest, err := block(b)
		if b = rest; err != nil || count == 0 {
			t.endElements(e, from)
			return err
		}
		if err := e.extent.bound(count, seen, len(b)); err != nil {
			return err
		}
		if seen += int(count); e.doubles {
			t.out.arena, b = append(t.out.arena, b[:8*count]...), b[8*count:]
			continue
		}
		for range count {
			if b, err = one.call(e.program, b); err != nil {
				return err
			}
			t.appendElement(e)
		}
	}
}

// newJSONElements makes the reader of a column whose path has [*].
func newJSONElements(c stream.Column) elements {
	_, inner, _ := strings.Cut(c.Path, stream.Every)
	e := elements{column: column{path: c.Path, form: c.Form, slot: c.Slot}, scanner: scan.NewForElements(inner)}
	e.field = jsonField{columns: e.ofOne(), optional: []bool{false}}
	return e
}

// everyJSON reads a column of the array that was found.
func (t *target) everyJSON(e *elements, found *scan.Value, body []byte) error {
	from, one := len(t.out.arena), t.ofElement()
	switch {
	case found.Kind == scan.Missing:
	case found.Kind != scan.Nest:
		return &fieldError{e.path, fmt.Errorf("%s is not an array", jsonText(found, body[found.Start:found.End]))}
	case body[found.Start] != '[':
		return &fieldError{e.path, errObject}
	default:
		err := e.scanner.Elements(body, found.Start, func(v *scan.Value) error {
			err := one.storeJSON(&e.field, v, body)
			t.appendElement(e)
			return err
		})
		if err != nil {
			return err
		}
	}
	t.endElements(e, from)
	return nil
}

var errObject = errors.New("an object is not an array")

// elementRow is a row of one column of each kind, in which one element is read.
type elementRow struct {
	numbers [][]float64
	out     output
}

// ofElement returns the target of the elements that t reads.
func (t *target) ofElement() target {
	if t.out.element == nil {
		t.out.element = &elementRow{numbers: [][]float64{{0}}, out: output{texts: [][][]byte{{nil}}}}
	}
	return target{decoder: t.decoder, numbers: t.out.element.numbers, out: &t.out.element.out, depth: t.depth}
}

// appendElement appends the element that was read last to the arena.
func (t *target) appendElement(e *elements) {
	one := t.out.element
	if e.form.InTexts() {
		t.out.arena = stream.AppendElementText(t.out.arena, one.out.texts[0][0])
	} else {
		t.out.arena = stream.AppendElementNumber(t.out.arena, one.numbers[0][0])
	}
	one.out.arena = one.out.arena[:0]
}

// endElements stores what was appended to the arena since it had a length.
func (t *target) endElements(e *elements, from int) {
	t.out.texts[e.slot][t.row] = t.out.arena[from:len(t.out.arena):len(t.out.arena)]
}
