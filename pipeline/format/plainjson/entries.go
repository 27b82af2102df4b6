package plainjson

import (
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// This file reads all entries of a JSON object as one group value (stream.Entries).

var errArray = errors.New("expected an object, but found an array")

// entries stores the entries of the object that was found.
func (f *field) entries(t *format.Cursor, c *format.Dest, found *scan.Value, body []byte) (err error) {
	var key []byte
	switch {
	case found.Kind == scan.Missing:
	case found.Kind != scan.Nest:
		err = fmt.Errorf("%s is not an object", describe(found, body[found.Start:found.End]))
	case body[found.Start] != '{':
		err = errArray
	default:
		key, err = f.keyOf(t, *found, body, 0)
	}
	if t.Out.Texts[c.Slot][t.Row] = key; err != nil {
		return &format.FieldError{Path: c.Path, Err: err}
	}
	return nil
}

// keyOf returns any value as a group value, in the arena.
func (f *field) keyOf(t *format.Cursor, found scan.Value, body []byte, depth int) ([]byte, error) {
	switch {
	case found.Kind == scan.Long: // as it is written, like a field that is grouped by
		return t.Key(&format.Value{Class: format.ClassText, Text: body[found.Start:found.End]})
	case found.Kind != scan.Nest:
		v := valueOf(t, &found, body)
		return t.Key(&v)
	}
	n, err := t.Nest(depth, body[found.Start] == '[')
	if err == nil {
		err = f.members.Each(body, found.Start, func(name []byte, v scan.Value) error {
			key, err := f.keyOf(t, v, body, depth+1)
			n.Add(t, name, key)
			return err
		})
	}
	return n.End(t, err)
}
