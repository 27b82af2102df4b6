package plainjson

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file finds the rows in an object. Each record shows for itself which steps of within lead to
// arrays: producers often write a single reading without one.

// walk follows within through objects.
type walk struct {
	steps   []*scan.Scanner // each finds one step of within in an object
	rows    []found
	parents []found // the objects on the way to rows
	keep    []int   // the rows with which methods write their text again; nil: they return nothing

	// Of the last object.
	arrays bool // one is on the way
	absent bool // an object on the way lacks the next step
}

// found is a row, or an object around one.
type found struct {
	text   []byte
	parent int // in parents
	kind   rowKind
}

type rowKind uint8

const (
	element rowKind = iota // a value at the end of within, which is in an array
	whole                  // an object of the record without arrays on the way; names begin at within
	null                   // at the end of within, or on the way
	astray                 // a value on the way that is no object
	tooDeep
)

func newWalk(within string) *walk {
	w := &walk{}
	for step := range strings.SplitSeq(within, ".") {
		if within != "" {
			w.steps = append(w.steps, scan.Envelope{Within: step, Outer: map[int]bool{0: true}}.New([]string{step}, nil))
		}
	}
	return w
}

// object adds the rows of one of a record's objects. An element may lack an array, as many producers
// leave out an empty one. But if that leaves no row at all, within may be misspelt: then the object is
// read as a whole, which fails.
func (w *walk) object(text []byte) (kept []byte) {
	first := len(w.rows)
	if w.arrays, w.absent = false, false; len(w.steps) > 0 && bytes.HasPrefix(trim(text), []byte("{")) {
		kept = w.value(trim(text), false, 0, 0, 0)
	}
	if w.arrays && (len(w.rows) > first || !w.absent) {
		return kept
	}
	w.rows = w.rows[:first]
	return w.add(found{text: text, kind: whole})
}

// value adds the rows in the valid text to which some steps have led, through some arrays. inArray
// says that it is itself an element.
func (w *walk) value(text []byte, inArray bool, steps, arrays, parent int) (kept []byte) {
	if text[0] == '"' {
		text = encodedIn(text)
	}
	switch {
	case text[0] == '[' && arrays == format.MaxArrays:
		return w.add(found{kind: tooDeep})
	case text[0] == '[':
		return w.array(text, steps, arrays+1, parent)
	case string(text) == "null":
		return w.add(found{kind: null})
	case steps == len(w.steps) && (text[0] == '{' || inArray):
		return w.add(found{text, parent, element})
	case text[0] != '{':
		return w.add(found{kind: astray})
	}
	from, to := w.member(text, steps)
	if from == to {
		return nil
	}
	w.parents = append(w.parents, found{text: text, parent: parent})
	if kept = w.value(text[from:to], false, steps+1, arrays, len(w.parents)-1); kept == nil {
		return nil
	}
	return slices.Concat(text[:from], kept, text[to:])
}

// member returns where the next step leads in an object. If that is nowhere, from equals to.
func (w *walk) member(object []byte, step int) (from, to int) {
	values, err := w.steps[step].Scan(object)
	switch v := values[0]; {
	case err != nil: // only the record itself is not known to be valid
	case v.Kind == scan.Nest:
		return v.Start, v.Start + valueEnd(object[v.Start:])
	case v.Kind == scan.Text:
		return v.Start - 1, v.End + 1
	case v.Kind != scan.Missing:
		w.add(found{kind: astray})
	case w.steps[step].Base().Kind == scan.Missing:
		w.add(found{kind: null})
	default:
		w.absent = true
	}
	return 0, 0
}

func (w *walk) array(text []byte, steps, arrays, parent int) []byte {
	w.arrays = true
	var kept [][]byte
	for rest := trim(text[1 : len(text)-1]); len(rest) > 0 && len(w.rows) <= format.MaxRows; {
		end := valueEnd(rest)
		if one := w.value(rest[:end], true, steps, arrays, parent); one != nil {
			kept = append(kept, one)
		}
		for rest = rest[end:]; len(rest) > 0 && (rest[0] == ',' || rest[0] <= ' '); {
			rest = rest[1:]
		}
	}
	if kept == nil {
		return nil
	}
	return arrayOf(kept)
}

// add adds a row, and returns its text if it is kept.
func (w *walk) add(row found) []byte {
	_, keep := slices.BinarySearch(w.keep, len(w.rows))
	if w.rows = append(w.rows, row); !keep {
		return nil
	}
	return row.text
}

// encodedIn returns the object or array that a string holds, or else the string.
func encodedIn(quoted []byte) []byte {
	if inner := trim(quoted[1:]); inner[0] != '{' && inner[0] != '[' && inner[0] != '\\' {
		return quoted
	}
	if inner := trim(scan.Unescape(nil, quoted[1:len(quoted)-1])); json.Valid(nonfinite.Strict(inner)) && (inner[0] == '{' || inner[0] == '[') {
		return inner
	}
	return quoted
}

// valueEnd returns where the valid value ends with which text begins.
func valueEnd(text []byte) int {
	if c := text[0]; c != '{' && c != '[' && c != '"' {
		if end := bytes.IndexAny(text, ","+whiteSpace); end >= 0 {
			return end
		}
		return len(text)
	}
	return closing(text)
}
