package results

import (
	"bytes"
	"context"
	"encoding/json"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file shows the records of source topics, which may hold several rows or no value.

// tombstone is the only name of a record without a value.
const tombstone = "$tombstone"

// DecodeRows is Decode for any record: it returns each row of one that holds several, such as JSON lines.
func (r *Reader) DecodeRows(ctx context.Context, rec *kgo.Record) (rows []Record, err error) {
	for _, value := range r.valuesIn(rec) {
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

// ReadAs makes the reader decode all records by the schema file of a source, if it has one, or as plain text or
// line protocol if that is its format.
func (r *Reader) ReadAs(source spec.Source) (err error) {
	r.declared = source.Format
	r.file, err = formats.Load(source)
	return err
}

// addNested fills in the fields that no column takes, as JSON. They stay null if the rest of the body is damaged.
func (t *layout) addNested(values []any, s *format.Schema, body []byte) {
	if !slices.ContainsFunc(t.places, func(p place) bool { return p.slot == nested }) {
		return
	}
	whole, _ := s.Value(body)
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
func (d *decoder) valuesIn(r *kgo.Record) [][]byte {
	_, _, _, letter := records.Origin(r)
	result := slices.ContainsFunc(r.Headers, func(h kgo.RecordHeader) bool { return h.Key == records.HeaderWindowEnd })
	f, ok := formats.Recognize(r.Value)
	// Lines of a log and line protocol can look like each other, so the spec decides.
	isText := d.declared == spec.FormatText && len(r.Value) > 0
	if isText || d.declared == spec.FormatInflux && formats.Of(d.declared).Recognize(r.Value) {
		f = formats.Of(d.declared)
		ok = true
	}
	if ok && f.Schemaless != nil && d.file == nil && !letter && !result && !d.framing(r.Topic).InHeaders(r.Headers) {
		if body, err := f.Schemaless.Body(r.Value); err == nil {
			return f.Schemaless.Show(body)
		}
	}
	return [][]byte{r.Value}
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
