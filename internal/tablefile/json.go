package tablefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/jsonlines"
	"github.com/aggrun/aggrun/internal/lookup"
	"github.com/aggrun/aggrun/internal/words"
)

// This file reads a table with one JSON object for each row. Its columns are the members that any row has, and those of
// a nested object have names such as address.city. A number keeps its text, so an id of 19 digits is not rounded.

// maxDepth is the number of levels of objects that become columns. Deeper objects stay JSON text, as arrays do.
const maxDepth = 8

type jsonTable struct {
	builder lookup.Builder
	columns map[string]int
	cells   []string // of the current row
}

func parseJSON(in io.Reader, path string) (*lookup.Table, error) {
	values := jsonlines.NewReader(in)
	t := jsonTable{columns: map[string]int{}}
	for {
		value, line, err := values.Next()
		if errors.Is(err, io.EOF) {
			return t.builder.Table(path, lookup.Standard{}), nil
		}
		if err == nil {
			err = t.addRow(line, value)
		}
		if err != nil {
			return nil, LineError{line, err}
		}
	}
}

func (t *jsonTable) addRow(line int, value []byte) error {
	switch {
	case !json.Valid(value):
		return fmt.Errorf("the row is not valid JSON: %w", json.Unmarshal(value, new(json.RawMessage)))
	case !utf8.Valid(value):
		return errors.New("the row is not valid UTF-8. Save the file as UTF-8")
	case value[0] != '{':
		return errors.New("the row is not a JSON object. Write each row as an object with a member for each column")
	}
	clear(t.cells)
	if err := t.setMembers("", value, 1); err != nil {
		return err
	}
	t.builder.AddRow(line, t.cells)
	return checkSize(t.builder.Len(), len(t.cells))
}

func (t *jsonTable) setMembers(prefix string, object []byte, depth int) error {
	for name, value := range jsonlines.Parts(object) {
		var err error
		switch {
		case value[0] == '{' && depth < maxDepth:
			err = t.setMembers(prefix+name+".", value, depth+1)
		case value[0] == '"':
			err = t.set(prefix+name, jsonlines.Unquote(value))
		case string(value) == "null":
			err = t.set(prefix+name, "")
		default:
			err = t.set(prefix+name, string(value))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (t *jsonTable) set(name, text string) error {
	column, known := t.columns[name]
	if !known {
		column = len(t.cells)
		if err := checkSize(t.builder.Len(), column+1); err != nil {
			return err
		}
		t.columns[name] = column
		t.cells = append(t.cells, "")
		t.builder.AddColumn(name)
	}
	if t.cells[column] != "" {
		return fmt.Errorf("the row has the member %s twice; remove one of them", words.Line(name))
	}
	t.cells[column] = text
	return nil
}
