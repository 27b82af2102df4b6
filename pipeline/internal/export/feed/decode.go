package feed

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/export/table"
	"github.com/aggrun/aggrun/pipeline/internal/format"
	"github.com/aggrun/aggrun/pipeline/internal/format/scan"
	"github.com/aggrun/aggrun/pipeline/records"
	"github.com/aggrun/aggrun/pipeline/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the values of a result as text. Numbers keep their digits, so that an id beyond 2^53 stays exact and a
// numeric column gets the number that a consumer of the sink sees. A sink may have had another format in the past, so
// each record says for itself whether it is Avro or JSON.

type decoder struct {
	registry *registry.Client
	observer Observer
	layout   table.Layout
	schemas  map[int32]*avroSchema
	members  scan.Members

	// These describe the record that is being read.
	names     [][]byte
	values    []Value
	status    []byte
	hasStatus bool // the record has a status, so a field of that name is not one of its results

	fields *Fields // of the previous record
}

type avroSchema struct {
	*codec.Schema
	fields []format.FieldInfo
}

func newDecoder(cfg Config) *decoder {
	return &decoder{
		registry: cfg.Registry, observer: cfg.Observer, layout: cfg.Target.Layout,
		schemas: map[int32]*avroSchema{}, fields: &Fields{},
	}
}

// decode sets the Fields and Values of a row. If hasStatus is set, it also returns the window_status of the record.
func (d *decoder) decode(ctx context.Context, r *kgo.Record, row *Row, hasStatus bool) (stream.Status, error) {
	d.names = d.names[:0]
	d.values = make([]Value, 0, len(d.fields.Names))
	d.status = nil
	d.hasStatus = hasStatus
	var err error
	if id, body, notAvro := codec.Header(r.Value); notAvro == nil {
		err = d.readAvro(ctx, r.Topic, id, body)
	} else {
		text, _ := records.PlainResult(r)
		err = d.readJSON(text)
	}
	if err != nil {
		return 0, err
	}

	isSame := func(name []byte, previous string) bool { return string(name) == previous }
	if !slices.EqualFunc(d.names, d.fields.Names, isSame) {
		d.fields = &Fields{}
		for _, name := range d.names {
			d.fields.Names = append(d.fields.Names, string(name))
		}
	}
	row.Fields = d.fields
	row.Values = d.values
	if !hasStatus {
		return 0, nil
	}
	for _, status := range [...]stream.Status{stream.Partial, stream.Final, stream.Revised} {
		if string(d.status) == status.String() {
			return status, nil
		}
	}
	return 0, errors.New("it has no window_status, although it is in an updates topic")
}

// add takes a field of the record.
func (d *decoder) add(name []byte, v Value) {
	switch {
	case d.layout.DescribesWindow(string(name), v.IsString):
		return
	case d.hasStatus && string(name) == table.Status:
		d.status = v.Text
		return
	}
	if storable, isChanged := storable(v); isChanged {
		v = storable
		d.observer.ChangedText(string(name))
	}
	d.names = append(d.names, name)
	d.values = append(d.values, v)
}

func (d *decoder) readJSON(text []byte) error {
	if !bytes.HasPrefix(text, []byte("{")) || !json.Valid(text) {
		return errors.New("it is neither Avro nor a JSON object")
	}
	return d.members.Each(text, 0, func(name []byte, member scan.Value) error {
		var v Value
		switch member.Kind {
		case scan.Missing:
		case scan.Boolean:
			v.Text = strconv.AppendBool(nil, member.Integer == 1)
		case scan.Text:
			v = Value{Text: text[member.Start:member.End], IsString: true}
			if member.Escaped {
				v.Text = scan.Unescape([]byte{}, v.Text)
			}
		case scan.Nest:
			var nested json.RawMessage
			if err := json.NewDecoder(bytes.NewReader(text[member.Start:])).Decode(&nested); err != nil {
				return err
			}
			v.Text = nested
		default:
			v.Text = text[member.Start:member.End]
		}
		d.add(name, v)
		return nil
	})
}

func (d *decoder) readAvro(ctx context.Context, topic string, id int32, body []byte) error {
	schema, err := d.schemaOf(ctx, topic, id)
	if err != nil {
		return err
	}
	whole, err := schema.Value(body)
	if err != nil {
		return err
	}
	values, _ := whole.(map[string]any)
	for _, f := range schema.fields {
		var v Value
		switch value := values[f.Name].(type) {
		case nil:
		case json.Number:
			v.Text = []byte(value)
		case string:
			// With sink.nulls: nan, this is how a number without a value arrives.
			if value != "NaN" || slices.Contains(f.KeyTypes, stream.KeyText) {
				v = Value{Text: []byte(value), IsString: true}
			}
		default:
			if v.Text, err = json.Marshal(value); err != nil {
				return err
			}
		}
		d.add([]byte(f.Name), v)
	}
	return nil
}

func (d *decoder) schemaOf(ctx context.Context, topic string, id int32) (*avroSchema, error) {
	if schema := d.schemas[id]; schema != nil {
		return schema, nil
	}
	if d.registry == nil {
		return nil, errors.New("it is in Avro, but no registry is configured for the results. Set registries.sink in the " +
			"spec, or pass --sink-registry")
	}
	schema, err := d.registry.ByID(ctx, topic+"-value", id)
	if err != nil {
		return nil, err
	}
	if schema == nil {
		return nil, fmt.Errorf("the sink registry does not know its schema id %d", id)
	}
	d.schemas[id] = &avroSchema{Schema: schema, fields: schema.All()}
	return d.schemas[id], nil
}
