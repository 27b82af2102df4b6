package records

import (
	"bytes"
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/plainjson"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reports numbers that are not aggregated. It looks at each schema, at the last records before
// the start, at the first ones that are read, and at a few now and then. No result depends on it.

// numbers holds what is known about the numbers of a plan's sources.
type numbers struct {
	mu      sync.Mutex
	sources []*planner.Coverage
}

// WatchNumbers makes the serde report numbers that are not aggregated, each once, with what to write for
// them, and what else records show to be missing in the spec. It must be called before anything is decoded.
func (s *Serde) WatchNumbers() {
	s.watchesRounding = true
	s.watchers = s.newWatchers()
	s.fields = newFieldWatch(s.plan)
	if len(s.plan.Operations) == 0 {
		return
	}
	s.numbers = &numbers{}
	for source := range s.plan.Spec.Sources {
		s.numbers.sources = append(s.numbers.sources, s.plan.NewCoverage(source))
	}
}

// Known is what the start knows about the records of a topic.
type Known struct {
	Topic   string
	Schemas []*format.Schema // with the source's names
	Last    []*kgo.Record
}

// LogNumbers reports the numbers of some topics that are not aggregated, and what else their records show, after
// WatchNumbers.
func (s *Serde) LogNumbers(ctx context.Context, topics []Known) {
	if s.numbers == nil && !slices.ContainsFunc(s.watchers, func(w *watcher) bool { return w != nil }) {
		return
	}
	trial := New(s.plan, s.source, s.sink, slog.New(slog.DiscardHandler)) // these records must not add fields to the sinks
	trial.numbers, trial.watchers, trial.partition, trial.PlainKeys = s.numbers, s.watchers, nil, s.PlainKeys
	// The trial reports to s only through numbers and watchers. Its records may be old, so they raise no active problem.
	trial.isTrial = true
	d := trial.NewDecoder()
	d.thorough = true
	for _, t := range topics {
		source, _ := s.plan.SourceOf(t.Topic)
		for _, schema := range t.Schemas {
			s.numbers.add(source, schema, nil)
		}
		for i, r := range t.Last {
			var rows Buffer
			rows.Reserve(1)
			if d.Decode(ctx, stream.Partition{Topic: t.Topic, ID: r.Partition}, t.Last[i:i+1], &rows) != nil {
				break // the worker will meet the error again
			}
		}
	}
	s.logNumbers()
}

// add notes the numbers of a body, or of its schema if body is nil.
func (n *numbers) add(source int, schema *format.Schema, body []byte) {
	if n != nil {
		n.note(source, schema.Leaves(body), schema)
	}
}

func (n *numbers) note(source int, leaves []stream.Leaf, schema planner.Numbers) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.sources[source].Add(leaves, schema)
}

// logNumbers reports what was found since the last time.
func (s *Serde) logNumbers() {
	if s.numbers == nil {
		return
	}
	s.numbers.mu.Lock()
	defer s.numbers.mu.Unlock()
	for source, c := range s.numbers.sources {
		for _, o := range c.News() {
			s.Problems.Mention(s.omissionFinding(source, o))
		}
		dropped := c.Dropped()
		if len(dropped) > 0 {
			s.Problems.Mention(s.droppedFinding(source, dropped))
		}
	}
}

// inspector chooses the records that a decoder looks at.
type inspector struct {
	thorough bool                 // it looks at all, and does not log
	due      map[string]time.Time // by topic; absent: none of its records was looked at
	turn     int                  // moves the choice within batches
	ignored  [][]byte             // objects of this batch with a value that operations ignore
	// met are the decoders of this batch. The shard drops its own when a later schema adds a field.
	met map[registry.ID]*decoder
}

// How many records of a topic are looked at. A look costs as much as decoding some hundred records.
const (
	lookBurst = 16                     // at once, with few topics
	lookEvery = 250 * time.Millisecond // over all topics, in the long run
	lookBytes = 16 << 10               // a record counts once more for so many bytes
)

// keepIgnored keeps an object for the end of the batch.
func (in *inspector) keepIgnored(body []byte) {
	if n := len(in.ignored); n == 0 || n < lookBurst && !bytes.Equal(in.ignored[n-1], body) {
		in.ignored = append(in.ignored, bytes.Clone(body))
	}
}

// pick returns the records to look at, spread over the batch.
func (in *inspector) pick(topic string, records []*kgo.Record, now time.Time) (chosen []*kgo.Record) {
	if in.thorough {
		return records
	}
	if in.due == nil {
		in.due = map[string]time.Time{}
	}
	every := lookEvery * time.Duration(max(len(in.due), 1))
	due, saved := in.due[topic], time.Duration(max(lookBurst-len(in.due), 1))*every
	if earliest := now.Add(-saved); due.Before(earliest) {
		due = earliest
	}
	n := min(int(now.Sub(due)/every), len(records))
	for i := 0; i < n && due.Before(now); i++ {
		in.turn++
		r := records[i*len(records)/n+in.turn%(len(records)/n)]
		chosen, due = append(chosen, r), due.Add(every*time.Duration(1+len(r.Value)/lookBytes))
	}
	in.due[topic] = due
	return chosen
}

// inspect looks at some records of the batch that was just decoded.
func (d *Decoder) inspect(ctx context.Context, records []*kgo.Record) {
	rs, ignored := &d.rows, d.ignored
	w := d.serde.watcherOf(rs.topic.source)
	if d.ignored = nil; d.serde.numbers == nil && w == nil || rs.err != nil || rs.decoder == nil {
		return
	}
	defer func() { rs.err = nil }() // a look never ends a session
	chosen := d.pick(rs.topic.name, records, rs.now)
	if d.watch(ctx, w, chosen); d.serde.numbers == nil {
		return
	}
	for _, r := range chosen {
		switch {
		case r.Attrs.IsControl():
		case rs.topic.schemaless != nil:
			d.inspectRows(ctx, r)
		default:
			d.inspectTyped(ctx, r)
		}
	}
	for _, object := range ignored {
		// The object's key is not known.
		keyed := slices.ContainsFunc(rs.deriver.source.Tests, func(c stream.Column) bool { return strings.HasPrefix(c.Path, keyPath) })
		if keyed && !rs.leavesOut(nil, records[0], nil) || !keyed && !rs.leavesOut(rs.decoder.tests, records[0], object) {
			d.noteObject(object)
		}
	}
	if !d.thorough && len(chosen)+len(ignored) > 0 {
		d.serde.logNumbers()
	}
}

// inspectRows looks at a record of a format without schemas.
func (d *Decoder) inspectRows(ctx context.Context, r *kgo.Record) {
	rs := &d.rows
	_, body, err := rs.split(ctx, r)
	if err != nil || len(body) == 0 {
		return
	}
	objects, tests := rs.topic.schemaless.Show(body), rowTests{tests: rs.decoder.tests, body: body}
	var shapes plainjson.Shapes
	for i, object := range objects {
		if !rs.leavesOut(tests.of(i), r, body) && shapes.IsNew(object) {
			d.noteObject(object)
		}
	}
}

func (d *Decoder) noteObject(object []byte) {
	source := d.rows.topic.source
	d.serde.numbers.note(source, plainjson.Leaves(object, d.serde.plan.Spec.Sources[source].Within), nil)
}

// inspectTyped looks at a record that has a schema.
func (d *Decoder) inspectTyped(ctx context.Context, r *kgo.Record) {
	id, body, err := d.rows.split(ctx, r)
	of := d.met[id]
	if err != nil || of == nil || of.schema == nil || !of.reads(body) {
		return
	}
	if body = body[len(of.message):]; !d.rows.leavesOut(of.tests, r, body) {
		d.serde.numbers.add(d.rows.topic.source, of.schema, body)
	}
}
