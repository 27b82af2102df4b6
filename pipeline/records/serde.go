// Package records turns source records into columns, and results into records. It is the way
// between Kafka's bytes and the core's batches, and needs no broker.
//
//	records -> Serde.Decode -> Buffer of batches -> engine -> results -> Serde.Encode -> records
//
// A Serde knows the writer schemas of the sources and the sink schemas that follow from them
// (describe.go). Several goroutines can decode at once, each with a Decoder of its own. rows.go
// fills the columns of a batch, and plain.go reads JSON, which has no schema. framing.go finds schema
// ids, and keys.go decodes keys. inspect.go finds numbers that are not aggregated.
package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/registry"

	"github.com/aggrun/aggrun/pipeline/codec"
	"github.com/aggrun/aggrun/pipeline/internal/planner"
	"github.com/aggrun/aggrun/pipeline/internal/stream"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Serde turns source records into columns, and results into records. It uses the
// layouts of their sinks. Discovery, the readers and the worker's goroutine use it.
type Serde struct {
	plan      *planner.Plan
	source    []*registry.Client // by source of the plan
	sink      *registry.Client
	log       *slog.Logger
	empty     []float64                               // the operations of a field without a value
	untyped   []int                                   // aggregates whose types are learnt from results
	Unknown   func()                                  // called when a registry does not know a schema id
	Patience  time.Duration                           // how long a registry may take to know the schema of a record
	partition func(r *kgo.Record, partitions int) int // the producer's partitioner; nil if none is known
	Count     func(topic string) int                  // returns how many partitions a topic has now; 0: not known
	PlainKeys *registry.Client                        // has the schemas of keys in sources of plain JSON; nil: none is given

	// LetterLimit is the max.message.bytes of the topic of dead letters; 0: the default. Only the
	// goroutine that makes dead letters may set it.
	LetterLimit int

	decimals   sync.Map // the topics whose decimals were warned of
	binaryKeys sync.Map // the topics whose keys were warned of
	inSeconds  sync.Map // the paths of times that were said to be in seconds
	numbers    *numbers // nil: nobody wants to know which are not aggregated

	mu      sync.Mutex // guards the rest, and what is known about shards
	byTopic map[string]topicShard
	bySink  map[string]*shard

	doubted sync.Map // the topics whose event times were warned of

	shared   sync.Mutex // held by Decode
	decoding *Decoder   // of Decode
}

// Decoder decodes records for one goroutine. It has the memory that this takes. What is known
// about schemas belongs to its serde.
type Decoder struct {
	serde  *Serde
	rows   rowDecoder
	plain  map[*planner.Layout]plainDecoder // of the shards whose records are plain JSON
	frames map[string]frames                // by topic
	inspector
}

// frames are what a decoder has learnt about the records of one topic.
type frames struct {
	values *Framing
	whole  *Keys
	key    *keyReader // nil: the spec names no field of keys
}

// NewDecoder makes a decoder for another goroutine.
func (s *Serde) NewDecoder() *Decoder {
	d := &Decoder{serde: s, plain: map[*planner.Layout]plainDecoder{}, frames: map[string]frames{}}
	d.rows.join, d.met = d.join, map[registry.ID]*decoder{}
	return d
}

// topicShard is a source topic and the shard to which it belongs.
type topicShard struct {
	*shard
	name       string
	source     int
	plain      bool          // its records are plain JSON
	partitions *partitions   // of the topic
	latest     *codec.Schema // at the start; nil if the topic had none
}

// shard is one sink topic. If each partition is a shard of the plan, the shards of one
// sink share it.
type shard struct {
	sink             string
	layouts          []*planner.Layout           // by source; nil for those without a topic
	decoders         []map[writerSchema]*decoder // by source
	told             time.Time                   // when a schema that cannot be used was last logged
	rounds           bool                        // it was logged that results round ids
	roundsAggregates bool                        // and that aggregates may
	types            []stream.Aggregate          // what results have shown of the types of aggregates
	encoder          encoder                     // for everything that the layouts have; nil after they have grown
	grown            int                         // how often the layouts have grown

	registering sync.Mutex // held while an encoder is made; taken before the serde's lock
}

// grew notes that the layouts have more than the encoder knows.
func (sh *shard) grew() {
	sh.encoder = nil
	sh.grown++
}

// encoder writes results.
type encoder interface {
	Append(dst []byte, r *stream.Result) []byte
}

// decoder is what is known about a writer schema.
type decoder struct {
	codec   columns
	tests   columns // those that where needs; nil: none, or they cannot be read
	reason  string  // why its records cannot be used; "" if they can
	seconds bool    // a derived event time is one of its timestamps, so the unit in the spec does not count
	unknown time.Time
	schema  *codec.Schema // with the source's names; nil for plain JSON
}

// columns reads records into the columns of a batch, beginning at a row. It stops at
// the first record that fails.
type columns interface {
	DecodeRun(bodies [][]byte, row int, b *stream.Batch) (done int, err error)
}

// writer is the part of a writer schema that grow needs.
type writer interface {
	planner.Numbers
	Field(path string) (info codec.FieldInfo, ok bool, err error)
}

const (
	forget      = 10 * time.Second // after this, a schema id that was unknown is asked for again
	maxDecoders = 10_000
)

// New makes the serde of a plan. source has the registry of each source, or nil for plain JSON.
func New(plan *planner.Plan, source []*registry.Client, sink *registry.Client, log *slog.Logger) *Serde {
	s := &Serde{
		plan: plan, source: source, sink: sink, log: log, Unknown: func() {}, empty: plan.Empty(), partition: partitioner(plan.Spec.Partitioner),
		byTopic: map[string]topicShard{}, bySink: map[string]*shard{}, Count: func(string) int { return 0 },
	}
	s.untyped, s.decoding = planner.Open(plan).Untyped(), s.NewDecoder()
	return s
}

// of returns the shard of a source topic.
func (s *Serde) of(topic string) topicShard {
	if sh, ok := s.byTopic[topic]; ok {
		return sh
	}
	sink := s.plan.Sink(topic)
	sh, ok := s.bySink[sink]
	if !ok {
		n := len(s.source)
		sh = &shard{sink: sink, layouts: make([]*planner.Layout, n), decoders: make([]map[writerSchema]*decoder, n)}
		s.bySink[sink] = sh
	}
	source, _ := s.plan.SourceOf(topic)
	if sh.layouts[source] == nil {
		sh.layouts[source], sh.decoders[source] = s.plan.NewLayout(source), map[writerSchema]*decoder{}
		sh.grew()
	}
	t := topicShard{shard: sh, name: topic, partitions: &partitions{}, source: source, plain: s.plan.Spec.Sources[source].Format == spec.FormatJSON}
	s.byTopic[topic] = t
	return t
}

// Decode does the same as Decoder.Decode, for any number of goroutines, one after the other.
func (s *Serde) Decode(ctx context.Context, id stream.Partition, records []*kgo.Record, to *Buffer) error {
	s.shared.Lock()
	defer s.shared.Unlock()
	return s.decoding.Decode(ctx, id, records, to)
}

// Decode adds the records of one partition to a buffer, as a batch. The buffer must have
// room for them.
func (d *Decoder) Decode(ctx context.Context, id stream.Partition, records []*kgo.Record, to *Buffer) error {
	rs, p := &d.rows, &d.serde.plan.Spec
	t, layout := d.serde.look(id.Topic)
	rs.time = p.Sources[t.source].Time
	rs.derive(d.serde.plan, t.source)
	rs.frames, rs.ctx = d.framesOf(t, layout), ctx
	rs.begin(t, layout, to, id, records)
	defer rs.drop()
	defer clear(d.met)
	for place, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		if r.Value == nil || len(r.Value) == 0 && t.plain {
			rs.batch.Tombstones = append(rs.batch.Tombstones, r.Offset)
			continue
		}
		if err := d.decodeRecord(ctx, place, r, rs); err != nil {
			return err
		}
	}
	rs.end()
	d.inspect(ctx, records)
	d.compareTimes()
	return rs.err
}

// framesOf returns what the decoder has learnt about the records of a topic.
func (d *Decoder) framesOf(t topicShard, layout planner.Layout) frames {
	f, ok := d.frames[t.name]
	if !ok {
		keys := d.serde.newKeys(t)
		f = frames{NewFraming(d.serde.source[t.source], t.name), keys, newKeyReader(d.serde, t, keys, layout.Columns)}
		d.frames[t.name] = f
	}
	return f
}

// look returns the shard of a source topic and its layout, as it is now.
func (s *Serde) look(topic string) (topicShard, planner.Layout) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.of(topic)
	return t, *t.layouts[t.source]
}

// decodeRecord decodes the record at a place of the batch.
func (d *Decoder) decodeRecord(ctx context.Context, place int, r *kgo.Record, rs *rowDecoder) error {
	at, reason := int64(0), ""
	if rs.time == nil {
		at, reason = eventTime(r)
	}
	if reason != "" || d.serde.partition != nil && !d.serde.placed(rs.topic, r) {
		return d.decodeFlawed(ctx, place, at, r, reason)
	}
	if body, ok := codec.BodyOf(r.Value, rs.usual); ok && len(r.Headers) == 0 {
		rs.add(place, at, body)
		return nil
	}
	return d.gather(ctx, place, at, r)
}

// gather finds the body and the decoders of the record at a place, whose event time is at.
func (d *Decoder) gather(ctx context.Context, place int, at int64, r *kgo.Record) (err error) {
	rs := &d.rows
	var id registry.ID
	var body []byte
	if rs.topic.plain {
		body, err = plainBody(r.Value)
	} else {
		id, body, err = rs.values.Split(ctx, r.Value, r.Headers)
	}
	if err != nil {
		return rs.unframed(ctx, r, err)
	}
	if rs.decoder == nil || id != rs.id || rs.key != nil {
		if err := d.choose(ctx, id, r); err != nil {
			return err
		}
	}
	if of := rs.failing; of != nil {
		rs.decode()
		bad := rs.refuse(r, body, of.reason)
		bad.Schema, bad.Unknown, bad.Objects = rs.schema, !of.unknown.IsZero() && !bad.LeftOut, rs.objectsIn(r)
		return nil
	}
	rs.add(place, at, body)
	return nil
}

// choose finds the decoders for a record's value and key. If the gathered records have other ones,
// they are decoded first.
func (d *Decoder) choose(ctx context.Context, id registry.ID, r *kgo.Record) (err error) {
	rs := &d.rows
	if rs.decoder == nil || id != rs.id {
		rs.decode()
		if rs.decoder, rs.layout, err = d.decoder(ctx, rs.topic, id); err != nil {
			return err
		}
		rs.id, d.met[id] = id, rs.decoder
		rs.widen()
	}
	rs.failing, rs.usual = nil, 0
	if rs.key == nil {
		rs.schema = id.Number
	} else if err := rs.chooseKey(ctx, r); err != nil || rs.err != nil {
		return cmp.Or(err, rs.err)
	}
	if rs.decoder.reason != "" {
		rs.failing = rs.decoder
	} else if rs.key == nil {
		rs.usual = id.Number
	}
	return nil
}

func isSchemaError(err error) bool { return errors.As(err, new(*registry.SchemaError)) }

// writerSchema identifies a writer schema. Topics may have different schemas of one id, in
// different contexts of their registry.
type writerSchema struct {
	topic string
	id    registry.ID
}

func (t topicShard) writer(id registry.ID) writerSchema { return writerSchema{t.name, id} }

// decoder returns what is known about a writer schema, and the layout that it fills. It asks the
// registry if it has to.
func (d *Decoder) decoder(ctx context.Context, t topicShard, id registry.ID) (of *decoder, layout planner.Layout, err error) {
	s := d.serde
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.plain {
		of, err = d.compilePlain(t)
	} else if of = t.known(id); of == nil {
		of, err = s.learnWriter(ctx, t, id)
	}
	return of, *t.layouts[t.source], err
}

// known returns the decoder of a writer schema, or nil if the registry has to be asked.
func (t topicShard) known(id registry.ID) *decoder {
	of := t.decoders[t.source][t.writer(id)]
	if of != nil && !of.unknown.IsZero() && time.Since(of.unknown) > forget {
		return nil
	}
	return of
}

// learnWriter asks the registry for a writer schema. Meanwhile others may decode.
func (s *Serde) learnWriter(ctx context.Context, t topicShard, id registry.ID) (*decoder, error) {
	patience := s.Patience
	if t.decoders[t.source][t.writer(id)] != nil {
		patience = 0 // it was waited for in vain
	}
	s.mu.Unlock()
	schema, err := s.source[t.source].AwaitID(ctx, t.name+"-value", id, patience)
	s.mu.Lock()
	if of := t.known(id); of != nil && (schema == nil || of.unknown.IsZero()) {
		return of, nil // another decoder has asked too, and has learnt no less
	}
	return s.compile(t, id, schema, err)
}

// compile takes what the registry has answered about a writer schema, and adds its new fields to the
// layout.
func (s *Serde) compile(t topicShard, id registry.ID, schema *codec.Schema, err error) (*decoder, error) {
	d := &decoder{}
	if schema != nil {
		d.tests = s.compileTests(t, schema)
		if inner, wrong := schema.Within(s.plan.Spec.Sources[t.source].Within); wrong != nil {
			d.reason = fmt.Sprintf("schema id %v: %v (within)", id, wrong)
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
		d.codec, d.reason = s.project(t, schema, id)
		d.seconds = schema.AreTimes(planner.Open(s.plan).Sources[t.source].TimeChoices())
		d.schema = schema
		s.warnOfSeconds(t, schema)
		s.numbers.add(t.source, schema, nil)
	}
	if d.reason != "" && time.Since(t.told) > forget {
		t.told = time.Now()
		s.log.Warn("records that cannot be decoded", "topic", t.name, "schema", id.String(), "reason", d.reason)
	}
	decoders := t.decoders[t.source]
	if len(decoders) > maxDecoders {
		clear(decoders) // garbage in schema ids must not fill the memory
	}
	decoders[t.writer(id)] = d
	return d, nil
}

// grow adds the fields of a writer schema to the layout, and the types of its group
// values. Decoders know only the columns that existed when they were compiled. So if
// there are new fields, all decoders are compiled again.
func (s *Serde) grow(t topicShard, schema writer) error {
	layout := t.layouts[t.source]
	had := len(layout.Fields)
	fields, err := s.plan.Take(t.source, schema)
	if err != nil {
		return err
	}
	for _, f := range fields {
		if err := layout.Add(f); err != nil {
			return err
		}
	}
	if len(layout.Fields) > had {
		clear(t.decoders[t.source])
		t.grew()
	}
	for _, c := range layout.Columns {
		if c.Form != stream.Key || stream.IsKeyField(c.Path) {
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
func (s *Serde) project(t topicShard, schema *codec.Schema, id registry.ID) (columns, string) {
	for _, path := range s.plan.Listed(t.source) {
		if info, ok, err := schema.Field(path); err == nil && ok && !info.Forms.Has(stream.Number) && !schema.Aliased(path) {
			return nil, fmt.Sprintf("field %s is %s in schema id %v, not a number", path, info.Type, id)
		}
	}
	for _, c := range t.layouts[t.source].Columns {
		if info, ok, err := schema.Field(c.Path); c.Optional && c.Form != stream.Rest && err == nil && ok && !info.Forms.Has(c.Form) {
			s.log.Warn("a field is no number in one of the schemas, and is missing in its records", "sink", t.sink, "field", c.Path, "type", info.Type, "schema", id.String())
		}
	}
	d, err := codec.CompileDecoder(schema, t.layouts[t.source].Columns)
	if err != nil {
		return nil, fmt.Sprintf("schema id %v: %v", id, err)
	}
	return d, ""
}
