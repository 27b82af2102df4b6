package tablefile

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"github.com/aggrun/aggrun/internal/files/csvrecords"
	"github.com/aggrun/aggrun/internal/files/jsonlines"
	"github.com/aggrun/aggrun/internal/files/lookup"
	"github.com/aggrun/aggrun/internal/files/textfile"
	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/internal/report/words"
)

// This file reads a table with one JSON object for each row. Its columns are the members that any row has, and those of
// a nested object have names such as address.city. A number keeps its text, so an id of 19 digits is not rounded.

// maxDepth is the number of levels of objects that become columns. Deeper objects stay JSON text, as arrays do.
const maxDepth = 8

type jsonTable struct {
	builder  lookup.Builder
	notation csvrecords.Amounts
	columns  map[string]int
	cells    []string // of the current row
}

func newJSONTable() *jsonTable { return &jsonTable{columns: map[string]int{}} }

func (t *jsonTable) table(path string) *lookup.Table { return t.builder.Table(path, &t.notation) }

// parseJSON reads rows one at a time, unless the file may be a single object, which has to be in memory as a whole.
func parseJSON(in *bufio.Reader, path string, o Options) (*Reading, error) {
	head, _ := in.Peek(in.Size()) // the next read returns the error
	first, rest, _ := bytes.Cut(bytes.TrimSpace(head), []byte("\n"))
	hasSeveralRows := len(rest) > 0 && json.Valid(nonfinite.StrictTable(first))
	if !bytes.HasPrefix(first, []byte("{")) || hasSeveralRows {
		return forAll(parseRows(in, path))
	}
	text, err := io.ReadAll(in)
	if err != nil {
		return nil, err
	}
	if bad := textfile.Check(text, 1); bad != nil {
		return nil, bad
	}
	text = nonfinite.StrictTable(text)
	if json.Valid(text) {
		return parseObject(text, path, o)
	}
	if json.NewDecoder(bytes.NewReader(text)).Decode(new(json.RawMessage)) != nil { // The first value is broken.
		return nil, syntaxError(1, bytes.TrimRight(text, " \t\r\n"))
	}
	return forAll(parseRows(bytes.NewReader(text), path))
}

// parseRows reads a row from each line, or from each item of an array.
func parseRows(in io.Reader, path string) (*lookup.Table, error) {
	values := jsonlines.NewReader(in)
	t := newJSONTable()
	for {
		value, line, err := values.Next()
		if errors.Is(err, io.EOF) {
			return t.table(path), nil
		}
		if err != nil {
			return nil, LineError{line, err}
		}
		if bad := textfile.Check(value, line); bad != nil {
			return nil, bad
		}
		value = nonfinite.StrictTable(value)
		if !json.Valid(value) {
			return nil, syntaxError(line, value)
		}
		if err := t.addRow(line, value); err != nil {
			return nil, LineError{line, err}
		}
	}
}

// syntaxError points to the mistake in a value, which may be many lines below its beginning.
func syntaxError(line int, value []byte) LineError {
	err := json.Unmarshal(value, new(json.RawMessage))
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		line += bytes.Count(value[:max(syntax.Offset-1, 0)], []byte("\n"))
	}
	return LineError{line, fmt.Errorf("the row is not valid JSON: %w", err)}
}

// addRow adds a value, which must be valid JSON.
func (t *jsonTable) addRow(line int, value []byte) error {
	if value[0] != '{' {
		return errors.New("the row is not a JSON object. Write each row as an object with a member for each column")
	}
	clear(t.cells)
	if err := t.setMembers("", value, 1); err != nil {
		return err
	}
	for column, text := range t.cells {
		t.notation.Learn(column, text)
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
