package plainjson

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file reads the columns of all elements of an array.
//
// An optional column belongs to an array that a glob has selected, and never makes a record bad by the type of a value.
// It joins with the first array in which some element is a number or null, so that a list of tags gets no results. What
// counts in a record must not depend on earlier records, so the column also passes over all other arrays once it has joined.
// For the same reason, numeric strings count just in those arrays that also have a real number, as [1, "2"] does.

// elements says how a column of all elements is read.
type elements struct {
	format.Elements
	scanner *scan.Scanner
	field   field // reads one element

	// These say whether an optional column reads the array at a key of the record, and the one in an object.
	atKey, inObject bool
	// takesQuoted says that an optional column takes the numeric strings of an array that has a real number.
	takesQuoted bool
	// hadNumber says that the array of the latest record has a real number that is none of the sentinels, which
	// source.missing declares.
	hadNumber bool
	sentinels []float64

	// These describe the array of the latest record. Only warnings depend on them.
	hadNumberOrNull bool
	ignored         format.Mistype // of an element that an optional column has ignored; a quoted number comes first
}

// openArrays has the optional columns of arrays, and knows which further ones may join.
type openArrays struct {
	opens  func(path string, inner bool, e stream.Elementwise) bool // Request.OpenArray
	joined map[arrayColumn]bool

	takesQuoted bool // as in elements
}

type arrayColumn struct {
	path     string
	elements stream.Elementwise
}

// add makes the reader of a column whose path has [*]. array is the path before that.
func (o openArrays) add(c stream.Column, array string) elements {
	_, inner, _ := strings.Cut(c.Path, stream.Every)
	e := elements{Elements: format.ElementsOf(c), scanner: scan.NewForElements(inner)}
	e.field = field{columns: e.OfOne(), optional: []bool{c.Optional}, booleans: c.Booleans, inner: true}
	if c.Missing != nil {
		e.sentinels = c.Missing.Numbers
	}
	if c.Optional {
		way := e.Rules.Elements
		o.joined[arrayColumn{array, way}] = true
		e.takesQuoted = o.takesQuoted
		e.atKey = o.opens == nil || o.opens(array, false, way)
		e.inObject = o.opens == nil || o.opens(array, true, way)
	}
	return e
}

// takes reports whether a glob selects the array at a path in any way.
func (o openArrays) takes(path string, inner bool) bool {
	return o.opens != nil && slices.ContainsFunc(stream.Elementwises, func(e stream.Elementwise) bool { return o.opens(path, inner, e) })
}

// isNew reports whether a glob selects the array at a path in a way for which it has no column yet.
func (o openArrays) isNew(path string, inner bool) bool {
	return o.opens != nil && stream.CanJoin(path) && slices.ContainsFunc(stream.Elementwises, func(e stream.Elementwise) bool {
		return !o.joined[arrayColumn{path, e}] && o.opens(path, inner, e)
	})
}

// selects reports whether an optional column reads the array in the place where a value was found.
func (e *elements) selects(found *scan.Value) bool {
	return found.Inner && e.inObject || !found.Inner && e.atKey
}

// every reads a column of the array that was found.
func every(t *format.Cursor, e *elements, found *scan.Value, body []byte) error {
	from := len(t.Out.Arena)
	isArray := found.Kind == scan.Nest && body[found.Start] == '['
	e.hadNumberOrNull = false
	e.ignored = format.NoValue
	optional := e.field.optional[0]
	// Like wave[0], a listed wave[:] is missing where there is no array.
	needsArray := !optional && e.Rules.Elements != stream.EachElement
	switch {
	case found.Kind == scan.Missing, !isArray && !needsArray, optional && !e.selects(found):
	case found.Kind != scan.Nest:
		return &format.FieldError{Path: e.Path, Err: fmt.Errorf("%s is not an array", describe(found, body[found.Start:found.End]))}
	case !isArray:
		return &format.FieldError{Path: e.Path, Err: errObject}
	default:
		hasNumberOrNull, err := e.appendAll(t, body, found.Start)
		if err == nil && e.takesQuoted && e.hadNumber && e.ignored == format.QuotedNumber {
			t.Out.Arena = t.Out.Arena[:from]
			err = e.appendWithQuoted(t, body, found.Start)
		}
		if err != nil {
			return err
		}
		e.hadNumberOrNull = hasNumberOrNull
		if optional && !hasNumberOrNull {
			t.Out.Arena = t.Out.Arena[:from]
		}
	}
	return t.EndElements(&e.Elements, from)
}

// appendWithQuoted is appendAll for an array whose numeric strings count.
func (e *elements) appendWithQuoted(t *format.Cursor, body []byte, start int) error {
	e.field.convertsQuoted = true
	_, err := e.appendAll(t, body, start)
	e.field.convertsQuoted = false
	e.ignored = format.NoValue
	return err
}

// appendAll appends the elements of the array that begins at a byte of body to the arena.
func (e *elements) appendAll(t *format.Cursor, body []byte, start int) (hasNumberOrNull bool, err error) {
	one := t.OfElement()
	position := -1
	e.hadNumber = false
	err = e.scanner.Elements(body, start, func(v *scan.Value) error {
		position++
		hasNumberOrNull = hasNumberOrNull || v.Kind <= scan.Number || v.Kind == scan.Boolean && e.field.booleans
		if !e.hadNumber && v.Kind != scan.Missing && v.Kind <= scan.Number {
			e.hadNumber = !slices.Contains(e.sentinels, v.Number)
		}
		if v.Kind <= scan.Number && e.Form == stream.Number { // Nearly all elements take this short way.
			t.Out.Arena = stream.AppendElementNumber(t.Out.Arena, v.Number)
			return nil
		}
		err := store(&one, &e.field, v, body)
		t.AppendElement(&e.Elements)
		if _, isExcluded := slices.BinarySearch(e.Rules.Excluded, position); isExcluded {
			return nil // Whatever is there becomes a missing value.
		}
		if e.ignored != format.QuotedNumber && v.Kind > scan.Number && e.field.ignores(v, body) {
			e.ignored = cmp.Or(mistypeOf(v, body), e.ignored)
		}
		return err
	})
	return hasNumberOrNull, err
}

var errObject = errors.New("expected an array, but found an object")
