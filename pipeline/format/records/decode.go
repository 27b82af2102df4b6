package records

import (
	"cmp"
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/core/conversions"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the body and the decoder of each record.

// Decoder decodes records for one goroutine. It has the memory that this takes. What is known
// about schemas belongs to its serde.
type Decoder struct {
	serde    *Serde
	rows     rowDecoder
	plain    map[*planner.Layout]plainDecoder // of the shards whose records have no schemas
	own      map[writerSchema]ownDecoder      // of the others
	frames   map[string]frames                // by topic
	shifts   map[string]*stream.Shift         // by topic
	mistyped []mistypedValue                  // of the current batch
	inspector

	conversions  *conversions.Check // nil until checkRounding needs it
	ancientLooks map[string]budget  // by topic; limits the rows for which compareTimes evaluates where
}

// frames are what a decoder has learnt about the records of one topic.
type frames struct {
	values *Framing
	whole  *Keys
	key    *keyReader // nil: the spec names no field of keys
	// checkedKeys has a reader for each field of keys that only expect reads.
	checkedKeys []*keyReader
}

// NewDecoder makes a decoder for another goroutine.
func (s *Serde) NewDecoder() *Decoder {
	d := &Decoder{serde: s, plain: map[*planner.Layout]plainDecoder{}, own: map[writerSchema]ownDecoder{}, frames: map[string]frames{}}
	d.rows.join, d.met, d.shifts = d.join, map[registry.ID]*decoder{}, map[string]*stream.Shift{}
	d.ancientLooks = map[string]budget{}
	return d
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
	rs.ownTime = rs.time != nil && rs.time.Field == spec.OwnTime
	rs.derive(d.serde.plan, t.source)
	rs.frames, rs.ctx = d.framesOf(t, layout), ctx
	rs.now = time.Now()
	d.mistyped = d.mistyped[:0]
	rs.begin(t, layout, to, id, records)
	defer rs.drop()
	defer clear(d.met)
	hasHeaders := false
	for place, r := range records {
		if r.Attrs.IsControl() {
			continue
		}
		hasHeaders = hasHeaders || len(r.Headers) > 0
		if r.Value == nil || len(r.Value) == 0 && t.schemaless != nil {
			rs.addWithoutValue(r)
			continue
		}
		if err := d.decodeRecord(ctx, place, r, rs); err != nil {
			return err
		}
	}
	rs.end()
	if hasHeaders {
		rs.batch.Results = appendResultRuns(rs.batch.Results, records)
	}
	d.checkReusedIDs(ctx)
	d.inspect(ctx, records)
	d.checkValueTypes()
	d.checkPresence(ctx)
	d.compareTimes()
	d.checkRounding()
	for _, f := range d.serde.plan.CheckDismissed(rs.batch) {
		d.serde.Problems.Observe(f)
	}
	return rs.err
}

// framesOf returns what the decoder has learnt about the records of a topic.
func (d *Decoder) framesOf(t topicShard, layout planner.Layout) frames {
	f, ok := d.frames[t.name]
	if !ok {
		keys := d.serde.newKeys(t)
		needed, checked := stream.SplitChecked(layout.Columns)
		f = frames{values: NewFraming(d.serde.source[t.source], t.name), whole: keys, key: newKeyReader(d.serde, t, keys, needed)}
		for _, c := range checked {
			if k := newKeyReader(d.serde, t, keys, []stream.Column{c}); k != nil {
				f.checkedKeys = append(f.checkedKeys, k)
			}
		}
		d.frames[t.name] = f
	}
	return f
}

// decodeRecord decodes the record at a place of the batch.
func (d *Decoder) decodeRecord(ctx context.Context, place int, r *kgo.Record, rs *rowDecoder) error {
	at, reason := int64(0), ""
	if rs.time == nil {
		at, reason = eventTime(r)
	} else if rs.ownTime || rs.time.Timezone != nil {
		at = stampOf(r)
	}
	if reason != "" || d.serde.partition != nil && !d.serde.placed(rs.topic, r) {
		return d.decodeFlawed(ctx, place, at, r, reason)
	}
	if body, ok := format.BodyOf(r.Value, rs.usual); ok && len(r.Headers) == 0 && rs.decoder.reads(body) {
		rs.add(place, at, body[len(rs.decoder.message):])
		return nil
	}
	return d.gather(ctx, place, at, r)
}

// gather finds the body and the decoders of the record at a place, whose event time is at.
func (d *Decoder) gather(ctx context.Context, place int, at int64, r *kgo.Record) (err error) {
	rs := &d.rows
	id, body, err := rs.split(ctx, r)
	if err != nil {
		return rs.unframed(ctx, r, err)
	}
	if rs.decoder == nil || id != rs.id || !rs.decoder.reads(body) || rs.key != nil {
		if err := d.choose(ctx, id, body, r); err != nil {
			return err
		}
	}
	body = body[len(rs.decoder.message):]
	if of := rs.failing; of != nil {
		rs.decode()
		if bad := rs.refuse(place, at, body, of.reason); bad != nil {
			bad.Schema, bad.Unknown, bad.Objects = rs.schema, !of.unknown.IsZero() && !bad.LeftOut, rs.objectsIn(r)
		}
		return nil
	}
	rs.add(place, at, body)
	return nil
}

// split returns the schema id of a record, if it has one, and what follows. If it has neither, the error
// is a FrameError.
func (rs *rowDecoder) split(ctx context.Context, r *kgo.Record) (id registry.ID, body []byte, err error) {
	switch t := &rs.topic; {
	case len(r.Value) > format.MaxValue:
		err = CheckSize(r)
	case t.framed:
		return rs.values.Split(ctx, r.Value, r.Headers)
	case t.schemaless != nil && rs.ownTime && len(r.Headers) > 0:
		body, err = t.schemaless.Body(lineWithMiddle(r))
	case t.schemaless != nil:
		body, err = t.schemaless.Body(r.Value)
	default:
		body = r.Value
	}
	if err != nil {
		return id, nil, FrameError(err.Error())
	}
	return id, body, nil
}

// choose finds the decoders for a record's value and key. If the gathered records have other ones,
// they are decoded first.
func (d *Decoder) choose(ctx context.Context, id registry.ID, body []byte, r *kgo.Record) (err error) {
	rs := &d.rows
	if rs.decoder == nil || id != rs.id || !rs.decoder.reads(body) {
		rs.decode()
		if rs.decoder, rs.layout, err = d.decoder(ctx, rs.topic, id, body); err != nil {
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
	} else if rs.key == nil && id.Message() == "" {
		rs.usual = id.Number
	}
	return nil
}
