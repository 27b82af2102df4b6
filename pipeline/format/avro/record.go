package avro

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// avroRecord and avroField are the JSON of a schema, with its keys in order.
type avroRecord struct {
	Type      string      `json:"type"`
	Name      string      `json:"name"`
	Namespace string      `json:"namespace,omitempty"`
	Aliases   []string    `json:"aliases,omitempty"`
	Doc       string      `json:"doc,omitempty"`
	Fields    []avroField `json:"fields"`
}

// aliases returns those of the former names that the record may have as aliases. With them it
// can read what was written under these names. Avro has no way to write a name without a
// namespace in a record that has one.
func (r avroRecord) aliases(formerly []string) (others []string) {
	own := r.Name
	if r.Namespace != "" {
		own = r.Namespace + "." + r.Name
	}
	for _, name := range formerly {
		if name != own && (r.Namespace == "" || strings.Contains(name, ".")) {
			others = append(others, name)
		}
	}
	return others
}

type avroField struct {
	Name        string          `json:"name"`
	Type        any             `json:"type"`
	Default     json.RawMessage `json:"default,omitempty"`
	Doc         string          `json:"doc,omitempty"`
	Units       string          `json:"units,omitempty"`
	Description string          `json:"description,omitempty"`
}

// schema writes the record's text, and returns its schema.
func (r avroRecord) schema() (*format.Schema, error) {
	for part := range strings.SplitSeq(r.Namespace, ".") {
		if r.Namespace != "" && stream.AvroName(part) != part { // readers are stricter than ParseSchema
			return nil, fmt.Errorf("%s is not a valid Avro namespace", r.Namespace)
		}
	}
	text, err := r.text()
	if err != nil {
		return nil, err
	}
	if len(r.Fields) > format.MaxFields || len(text) > format.MaxSchema {
		return nil, fmt.Errorf("it has %d fields and %d bytes, but %w", len(r.Fields), len(text), format.ErrWideSink)
	}
	if root := r.flatType(); root != nil {
		return format.NewSchema(root, encoding{}, text, nil), nil
	}
	return ParseSchema(text)
}

func (r avroRecord) text() (string, error) {
	var b strings.Builder
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false) // < and & in a doc stay readable
	err := e.Encode(r)
	return strings.TrimSpace(b.String()), err
}
