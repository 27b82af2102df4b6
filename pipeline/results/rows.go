package results

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/internal/format/formats"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file shows the records of source topics, which may hold several rows or no value.

// tombstone is the only name of a record without a value.
const tombstone = "$tombstone"

// DecodeRows is Decode for any record: it returns each row of one that holds several, such as JSON lines. If one
// row is damaged, the whole record is unreadable, as it is for a worker.
func (r *Reader) DecodeRows(ctx context.Context, rec *kgo.Record) (rows []Record, err error) {
	values, err := r.valuesIn(rec)
	if err != nil {
		return nil, located(rec, err)
	}
	for _, value := range values {
		one := *rec
		one.Value = value
		row, err := r.Decode(ctx, &one)
		if err != nil {
			return nil, err
		}
		rows = append(rows, row)
	}
	return rows, nil
}

// ReadAs makes the reader decode all records by the schema file of a source, if it has one, or as plain text or line
// protocol if that is its format.
func (r *Reader) ReadAs(source spec.Source) (err error) {
	r.declared = source.Format
	r.file, err = formats.Load(source)
	return err
}

// addNested fills in the fields that no column takes, as JSON.
func (t *layout) addNested(values []any, s *format.Schema, body []byte) error {
	if !slices.ContainsFunc(t.places, func(p place) bool { return p.slot == nested }) {
		return nil
	}
	whole, err := s.Value(body)
	if err != nil {
		return err
	}
	fields, _ := whole.(map[string]any)
	if s.AsRecord() != s {
		fields = map[string]any{format.BareField: whole}
	}
	for i, p := range t.places {
		var text bytes.Buffer
		e := json.NewEncoder(&text)
		if e.SetEscapeHTML(false); p.slot == nested && e.Encode(fields[t.names[i]]) == nil {
			values[i] = plain(bytes.TrimSpace(text.Bytes()))
		}
	}
	return nil
}

// pointFirst sorts the columns of a point of a series, since few fit in a table: its name, its numbers, its tags.
func pointFirst(r *Record, columns []int) {
	if !slices.Contains(r.Names, spec.OwnTime) && !slices.Contains(r.Names, spec.Measurement) {
		return
	}
	rank := func(i int) int {
		_, number := r.Values[i].(float64)
		_, object := r.Values[i].(json.RawMessage)
		return slices.Index([]bool{r.Names[i] == spec.Measurement || r.Names[i] == "name", number && r.Names[i] != spec.OwnTime, object, true}, true)
	}
	slices.SortStableFunc(columns, func(a, b int) int { return rank(a) - rank(b) })
}

// valuesIn returns the rows of a record as JSON if its format has no schemas, and else its value.
func (d *decoder) valuesIn(r *kgo.Record) ([][]byte, error) {
	_, _, _, letter := records.Origin(r)
	result := slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderWindowEnd })
	f, ok := formats.Recognize(r.Value)
	// A line of a log can look like another format, and damaged line protocol looks like text.
	mayBeMistaken := d.declared == spec.FormatText || d.declared == spec.FormatInflux && f.Name == spec.FormatText
	if mayBeMistaken && len(r.Value) > 0 {
		f = formats.Of(d.declared)
		ok = true
	}
	if ok && f.Schemaless != nil && d.file == nil && !letter && !result && !d.framing(r.Topic).InHeaders(r.Headers) {
		if body, err := f.Schemaless.Body(r.Value); err == nil {
			return d.show(f, body)
		}
	}
	return [][]byte{r.Value}, nil
}

// show returns the rows of a body in a format that has no schemas.
func (d *decoder) show(f format.Format, body []byte) ([][]byte, error) {
	if f.Name == spec.FormatInflux {
		if err := d.checkLines(f.Schemaless, body); err != nil {
			return nil, &UnreadableError{Err: err}
		}
	}
	return f.Schemaless.Show(body), nil
}

// asObject returns a bare value as the field of an object, and any other text as it is.
func asObject(text []byte) []byte {
	if text = bytes.TrimSpace(text); json.Valid(text) && text[0] != '{' {
		return slices.Concat([]byte(`{"`+format.BareField+`":`), text, []byte("}"))
	}
	return text
}

// isLong reports whether a JSON value is a whole number of 64 bits that a double may round.
func isLong(raw []byte) bool {
	n, err := strconv.ParseUint(string(bytes.TrimPrefix(raw, []byte("-"))), 10, 64)
	return err == nil && n > 1<<53
}
