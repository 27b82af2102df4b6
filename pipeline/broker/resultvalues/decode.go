// Package resultvalues reads the fields of a result from its record, and compares them (compare.go).
//
// Values are text. Numbers keep their digits, so that an id beyond 2^53 stays exact and a numeric column gets the number
// that a consumer of the sink sees. A sink may have had another format in the past, so each record says for itself whether
// it is Avro, JSON or line protocol.
package resultvalues

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/pipeline/format/scan"
)

// Value is a value of a result.
type Value struct {
	Text     []byte // nil for null
	IsString bool   // otherwise Text is a number, a boolean, an object or a list, as JSON writes it
}

// Field is a value with its name.
type Field struct {
	Name string
	Value
}

// Decoder reads results. Only one goroutine may use it.
type Decoder struct {
	registry *registry.Client
	schemas  map[schemaKey]*avroSchema
	members  scan.Members
	names    []string // those of the previous result, which the next one usually shares
}

// schemaKey identifies a schema. After a registry has lost its contents, a sink can get the former id of another.
type schemaKey struct {
	topic string
	id    int32
}

type avroSchema struct {
	*format.Schema
	fields []format.FieldInfo
	layout string // the result of layoutOf
}

// NewDecoder returns a Decoder that finds the schemas of Avro results in a registry, which may be nil.
func NewDecoder(r *registry.Client) *Decoder {
	return &Decoder{registry: r, schemas: map[schemaKey]*avroSchema{}}
}

// Each calls add for each field of a result, in order. Names and values may share the memory of the record.
func (d *Decoder) Each(ctx context.Context, r *kgo.Record, add func(name []byte, v Value)) error {
	if id, body, notAvro := format.Header(r.Value); notAvro == nil {
		return d.readAvro(ctx, r.Topic, id, body, add)
	}
	text, _ := records.PlainResult(r)
	return d.readJSON(text, add)
}

// Fields returns all that Each finds. It overwrites reuse, which is nil or the fields of an earlier result.
func (d *Decoder) Fields(ctx context.Context, r *kgo.Record, reuse []Field) ([]Field, error) {
	fields := slices.Grow(reuse[:0], len(d.names))
	err := d.Each(ctx, r, func(name []byte, v Value) {
		i := len(fields)
		if i == len(d.names) || d.names[i] != string(name) {
			d.names = append(d.names[:i], string(name))
		}
		fields = append(fields, Field{Name: d.names[i], Value: v})
	})
	return fields, err
}

func (d *Decoder) readJSON(text []byte, add func([]byte, Value)) error {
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
		add(name, v)
		return nil
	})
}

func (d *Decoder) readAvro(ctx context.Context, topic string, id int32, body []byte, add func([]byte, Value)) error {
	schema, err := d.schemaOf(ctx, topic, id)
	if err != nil {
		return err
	}
	whole, err := schema.Value(body)
	if err != nil {
		return err
	}
	values, _ := whole.(map[string]any)
	for i, f := range schema.fields {
		if format.IsArrayResult(schema.Root().Fields[i].Type) {
			add([]byte(f.Name), Value{Text: format.ArrayResultJSON(doublesOf(values[f.Name]))})
			continue
		}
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
		add([]byte(f.Name), v)
	}
	return nil
}

// doublesOf returns the elements of an array of doubles, as Schema.Value has decoded it.
func doublesOf(array any) []float64 {
	elements, _ := array.([]any)
	doubles := make([]float64, len(elements))
	for i, element := range elements {
		text, _ := element.(string) // NaN or an infinity
		number, _ := element.(json.Number)
		doubles[i], _ = strconv.ParseFloat(cmp.Or(text, string(number)), 64)
	}
	return doubles
}

func (d *Decoder) schemaOf(ctx context.Context, topic string, id int32) (*avroSchema, error) {
	key := schemaKey{topic, id}
	if schema := d.schemas[key]; schema != nil {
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
	fields := schema.All()
	d.schemas[key] = &avroSchema{Schema: schema, fields: fields, layout: layoutOf(fields)}
	return d.schemas[key], nil
}
