package format

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// everyStep is the step [*] of a path.
var everyStep = Step{Index: -1}

// Elements is a column of all elements.
type Elements struct {
	Dest // its form is that of each element, its slot is in the texts

	Item *Wanted // what is read of each element, if there is a schema
	// Rules are those of the column, or empty ones if it has none.
	Rules *stream.ArrayRules
}

// ElementsOf returns the destination of a column whose path has [*].
func ElementsOf(c stream.Column) Elements {
	e := Elements{Dest: Dest{Path: c.Path, Form: c.Form, Slot: c.Slot, missing: c.Missing}, Rules: cmp.Or(c.Array, &stream.ArrayRules{})}
	if e.Rules.Elements == stream.EachElement { // Errors name the field as the spec does.
		e.Path = strings.TrimSuffix(c.Path, stream.Every) + stream.Each
	}
	return e
}

// OfOne is the column in which one element is read.
func (e *Elements) OfOne() []Dest { return []Dest{{Path: e.Path, Form: e.Form, missing: e.missing}} }

// ofNone is the column as it is stored if there is no array.
func (e *Elements) ofNone() Dest { return Dest{Path: e.Path, Form: stream.Text, Slot: e.Slot} }

// addElements makes w want a column whose path has [*]. Its steps may lead nowhere.
func (w *Wanted) addElements(c stream.Column, steps []Step) {
	e := ElementsOf(c)
	e.Item = &Wanted{}
	if at := slices.Index(steps, everyStep); at >= 0 {
		end := e.Item.Under(steps[at+1:])
		end.Path, end.Columns, steps = c.Path, e.OfOne(), steps[:at]
	}
	array := w.Under(steps)
	array.Every = append(array.Every, e)
}

// elementRow is a row of one column of each kind, in which one element is read.
type elementRow struct {
	numbers [][]float64
	out     Output
}

// OfElement returns the cursor for the elements that t reads.
func (t *Cursor) OfElement() Cursor {
	if t.Out.element == nil {
		t.Out.element = &elementRow{numbers: [][]float64{{0}}, out: Output{Texts: [][][]byte{{nil}}}}
	}
	return Cursor{Numbers: t.Out.element.numbers, Out: &t.Out.element.out}
}

// AppendElement appends the element that was read last to the arena.
func (t *Cursor) AppendElement(e *Elements) {
	one := t.Out.element
	if e.Form.InTexts() {
		t.Out.Arena = stream.AppendElementText(t.Out.Arena, one.out.Texts[0][0])
	} else {
		t.Out.Arena = stream.AppendElementNumber(t.Out.Arena, one.numbers[0][0])
	}
	one.out.Arena = one.out.Arena[:0]
}

// EndElements stores what was appended to the arena since it had a length.
func (t *Cursor) EndElements(e *Elements, from int) error {
	row := t.Out.Arena[from:]
	for _, position := range e.Rules.Excluded {
		if position < len(row)/stream.NumberSize {
			stream.AppendElementNumber(row[:position*stream.NumberSize], math.NaN())
		}
	}
	return t.StoreElements(e, row)
}

// StoreElements stores all elements of an array, which are already in the form of the column. It does not copy them, and
// leaves out none.
func (t *Cursor) StoreElements(e *Elements, row []byte) error {
	length := len(row) / stream.NumberSize
	if e.Rules.Elements == stream.EachElement && length > stream.MaxElements {
		return &FieldError{Path: strings.TrimSuffix(e.Path, stream.Each), Err: fmt.Errorf("the array has %s elements, but [:] "+
			"allows at most %s; use [*] or a range for this array, or add it to exclude_fields",
			words.Number(length), words.Number(stream.MaxElements))}
	}
	t.Out.Texts[e.Slot][t.Row] = slices.Clip(row)
	return nil
}
