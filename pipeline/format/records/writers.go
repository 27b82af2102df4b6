package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file makes the decoders of writer schemas, and adds their fields to the layouts.

// decoder is what is known about a writer schema.
type decoder struct {
	codec   format.Decoder
	tests   format.Decoder // those that where needs; nil: none, or they cannot be read
	timed   format.Decoder // those that where and event time need; nil likewise
	timing  format.Decoder // those that event time needs; nil likewise
	missing blanker        // corrects what any of these has decoded
	reason  string         // why its records cannot be used; "" if they can
	seconds bool           // a derived event time is one of its timestamps, so the unit in the spec does not count
	unknown time.Time
	schema  *format.Schema // with the source's names; nil if the format has none
	watch   *schemaWatch   // nil if the format has no schemas, or the spec no operations

	message string         // the first bytes of its bodies, which choose their type in the registered schema
	several *format.Schema // the registered schema, if bodies choose a type; the decoder then reads nothing
	whole   *format.Schema // schema, as it is registered
	taken   bool           // a goroutine uses codec, tests, timed and timing
}

// reads reports whether a body with the decoder's schema id is of its type.
func (d *decoder) reads(body []byte) bool {
	n := len(d.message)
	return d.several == nil && (n == 0 || len(body) >= n && string(body[:n]) == d.message && format.BeginsMessage(body[n:]))
}

// ownDecoder is one goroutine's copy of a shard's decoder, since those of formats may keep state.
type ownDecoder struct{ shared, own *decoder }

// writer is the part of a writer schema that grow needs.
type writer interface {
	planner.Numbers
	Field(path string) (info format.FieldInfo, ok bool, err error)
}

const (
	forget      = 10 * time.Second // after this, a schema id that was unknown is asked for again
	maxDecoders = 10_000
)

func isSchemaError(err error) bool { return errors.As(err, new(*registry.SchemaError)) }

// writerSchema identifies a writer schema. Topics may have different schemas of one id, in
// different contexts of their registry.
type writerSchema struct {
	topic   string
	id      registry.ID
	message string // as in decoder
}

// decoder returns what is known about the writer schema of a body, and the layout that it fills. It asks
// the registry if it has to.
func (d *Decoder) decoder(ctx context.Context, t topicShard, id registry.ID, body []byte) (of *decoder, layout planner.Layout, err error) {
	s := d.serde
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.schemaless != nil {
		of, err = d.compilePlain(t)
		return of, *t.layouts[t.source], err
	}
	w := writerSchema{topic: t.name, id: id}
	if of = t.known(w); of == nil {
		of, err = s.learnWriter(ctx, t, w)
	}
	if err == nil && of.several != nil {
		of, err = s.learnMessage(t, w, of.several, body)
	}
	if err == nil {
		w.message = of.message
		of = d.copyOf(t, w, of)
	}
	return of, *t.layouts[t.source], err
}

// copyOf returns a decoder like shared that no other goroutine uses. The first to ask gets shared itself.
func (d *Decoder) copyOf(t topicShard, w writerSchema, shared *decoder) *decoder {
	if have := d.own[w]; have.shared == shared {
		return have.own
	}
	own := shared
	if shared.taken {
		own = new(*shared)
		if own.tests != nil {
			own.tests, own.timed = d.serde.compileTests(t, own.whole)
		}
		if own.timing != nil {
			own.timing = d.serde.compileTiming(t, own.whole)
		}
		if own.codec != nil {
			own.codec, _ = format.WithChecks(d.serde.columnsIn(t, own.schema), own.schema.Compile) // it has been compiled before
		}
	}
	if shared.taken = true; len(d.own) > maxDecoders {
		clear(d.own)
	}
	d.own[w] = ownDecoder{shared, own}
	return own
}

// known returns the decoder of a writer schema, or nil if the registry has to be asked.
func (t topicShard) known(w writerSchema) *decoder {
	of := t.decoders[t.source][w]
	if of != nil && !of.unknown.IsZero() && time.Since(of.unknown) > forget {
		return nil
	}
	return of
}

// learnWriter reads the schema file, or asks the registry for a writer schema. Meanwhile others may decode.
func (s *Serde) learnWriter(ctx context.Context, t topicShard, w writerSchema) (*decoder, error) {
	if !t.framed {
		schema, err := s.files[t.source]()
		if err != nil {
			return nil, stream.Stopf("%v", err)
		}
		return s.compile(t, w, schema, nil)
	}
	patience := s.Patience
	if t.decoders[t.source][w] != nil {
		patience = 0 // it was waited for in vain
	}
	schema, err := func() (*format.Schema, error) {
		s.mu.Unlock()
		defer s.mu.Lock() // also after a panic: the caller's deferred Unlock would end the process
		return s.source[t.source].AwaitID(ctx, t.name+"-value", w.id, patience)
	}()
	if of := t.known(w); of != nil && (schema == nil || of.unknown.IsZero()) {
		return of, nil // another decoder has asked too, and has learnt no less
	}
	if schema != nil && schema.HasMessages() {
		return t.keep(w, &decoder{several: schema}), nil
	}
	return s.compile(t, w, schema, err)
}

// learnMessage returns the decoder for the type that a body chooses among several.
func (s *Serde) learnMessage(t topicShard, w writerSchema, several *format.Schema, body []byte) (*decoder, error) {
	schema, rest, err := several.Message(body)
	if err != nil {
		return &decoder{several: several, reason: fmt.Sprintf("%s: %v", t.nameOf(w), err)}, nil
	}
	w.message = string(body[:len(body)-len(rest)])
	if of := t.known(w); of != nil {
		return of, nil
	}
	return s.compile(t, w, schema, nil)
}

// warnOfDoubt warns if the bytes that have chosen a type may mean another one.
func (s *Serde) warnOfDoubt(t topicShard, w writerSchema, read *format.Schema) {
	doubter, ok := read.Encoding().(format.Doubter)
	if !ok {
		return
	}
	other := doubter.Doubt([]byte(cmp.Or(w.message, w.id.Message())))
	if other == "" {
		return
	}
	f := finding.Problem(finding.MessageAmbiguous, "The message indexes in records from topic %s can mean two messages of schema %s, "+
		"because clients differ in whether they count map fields. The records are read as %s, "+
		"but Confluent's Go client would mean %s.", t.name, w.id, read.Root().Name, other).
		Do("If the producer uses that client, declare nested messages before the map fields, or at the top level of the file.").
		With("schema", w.id.String(), "read", read.Root().Name, "other", other)
	s.Problems.Mention(s.atSource(t.source, f).On(t.name))
}

// warnOfUnusable reports a writer schema whose records cannot be decoded. It is only mentioned, because these records
// become an active problem when they are counted as bad records.
func (s *Serde) warnOfUnusable(t topicShard, w writerSchema, reason string) {
	f := finding.New(finding.SchemaUnusable, "Topic %s has records that cannot be decoded: %s", t.name, words.Stop(reason)).
		Do("Check the producer's schema and registry, or adapt the spec to the schema.").
		Keyed(w.id).With("topic", t.name, "schema", w.id.String(), "reason", reason)
	f.Severity = finding.Warning // The records of other schemas are still read.
	s.Problems.Mention(s.atSource(t.source, f).On(t.name))
}

// nameOf names a writer schema in messages.
func (t topicShard) nameOf(w writerSchema) string {
	if !t.framed {
		return "the schema file"
	}
	return "schema id " + w.id.String()
}

// keep remembers the decoder of a writer schema.
func (t topicShard) keep(w writerSchema, d *decoder) *decoder {
	decoders := t.decoders[t.source]
	if len(decoders) > maxDecoders {
		clear(decoders) // garbage in schema ids must not fill the memory
	}
	decoders[w] = d
	return d
}

// compile takes what the registry has answered about a writer schema, and adds its new fields to the
// layout.
func (s *Serde) compile(t topicShard, w writerSchema, schema *format.Schema, err error) (*decoder, error) {
	d, id := &decoder{message: w.message, whole: schema}, w.id
	if schema != nil {
		s.warnOfDoubt(t, w, schema)
		d.tests, d.timed = s.compileTests(t, schema)
		d.timing = s.compileTiming(t, schema)
		if inner, wrong := schema.Within(s.plan.Spec.Sources[t.source].Within); wrong != nil {
			d.reason = fmt.Sprintf("%s does not fit the within setting: %v", t.nameOf(w), wrong)
		} else {
			schema = inner
		}
	}
	switch {
	case d.reason != "":
	case isSchemaError(err):
		d.reason = fmt.Sprintf("schema id %v: %v", id, err)
	case err != nil:
		return nil, err
	case schema == nil:
		s.Unknown()
		d.unknown = time.Now()
		d.reason = fmt.Sprintf("the source registry does not know schema id %v", id)
	default:
		schema = schema.Called(s.plan.Names(t.source))
		if err := s.grow(t, schema); err != nil {
			return nil, err
		}
		d.codec, d.reason = s.project(t, schema, w)
		d.seconds = schema.AreTimes(s.plan.Sources[t.source].TimeChoices())
		d.schema = schema
		d.watch = s.watchSchema(t, w, schema)
		s.warnOfSeconds(t, schema)
		s.numbers.add(t.source, schema, nil)
	}
	if d.whole != nil {
		d.missing = newBlanker(t.layouts[t.source].Columns, cmp.Or(d.schema, d.whole))
	}
	if d.reason != "" && time.Since(t.told) > forget {
		t.told = time.Now()
		s.warnOfUnusable(t, w, d.reason)
	}
	return t.keep(w, d), nil
}

// addFields adds fields to the layout, unless it has them. Decoders know only the columns that existed when they were
// compiled. So if there are new fields, all decoders are compiled again.
func (t topicShard) addFields(fields []stream.Field) error {
	layout := t.layouts[t.source]
	had := len(layout.Fields)
	for _, f := range fields {
		if err := layout.Add(f); err != nil {
			return err
		}
	}
	if len(layout.Fields) > had {
		clear(t.decoders[t.source])
		t.grew()
	}
	return nil
}

// grow adds the fields of a writer schema to the layout, and the types of its group values.
func (s *Serde) grow(t topicShard, schema writer) error {
	fields, err := s.plan.Take(t.source, schema)
	if err != nil {
		return err
	}
	if err := t.addFields(fields); err != nil {
		return err
	}
	layout := t.layouts[t.source]
	for _, c := range layout.Columns {
		if !c.Form.IsGroupValue() || stream.IsKeyField(c.Path) || stream.IsHeader(c.Path) {
			continue
		}
		if info, ok, err := schema.Field(c.Path); ok && err == nil && layout.Group(info.Field, info.KeyTypes) {
			t.grew()
		}
	}
	return nil
}

// project compiles a decoder for the layout's columns. Columns that the schema does not
// have are missing in its records.
func (s *Serde) project(t topicShard, schema *format.Schema, w writerSchema) (format.Decoder, string) {
	return format.Project(schema, t.nameOf(w), s.columnsIn(t, schema), s.plan.MustBeNumbers(t.source))
}

// columnsIn returns the layout's columns as they are read from the records of a schema. In aggrun's own results, the
// column that another schema's count has brought is missing, so it gets a path that no schema has.
func (s *Serde) columnsIn(t topicShard, schema *format.Schema) []stream.Column {
	columns := t.layouts[t.source].Columns
	isResult := slices.ContainsFunc(schema.Fields(), func(f stream.Field) bool { return f.Path == stream.WindowSizeField })
	if !isResult || !s.plan.TakesCount(s.plan.Sources[t.source]) {
		return columns
	}
	columns = slices.Clone(columns)
	for i, c := range columns {
		if c.Path == stream.CountField && c.Optional {
			columns[i].Path = "count outside results"
		}
	}
	return columns
}
