package format

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file compares columns with a schema.

// Want returns what a decoder has to read for some columns, from the record itself on, and the slots of
// the columns of numbers that are 0 in all rows. It ignores columns that are not fields ($key). Several columns may read
// one field, each in its own form.
//
// A field that s does not have, an element beyond an array's end, and everything
// below a null record or array are missing. The error names every column whose path
// is malformed, leads into a type that has no such member, or ends at a type that
// the column's form does not take.
//
// For an optional column only a malformed path is an error. If s has nothing that
// the column could read, all of its values are missing; for a Time column every
// record is then an error. This depends on the schema, not on single values: one
// type of a union that does not fit is enough.
func (s *Schema) Want(want []stream.Column) (root *Wanted, zeros []int, err error) {
	if !s.root.holdsRecords() {
		return nil, nil, fmt.Errorf("the schema is of type %s, not a record", s.root)
	}
	if s.HasRows() {
		return nil, nil, errors.New("within leads into an array, so a record cannot be read as a single row")
	}
	root = &Wanted{}
	if len(s.base) > 0 || s.root.Kind == KindUnion {
		root.Under(s.base).Guard = []Dest{{Form: inside}}
	}
	var wrong []string
	for _, w := range want {
		if strings.HasPrefix(w.Path, "$") && !strings.HasPrefix(w.Path, stream.Outer) {
			continue
		}
		steps, err := s.steps(w)
		if err != nil {
			wrong = append(wrong, err.Error())
			continue
		}
		if stream.HasEvery(w.Path) {
			root.addElements(w, steps)
			continue
		}
		if w.Form == stream.Rest && !s.has(steps, (*Type).rounds) || w.Form == stream.Float && !s.has(steps, (*Type).isFloat) {
			zeros = append(zeros, w.Slot)
			continue
		}
		end := root.Under(steps)
		if w.Form == stream.Entries {
			end.Objects = append(end.Objects, Dest{Path: w.Path, Form: w.Form, Slot: w.Slot})
			continue
		}
		end.Path = w.Path
		end.Columns = append(end.Columns, Dest{Path: w.Path, Form: w.Form, Slot: w.Slot, Tick: s.tick(w, steps), Zone: w.Zone, missing: w.Missing})
	}
	if wrong != nil {
		return nil, nil, errors.New(strings.Join(wrong, "; "))
	}
	return root, zeros, nil
}

// nowhere is a path that no schema has.
var nowhere = []Step{{Name: "\x00"}}

// steps returns the path of a column, or nowhere if the column is optional and s
// has nothing that it could read. A field that has the column's name only as an alias
// is never a reason to refuse records.
func (s *Schema) steps(w stream.Column) ([]Step, error) {
	at, err := s.locate(w.Path)
	if err != nil {
		return nil, err
	}
	if err := CheckTime(w); err != nil {
		return nil, err
	}
	err = s.check(w, at)
	if err != nil && (w.Optional || w.Form == stream.Quantity || s.Aliased(w.Path)) {
		return nowhere, nil
	}
	return s.written(at), err
}

// CheckTime refuses a column of event time that no record could fill. Every format calls it before it
// makes a decoder.
func CheckTime(c stream.Column) error {
	switch {
	case c.Form != stream.Time:
	case Ticks[c.Unit] == 0:
		return fmt.Errorf("field %s: %q is not a unit of time", c.Path, c.Unit)
	case stream.HasEvery(c.Path): // a row has one time
		return allElements(c.Path)
	}
	return nil
}

// tick returns the unit of a time that is a plain number, in ns. Many write a logical type beside the
// type instead of in it: {"type": "long", "logicalType": "timestamp-millis"}. Then it gives the unit,
// unless the spec has another one than the default.
func (s *Schema) tick(w stream.Column, steps []Step) int64 {
	if w.Form != stream.Time || Ticks[w.Unit] != second {
		return Ticks[w.Unit]
	}
	found, _ := s.root.follow(steps) // check has seen the error
	for _, f := range found {
		if l := logicalClasses[f.Beside]; l.class == ClassInstant && f.Beside != "date" {
			return second / int64(l.per)
		}
	}
	return second
}

// has reports whether one of the types at the end of steps is of some kind.
func (s *Schema) has(steps []Step, is func(*Type) bool) bool {
	found, _ := s.root.follow(steps) // check has seen the error
	return anyIs(found, is)
}

func anyIs(found []Member, is func(*Type) bool) bool {
	return slices.ContainsFunc(found, func(f Member) bool { return slices.ContainsFunc(f.Type.members(), is) })
}

// rounds reports whether Number or Seconds can lose digits of a type's values.
func (n *Type) rounds() bool {
	c := n.Class()
	return c == ClassDecimal || c == ClassInstant || c == ClassTimeOfDay || c == ClassText || c == ClassInteger && n.Kind == KindLong
}

func (n *Type) isFloat() bool { return n.Kind == KindFloat }

// HasFloat reports whether the values at a path can be floats of 32 bits.
func (s *Schema) HasFloat(path string) bool {
	at, err := s.locate(path)
	if err != nil {
		return false
	}
	found, _ := s.find(at) // A path that leads nowhere has no floats.
	return anyIs(found, (*Type).isFloat)
}

// check returns an error if a column cannot be read at the end of steps.
func (s *Schema) check(w stream.Column, at location) error {
	found, err := s.find(at)
	if err != nil {
		return err
	}
	needsPlain := w.Optional && (w.Form == stream.Number || w.Form == stream.Rest || w.Form == stream.Quantity)
	for _, f := range found {
		if !f.Type.reads(w) || needsPlain && !f.Type.isPlain(w.Booleans) {
			return fmt.Errorf("field %s is of type %s, not %s", w.Path, f.Type, wants[w.Form])
		}
	}
	return nil
}
