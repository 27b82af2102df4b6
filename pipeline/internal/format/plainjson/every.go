package plainjson

import (
	"errors"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/internal/format/scan"
)

// elements says how a column of all elements is read.
type elements struct {
	format.Elements
	scanner *scan.Scanner
	field   field
}

// newElements makes the reader of a column whose path has [*].
func newElements(c stream.Column) elements {
	_, inner, _ := strings.Cut(c.Path, stream.Every)
	e := elements{Elements: format.Elements{Dest: format.Dest{Path: c.Path, Form: c.Form, Slot: c.Slot}}, scanner: scan.NewForElements(inner)}
	e.field = field{columns: e.OfOne(), optional: []bool{false}}
	return e
}

// every reads a column of the array that was found.
func every(t *format.Cursor, e *elements, found *scan.Value, body []byte) error {
	from, one := len(t.Out.Arena), t.OfElement()
	switch {
	case found.Kind == scan.Missing:
	case found.Kind != scan.Nest:
		return &format.FieldError{Path: e.Path, Err: fmt.Errorf("%s is not an array", describe(found, body[found.Start:found.End]))}
	case body[found.Start] != '[':
		return &format.FieldError{Path: e.Path, Err: errObject}
	default:
		err := e.scanner.Elements(body, found.Start, func(v *scan.Value) error {
			err := store(&one, &e.field, v, body)
			t.AppendElement(&e.Elements)
			return err
		})
		if err != nil {
			return err
		}
	}
	t.EndElements(&e.Elements, from)
	return nil
}

var errObject = errors.New("expected an array, but found an object")
