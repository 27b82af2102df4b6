package results

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"math"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// decoder decodes records of any topic. Only one goroutine may use it.
type decoder struct {
	framings map[string]*records.Framing // by topic
	keys     map[string]*records.Keys    // by topic
	registry *registry.Client            // nil: there is none, and only records without a schema id can be read
	layouts  map[*format.Schema]*layout
	file     *format.Schema // of all records, which have no schema id; nil if no spec names one
	declared spec.Format    // the format that a spec gives the records, or ""

	noSchema      map[schemaKey]error // why an id has no usable schema
	noSchemaSince time.Time           // when noSchema was last emptied
}

// layout is what a schema's records look like, and what decodes them.
type layout struct {
	names, units []string
	places       []place
	decoder      format.Decoder
	room         stream.Batch
}

// place is where the value of a name lies in the room.
type place struct {
	form stream.Form
	slot int // or nested
	// isTimestamp marks a bound of a result's window. It is decoded as a time in seconds, but shown as JSON results have it.
	isTimestamp bool
	// isBoolean marks a field of a result that has only that type. It is decoded as 1 or 0.
	isBoolean bool
	// isArray marks a result of [:]. Its elements are numbers, but their slot is in the texts.
	isArray bool
}

// nested is the slot of an object or an array, which is taken from the whole value.
const nested = -1

func newDecoder(r *registry.Client) *decoder {
	return &decoder{registry: r, layouts: map[*format.Schema]*layout{}, framings: map[string]*records.Framing{}, keys: map[string]*records.Keys{}}
}

func (d *decoder) framing(topic string) *records.Framing {
	if d.framings[topic] == nil {
		d.framings[topic] = records.NewFraming(d.registry, topic)
	}
	return d.framings[topic]
}

// key returns a record's key as $key has it. If the registry fails, it returns the key as it is.
func (d *decoder) key(ctx context.Context, r *kgo.Record) string {
	if d.keys[r.Topic] == nil {
		d.keys[r.Topic] = records.NewKeys(d.registry, r.Topic)
	}
	key, err := d.keys[r.Topic].Text(ctx, r)
	if err != nil {
		key = r.Key
	}
	return string(key)
}

func (d *decoder) decode(ctx context.Context, r *kgo.Record) (Record, error) {
	out := Record{Topic: r.Topic, Partition: r.Partition, Offset: r.Offset, Timestamp: r.Timestamp, Key: d.key(ctx, r)}
	if reason, from, offset, ok := records.Origin(r); ok {
		return letter(out, r.Value, reason, from, offset), nil
	}
	sinkTime := records.SinkTimeOf(r)
	out.TimeIsStart = sinkTime == spec.SinkTimeStart
	out.TimeIsEnd = sinkTime == spec.SinkTimeEnd
	out.Warnings = records.WarningsOf(r)
	if start, end, ok := records.Withdrawn(r); ok {
		return withdrawalOf(out, start, end), nil
	}
	if d.file != nil && r.Value != nil {
		filled, err := d.fill(out, d.file, r.Value)
		if err != nil {
			return out, unreadablef("cannot decode with the schema file: %w", err)
		}
		return filled, nil
	}
	if len(r.Value) == 0 && !d.framing(r.Topic).InHeaders(r.Headers) || r.Value == nil {
		out.Names, out.Units, out.Values = []string{tombstone}, []string{""}, []any{true}
		return out, nil
	}
	framing := d.framing(r.Topic)
	if len(r.Value) > 0 && r.Value[0] != 0 && (!framing.InHeaders(r.Headers) || r.Value[0] == '{' && json.Valid(r.Value)) {
		text, _ := records.PlainResult(r)
		return plainRecord(out, text)
	}
	return d.decodeFramed(ctx, out, r)
}

// decodeFramed gives out the fields of a record that has a schema id.
func (d *decoder) decodeFramed(ctx context.Context, out Record, r *kgo.Record) (Record, error) {
	id, body, err := d.framing(r.Topic).Split(ctx, r.Value, r.Headers)
	if errors.As(err, new(records.FrameError)) {
		return out, &UnreadableError{Err: err}
	}
	if err != nil {
		return out, err
	}
	schema, err := d.findSchema(ctx, r.Topic, id)
	if errors.As(err, new(*registry.SchemaError)) && len(body) > 0 && (body[0] == '{' || body[0] == '"') { // written by a serializer of JSON Schema
		return plainRecord(out, body)
	}
	if err != nil {
		return out, err
	}
	schema, body, err = schema.Message(body)
	if err == nil {
		out, err = d.fill(out, schema, body)
	}
	if err != nil {
		return out, unreadablef("cannot decode with schema %v of the %s registry: %w", id, d.registry.Name, err)
	}
	return out, nil
}

// HasWarnings reports whether a record is a result with warnings, without decoding it.
func HasWarnings(r *kgo.Record) bool {
	_, _, _, isLetter := records.Origin(r) // A dead letter has the headers of its original.
	return !isLetter && records.WarningsOf(r) != nil
}

// fill gives a record the fields of a body.
func (d *decoder) fill(out Record, schema *format.Schema, body []byte) (Record, error) {
	t, err := d.layout(schema)
	if err != nil {
		return out, err
	}
	t.room.Arena = t.room.Arena[:0]
	if _, err := t.decoder.DecodeRun([][]byte{body}, 0, &t.room); err != nil {
		return out, err
	}
	out.Names, out.Units, out.Values = t.names, t.units, t.values()
	t.addNested(out.Values, schema, body)
	t.showBooleans(&out)
	return out, nil
}

// showBooleans turns the values that sink.types has made booleans into true and false, as JSON results have them. A group
// stays 1 or 0, because the expected results of existing tests have it in that form.
func (t *layout) showBooleans(r *Record) {
	for i, p := range t.places {
		if number, isNumber := r.Values[i].(float64); p.isBoolean && isNumber && i >= 3+r.Groups() {
			r.Values[i] = number == 1
		}
	}
}

// letterNames are the names of the values with which every dead letter begins.
var letterNames = []string{"reason", "topic", "partition", "offset"}

func (r *Record) isLetter() bool {
	return len(r.Names) >= len(letterNames) && slices.Equal(r.Names[:len(letterNames)], letterNames)
}

// letter shows a dead letter: why it is one, where it came from, and its value if that is a text. The
// value cannot be decoded, or it would be none.
func letter(out Record, value []byte, reason string, from stream.Partition, offset int64) Record {
	out.Names = slices.Clone(letterNames)
	out.Values = []any{reason, from.Topic, float64(from.ID), float64(offset)}
	if len(value) > 0 && value[0] != 0 && utf8.Valid(value) {
		out.Names, out.Values = append(out.Names, "value"), append(out.Values, string(value))
	}
	out.Names = append(out.Names, "position")
	out.Values = append(out.Values, spec.RecordPosition{Topic: from.Topic, Partition: from.ID, Offset: offset}.String())
	out.Units = make([]string, len(out.Names))
	return out
}

// layout returns what decodes the records of a schema.
func (d *decoder) layout(s *format.Schema) (t *layout, err error) {
	if t := d.layouts[s]; t != nil {
		return t, nil
	}
	t = &layout{}
	var want []stream.Column
	fields := s.AsRecord().All()
	isResult := len(fields) >= 3 && fields[0].Name == Time && fields[1].Name == WindowSize && fields[2].Name == Count
	for i, f := range fields {
		p := place{form: stream.Number, slot: len(t.room.Numbers)}
		p.isBoolean = isResult && slices.Equal(f.KeyTypes, []stream.KeyType{stream.KeyBoolean})
		switch {
		case isResult && format.IsArrayResult(s.AsRecord().Root().Fields[i].Type):
			p = place{form: stream.Number, slot: len(t.room.Texts), isArray: true}
			t.room.Texts = append(t.room.Texts, make([][]byte, 1))
			f.Path += stream.Every
		case isResult && stream.IsBound(f.Name) && strings.Contains(f.Type, "timestamp-millis"):
			p.isTimestamp = true
			t.room.Numbers = append(t.room.Numbers, make([]float64, 1))
		case f.Forms.Has(stream.Number) && !slices.Contains(f.KeyTypes, stream.KeyInteger): // a key keeps all digits
			t.room.Numbers = append(t.room.Numbers, make([]float64, 1))
		case f.Forms.Has(stream.Text):
			p = place{form: stream.Text, slot: len(t.room.Texts)}
			t.room.Texts = append(t.room.Texts, make([][]byte, 1))
		case f.Forms.Has(stream.Key): // a number or a text
			p = place{form: stream.Key, slot: len(t.room.Texts)}
			t.room.Texts = append(t.room.Texts, make([][]byte, 1))
		default:
			p.slot = nested
		}
		t.names, t.units, t.places = append(t.names, f.Name), append(t.units, f.Units), append(t.places, p)
		if p.slot != nested {
			want = append(want, stream.Column{Path: f.Path, Slot: p.slot, Form: p.form})
		}
	}
	t.decoder, err = s.AsRecord().Compile(want)
	if err != nil {
		return nil, err
	}
	d.layouts[s] = t
	return t, nil
}

// values copies the row that was decoded.
func (t *layout) values() []any {
	out := make([]any, len(t.places))
	for i, p := range t.places {
		switch {
		case p.slot == nested:
		case p.isArray:
			if text := format.ArrayResultJSON(stream.ElementNumbers(nil, t.room.Texts[p.slot][0])); text != nil {
				out[i] = text
			}
		case p.form == stream.Text && t.room.Texts[p.slot][0] != nil:
			out[i] = string(t.room.Texts[p.slot][0])
		case p.form.IsGroupValue() && t.room.Texts[p.slot][0] != nil:
			out[i] = plain(stream.GroupValue(t.room.Texts[p.slot][0]).AppendJSON(nil))
		case p.isTimestamp && !math.IsNaN(t.room.Numbers[p.slot][0]):
			millis := int64(math.Round(t.room.Numbers[p.slot][0] * 1e3))
			out[i] = time.UnixMilli(millis).UTC().Format(time.RFC3339Nano)
		case p.form == stream.Number && !math.IsNaN(t.room.Numbers[p.slot][0]):
			out[i] = t.room.Numbers[p.slot][0]
		}
	}
	return out
}

// plainRecord reads a record that is plain JSON.
func plainRecord(out Record, value []byte) (Record, error) {
	text, err := plainjson.Body(value)
	if err != nil {
		return out, &UnreadableError{Err: err}
	}
	if text = asObject(text); !bytes.HasPrefix(text, []byte("{")) {
		return out, unreadablef("the value has no schema id, and is not JSON, line protocol, OTLP or text (it begins with "+
			"%+.20q). If its schema is in a file, use -f to pass a spec that names that file", value)
	}
	text = nonfinite.Strict(text)
	out.Names, out.Values, err = members(text)
	if err != nil {
		return out, invalidJSON(text, err)
	}
	out.Units = make([]string, len(out.Names))
	return out, nil
}

// members returns the members of a JSON object, in its order. If a name comes twice, the last value counts.
func members(text []byte) (names []string, values []any, err error) {
	d := json.NewDecoder(bytes.NewReader(text))
	if _, err := d.Token(); err != nil { // the {
		return nil, nil, err
	}
	places := map[json.Token]int{}
	for d.More() {
		name, err := d.Token()
		if err != nil {
			return nil, nil, err
		}
		var raw json.RawMessage
		if err := d.Decode(&raw); err != nil {
			return nil, nil, err
		}
		if i, twice := places[name]; twice {
			values[i] = plain(raw)
			continue
		}
		places[name] = len(names)
		names, values = append(names, name.(string)), append(values, plain(raw))
	}
	_, err = d.Token() // the }
	return names, values, err
}

// plain returns a JSON value; what is nested stays text.
func plain(raw json.RawMessage) any {
	if raw[0] == '{' || raw[0] == '[' {
		return raw
	}
	if isLong(raw) {
		return json.Number(raw)
	}
	var v any
	if json.Unmarshal(raw, &v) != nil { // a number beyond a double
		return raw
	}
	return v
}
