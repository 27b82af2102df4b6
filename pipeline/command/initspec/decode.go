package initspec

// This file recognizes the format of records, and turns them into plain data.

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/nonfinite"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/formats"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// encoding is what a source has to say to read a record: a format without schemas, or a registry.
type encoding struct {
	format   spec.Format
	registry string
}

// hasSeries reports whether the format itself says what the time, the groups and the values are.
func (e encoding) hasSeries() bool { return e.format.Series() != nil }

// decoded is a record as plain data.
type decoded struct {
	encoding
	of     *kgo.Record
	schema *format.Schema // nil if the format has none
	values []any
	leaves []stream.Leaf // in the record's order, if there is no schema
}

// unreadable says why a record is in no known format. Other errors are those of a registry.
type unreadable string

func (u unreadable) Error() string { return string(u) }

// decode fills the sample with the records of the most frequent encoding.
func (s *Sample) decode(ctx context.Context, registries Registries, all, recent []*kgo.Record) error {
	by, why := map[encoding][]decoded{}, unreadable("")
	unknown := map[string]error{} // by registry and id, so that each is asked for once
	for _, r := range all {
		if len(r.Value) == 0 {
			continue
		}
		s.records++
		if err := records.CheckSize(r); err != nil {
			why = unreadable(err.Error())
			continue
		}
		d, err := decodeRegistered(ctx, registries, r, unknown)
		if errors.As(err, new(unreadable)) {
			if plain, ok := decodeSchemaless(r); ok {
				d, err = plain, nil
			}
		}
		if err != nil && !errors.As(err, &why) {
			return err
		}
		if err == nil {
			if by[d.encoding] = append(by[d.encoding], d); len(by[d.encoding]) > len(by[s.encoding]) {
				s.encoding = d.encoding
			}
		}
	}
	s.preferText(by)
	s.unreadable = s.records - len(by[s.encoding])
	for _, d := range by[s.encoding] {
		s.add(d, slices.Contains(recent, d.of))
	}
	switch {
	case s.records == 0:
		return fmt.Errorf("the last %d records from topic %s are all tombstones, so no spec can be inferred. Produce "+
			"some records with values, and try again", len(all), s.topic)
	case s.unreadable > len(by[s.encoding]):
		return fmt.Errorf("%d of the last %d records from topic %s cannot be read: %w", s.unreadable, s.records, s.topic, cmp.Or(why, "they have several formats"))
	case len(s.rows) == 0:
		return fmt.Errorf("the last %d records from topic %s contain no objects or values, so no spec can be inferred. "+
			"Produce some records with data, and try again", s.records, s.topic)
	}
	return nil
}

// preferText counts the records that are valid in another format as plain text, if they are only some of its lines. So it
// is with "GET status=200" in a log, and with the numbers of a sensor that is sometimes "unavailable".
func (s *Sample) preferText(by map[encoding][]decoded) {
	plain := encoding{format: spec.FormatText}
	for _, other := range []encoding{{format: spec.FormatJSON}, {format: spec.FormatInflux}} {
		isBare := func(d decoded) bool { return formats.Of(spec.FormatText).Recognize(d.of.Value) }
		areNumbers := other.format == spec.FormatJSON && s.encoding == other && len(by[plain]) > 0
		if !areNumbers && s.encoding != plain || slices.ContainsFunc(by[other], func(d decoded) bool { return !isBare(d) }) {
			continue
		}
		for _, d := range by[other] {
			by[plain] = append(by[plain], decoded{encoding: plain, of: d.of, values: []any{string(d.of.Value)}})
		}
		s.encoding = plain
	}
	slices.SortStableFunc(by[plain], func(a, b decoded) int { return cmp.Compare(a.of.Offset, b.of.Offset) })
}

func (s *Sample) add(d decoded, recent bool) {
	if d.schema != nil && !slices.Contains(s.schemas, d.schema) {
		s.schemas, d.leaves = append(s.schemas, d.schema), d.schema.Leaves(nil)
	}
	for _, l := range d.leaves {
		if _, ok := s.order[l.Name()]; !ok {
			s.order[l.Name()] = len(s.order)
		}
	}
	for _, v := range d.values {
		if _, ok := v.(map[string]any); !ok {
			v = map[string]any{"value": v}
		}
		s.rows = append(s.rows, row{d.of, v, recent})
	}
}

// decodeRegistered decodes a record that names its schema. That of a pipeline's result is in the
// registry of sinks.
func decodeRegistered(ctx context.Context, registries Registries, r *kgo.Record, unknown map[string]error) (d decoded, err error) {
	d = decoded{of: r, encoding: encoding{registry: spec.SourceRegistry}}
	if cluster.WriterOf(r) != "" {
		d.registry = spec.SinkRegistry
	}
	framing := records.NewFraming(nil, r.Topic)
	if serializers, isSure := format.PrimitiveSerializer(r.Value); isSure && !framing.InHeaders(r.Headers) {
		return d, unreadable(fmt.Sprintf("they seem to be from Kafka's %s. %s", serializers, format.PrimitiveRemedy))
	}
	if _, _, err := framing.Split(ctx, r.Value, r.Headers); err != nil {
		return d, unknownFormat(r.Value) // no registry is needed, so it may be down
	}
	client, err := registries(d.registry)
	if err != nil {
		return d, err
	}
	id, body, err := records.NewFraming(client, r.Topic).Split(ctx, r.Value, r.Headers)
	switch {
	case err != nil:
		return d, err
	case client == nil:
		return d, unreadable(fmt.Sprintf("they have a schema id, but no registry is configured. Set --%s-registry", d.registry))
	}
	key := d.registry + id.String()
	if unknown[key] == nil {
		d.schema, unknown[key] = schemaOf(ctx, client, d.registry, r.Topic, id)
	}
	if unknown[key] != nil {
		return d, unknown[key]
	}
	var value any
	if d.schema, body, err = d.schema.Message(body); err == nil {
		value, err = d.schema.Value(body)
	}
	if err != nil {
		return d, unreadable(fmt.Sprintf("they do not match schema id %v (%v). Check that this is the right registry", id, err))
	}
	if d.values, _ = value.([]any); d.values == nil {
		d.values = []any{value}
	}
	return d, nil
}

func schemaOf(ctx context.Context, client *registry.Client, name, topic string, id registry.ID) (*format.Schema, error) {
	schema, err := client.AwaitID(ctx, topic+"-value", id, 0)
	switch {
	case errors.As(err, new(*registry.SchemaError)):
		return nil, unreadable(fmt.Sprintf("schema id %v: %v", id, err))
	case err == nil && schema == nil:
		return nil, unreadable(fmt.Sprintf("the %s registry does not know schema id %v. Set the correct registry "+
			"with --%[1]s-registry", name, id))
	}
	return schema, err
}

func unknownFormat(value []byte) error {
	known := ""
	for _, f := range formats.All {
		if f.Schemaless != nil {
			known += ", " + f.Title
		}
	}
	return unreadable(fmt.Sprintf("their format is unknown (one begins with %+q). The init command recognizes "+
		"records with a schema id%s. For Protobuf or Avro without an id, write the source by hand, and name its "+
		"schema file under format. For text with control characters, write `format: text`", value[:min(len(value), 24)], known))
}

// decodeSchemaless decodes a record by the first format that recognizes it. Plain JSON is tried in any
// case, since its writers wrap it in many ways.
func decodeSchemaless(r *kgo.Record) (d decoded, ok bool) {
	d = decoded{of: r, encoding: encoding{format: spec.FormatJSON}}
	if f, ok := formats.Recognize(r.Value); ok {
		d.format = f.Name
	}
	of := formats.Of(d.format).Schemaless
	body, err := of.Body(r.Value)
	if err != nil {
		return d, false
	}
	for _, text := range of.Show(body) {
		v, ok := parseJSON(text)
		if !ok {
			return d, false
		}
		if d.values = append(d.values, v); len(d.values) == 1 {
			d.leaves = plainjson.Leaves(text, "")
		}
	}
	return d, true
}

func parseJSON(text []byte) (v any, ok bool) {
	text = nonfinite.Strict(text)
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	ok = json.Valid(text) && d.Decode(&v) == nil
	return v, ok
}
