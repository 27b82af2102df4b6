package records

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file reads fields of keys, such as $key.id. Avro is read by its schema, and any other key as a
// JSON object. If a record has no key, these fields are missing.

// keyReader reads the fields of one topic's keys, for one goroutine.
type keyReader struct {
	serde    *Serde
	topic    topicShard
	keys     *Keys
	integer  spec.KeyType    // "": the keys are no integers
	columns  []stream.Column // with paths that begin at the key
	tests    []stream.Column // those that where needs
	single   bool            // a column reads a key that is one value
	envelope bool            // all columns begin at the envelope of Connect's JsonConverter
	decoders map[keyForm]*decoder

	form keyForm  // of the gathered records
	of   *decoder // of form; nil: none yet
	body [1][]byte
}

// keyForm says how a key is written.
type keyForm struct {
	none    bool           // there is no key
	avro    *format.Schema // nil: it is read as JSON
	id      registry.ID
	skip    int    // the bytes before its Avro
	unknown string // says that the registry does not know id
}

// noKey is read in the place of a key that a record does not have.
var noKey = []byte("{}")

// newKeyReader returns nil if no column is a field of the key.
func newKeyReader(s *Serde, t topicShard, keys *Keys, columns []stream.Column) *keyReader {
	source := s.plan.Sources[t.source]
	integer := source.Spec.Key
	if columns = keyColumns(columns, integer); columns == nil {
		return nil
	}
	k := &keyReader{
		serde: s, topic: t, keys: keys, integer: integer, decoders: map[keyForm]*decoder{},
		columns: columns, tests: keyColumns(source.Tests, integer), envelope: true,
	}
	for _, c := range columns {
		first := c.Path[:strings.IndexAny(c.Path+".", ".[")]
		k.single = k.single || first == "value"
		k.envelope = k.envelope && slices.Contains([]string{"schema", "payload"}, first)
	}
	return k
}

// keyColumns returns the columns that are fields of the key, with paths that begin there. A key that is
// an integer is its own field "value".
func keyColumns(all []stream.Column, integer spec.KeyType) (columns []stream.Column) {
	for _, c := range all {
		if c.Path == keyPath && integer != "" {
			c.Path = stream.InKey + "value"
		}
		if path, ok := strings.CutPrefix(c.Path, stream.InKey); ok {
			c.Path = path
			columns = append(columns, c)
		}
	}
	return columns
}

// chooseKey finds the decoder for a record's key. If the gathered records have another one, they are
// decoded first.
//
// A replay must refuse the records whose schema was unknown, and no others. It tells them by one
// number. So that number stands for both schemas.
func (rs *rowDecoder) chooseKey(ctx context.Context, r *kgo.Record) error {
	k := rs.key
	form, err := k.formOf(ctx, r)
	if err == nil && (k.of == nil || form != k.form) {
		rs.decode()
		k.form = form
		k.of, err = k.decoder()
	}
	if err == nil && k.of.reason != "" {
		rs.failing = k.of
	}
	rs.schema = rs.id.Number ^ int32(uint32(form.id.Number)*0x9e3779b1)
	return err
}

// formOf finds how a record's key is written. The error is the registry's.
func (k *keyReader) formOf(ctx context.Context, r *kgo.Record) (keyForm, error) {
	if k.integer != "" || k.keys.lacks(r) {
		return keyForm{none: len(r.Key) == 0}, nil
	}
	f, err := k.keys.frame(ctx, r)
	switch {
	case f.avro != nil && !f.avro.IsBytes():
		return keyForm{avro: f.avro, id: f.id, skip: len(r.Key) - len(f.body)}, nil
	case !f.unknown.IsZero() && (k.topic.framed || decodeKey(r.Key, f).binary):
		return keyForm{id: f.id, unknown: f.wrong}, nil
	case f.wrong != "" || f.avro != nil:
		return keyForm{id: f.id}, nil
	}
	return keyForm{}, err
}

// decoder returns the decoder for the current form.
func (k *keyReader) decoder() (of *decoder, err error) {
	switch of = k.decoders[k.form]; {
	case of != nil:
		return of, nil
	case k.form.unknown != "":
		k.serde.Unknown()
		of = refusedKey("%s", k.form.unknown)
		of.unknown = time.Now()
	case k.form.avro != nil:
		of = k.compile(k.form.avro.AsRecord())
	default:
		of, err = k.compilePlain()
	}
	if len(k.decoders) > maxDecoders {
		clear(k.decoders)
	}
	k.decoders[k.form] = of
	return of, err
}

func refusedKey(format string, args ...any) *decoder {
	return &decoder{reason: "cannot read the key: " + fmt.Sprintf(format, args...)}
}

func (k *keyReader) compilePlain() (*decoder, error) {
	all, err := plainjson.NewDecoder(format.Request{Columns: k.columns})
	if err != nil {
		return nil, err
	}
	if !k.form.none {
		k.serde.DescribeKey(k.topic.name, shown(nil))
	}
	tests, err := plainjson.NewDecoder(format.Request{Columns: k.tests})
	return &decoder{codec: all, tests: tests}, err
}

func (k *keyReader) compile(schema *format.Schema) *decoder {
	all, err := schema.Compile(k.columns)
	of := &decoder{codec: all}
	if err != nil {
		of = refusedKey("schema id %v: %v", k.form.id, err)
	}
	if tests, err := schema.Compile(k.tests); err == nil {
		of.tests = tests
	}
	k.serde.DescribeKey(k.topic.name, schema)
	return of
}

// DescribeKey adds the types of the group values in a topic's keys to its shard. Call it before
// Describe, so that the first schema of the sink has them.
func (s *Serde) DescribeKey(topic string, schema writer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	layout := t.layouts[t.source]
	for _, c := range keyColumns(layout.Columns, "") {
		info, ok, err := schema.Field(c.Path)
		info.Path = stream.InKey + c.Path
		if ok && err == nil && layout.Group(info.Field, info.KeyTypes) {
			t.grew()
		}
	}
}

// readKey fills a row from a key of the current form.
func (rs *rowDecoder) readKey(k *keyReader, by format.Decoder, r *kgo.Record, row int, b *stream.Batch) (err error) {
	switch {
	case k.form.none:
		err = k.read(by, noKey, row, b)
	case k.form.avro != nil:
		err = k.read(by, r.Key[k.form.skip:], row, b)
	case k.integer != "":
		from := len(b.Arena) // columns may be views of it
		if b.Arena, err = appendInteger(b.Arena, r.Key, k.integer); err == nil {
			err = k.read(by, b.Arena[from:], row, b)
		}
	default:
		err = rs.readPlainKey(k, by, r, row, b)
	}
	if err != nil {
		return fmt.Errorf("cannot read the key: %w", err)
	}
	return nil
}

// readCheckedKey fills a row in the one column of k, which only expect reads. A key that cannot be read counts as a value of the
// wrong type.
func (rs *rowDecoder) readCheckedKey(k *keyReader, r *kgo.Record, row int) {
	if k.form, rs.err = k.formOf(rs.ctx, r); rs.err != nil {
		return
	}
	column := &k.columns[0]
	rs.batch.Numbers[column.Mistyped][row] = 0
	of, err := k.decoder()
	if err != nil || of.reason != "" || rs.readKey(k, of.codec, r, row, rs.batch) != nil {
		rs.batch.SetMistyped(column, row)
	}
}

// readPlainKey reads a key that is no Avro. An object without an envelope is read where it is.
func (rs *rowDecoder) readPlainKey(k *keyReader, by format.Decoder, r *kgo.Record, row int, b *stream.Batch) (err error) {
	if body, _ := plainjson.Body(r.Key); bytes.HasPrefix(bytes.TrimSpace(body), []byte("{")) && (k.envelope || !bytes.Contains(body, []byte(`"payload"`))) {
		if err = k.read(by, body, row, b); err == nil {
			return nil
		}
	}
	key, failed := k.keys.decode(rs.ctx, r)
	switch {
	case failed != nil:
		rs.err = failed
		return failed
	case key.binary:
		return errors.New(key.advice)
	case !key.single || k.single || key.text == nil:
		return k.read(by, key.fields, row, b)
	case err != nil:
		return err
	}
	return fmt.Errorf("%.40q is a single value and has no field %s; use $key to read the whole key", key.text, k.columns[0].Path)
}

func (k *keyReader) read(by format.Decoder, body []byte, row int, b *stream.Batch) error {
	k.body[0] = body
	_, err := by.DecodeRun(k.body[:], row, b)
	k.body[0] = nil
	return err
}

// testKey fills the columns that where needs in the only row of b. It reports whether that is possible.
func (rs *rowDecoder) testKey(r *kgo.Record, b *stream.Batch) bool {
	k := rs.key
	return len(k.tests) == 0 || k.of.tests != nil && rs.readKey(k, k.of.tests, r, 0, b) == nil
}
