package records

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file samples the batches of each topic, to find fields that the spec names and the records no longer have. It
// counts the rows with and without a value in the decoded columns, and now and then takes a whole record apart
// (shape.go). presence.go draws the conclusions. No result depends on any of this.

// These limit the work. A topic earns time as the clock runs, and each row or look spends some of it.
const (
	rowCost        = 500 * time.Microsecond // so that 2,000 rows of a topic are counted per second
	rowsPerBatch   = 20                     // a batch costs as much as this many further rows
	fieldsPerRow   = 20                     // a row costs once more for so many named fields
	mostSavedRows  = 20_000
	lookCost       = 2 * time.Second
	bytesPerLook   = 16 << 10 // a look costs once more for so many bytes
	mostSavedLooks = 16
	looksPerBatch  = 4
	topicsAtOnce   = 50 // more topics than this share the budget of so many
)

// fieldWatch is what a serde knows about the named fields of all its topics. All decoders share it.
type fieldWatch struct {
	named [][]planner.ReadField // by source

	mu     sync.Mutex
	topics map[string]*topicFields
	seen   map[string]*presence // by the name in the spec: the field in a topic whose records have had it
}

// topicFields is the part of a fieldWatch that belongs to one topic.
type topicFields struct {
	source      int
	fields      []presence
	columns     int // how many columns the layout had when the fields got theirs
	rows, looks budget
	turn        int    // moves the looks within batches
	lastShape   *shape // of the latest look

	read map[int32]position // by partition
}

// position is where a batch ends: the next offset, and the event time of its last row in ns.
type position struct{ next, time int64 }

// budget spreads work over time. Its value is the clock time up to which it has been spent.
type budget struct{ spent time.Time }

func (b *budget) allows(now time.Time) bool { return !b.spent.After(now) }

// spend pays for work. Time that was not used is saved up to a limit.
func (b *budget) spend(now time.Time, cost, mostSaved time.Duration) {
	if earliest := now.Add(-mostSaved); b.spent.Before(earliest) {
		b.spent = earliest
	}
	b.spent = b.spent.Add(cost)
}

func newFieldWatch(plan *planner.Plan) *fieldWatch {
	w := &fieldWatch{topics: map[string]*topicFields{}, seen: map[string]*presence{}}
	for source := range plan.Spec.Sources {
		w.named = append(w.named, plan.ReadFields(source))
	}
	return w
}

func (w *fieldWatch) of(topic topicShard) *topicFields {
	t := w.topics[topic.name]
	if t == nil {
		t = &topicFields{source: topic.source, read: map[int32]position{}}
		for i := range w.named[topic.source] {
			t.fields = append(t.fields, presence{ReadField: &w.named[topic.source][i], lastTime: stream.None})
		}
		w.topics[topic.name] = t
	}
	return t
}

// share is the factor by which work costs more because there are many topics.
func (w *fieldWatch) share() time.Duration { return time.Duration(1 + len(w.topics)/topicsAtOnce) }

// checkPresence examines the batch that was just decoded.
func (d *Decoder) checkPresence(ctx context.Context) {
	w := d.serde.fields
	rs := &d.rows
	rows := len(rs.batch.Offsets)
	if w == nil || rs.err != nil || rows == 0 || len(w.named[rs.topic.source]) == 0 {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	t := w.of(rs.topic)
	if t.isReread(rs.batch) || !t.rows.allows(rs.now) {
		return
	}
	cost := (rows + rowsPerBatch) * (1 + len(t.fields)/fieldsPerRow)
	t.rows.spend(rs.now, time.Duration(cost)*rowCost*w.share(), mostSavedRows*rowCost)
	t.findColumns(rs.layout.Columns)

	sample := sampledBatch{Batch: rs.batch, passes: rs.passes(), derived: rs.deriver.Deriver, now: rs.now}
	for i := range t.fields {
		t.fields[i].count(sample)
	}
	d.lookAtRows(ctx, t, sample)
	d.serde.mentionConstants(t)
}

// mentionConstants logs the names such as pi that the first rows of a topic lack. They are no active problem, because they
// may yet turn out to be rare fields.
func (s *Serde) mentionConstants(t *topicFields) {
	for i := range t.fields {
		f := &t.fields[i]
		if !f.isToldAbsent && f.with == 0 && f.gap.rows >= leastRows && s.fields.seen[f.Name] == nil {
			f.isToldAbsent = true
			s.Problems.Mention(s.plan.ConstantWarning(t.source, *f.ReadField)...)
		}
	}
}

// isReread reports whether a batch is replayed after a rebalance. Its old records do not show that a field is back. A
// topic that was created anew also has lower offsets, but later event times.
func (t *topicFields) isReread(b *stream.Batch) bool {
	end := position{b.Next, b.Times[len(b.Offsets)-1]}
	furthest, ok := t.read[b.Partition.ID]
	if ok && end.next <= furthest.next && end.time <= furthest.time {
		return true
	}
	t.read[b.Partition.ID] = end
	return false
}

// findColumns gives each field a column that shows whether a row has a value. A field that the spec only lists gets its
// column with the first schema that has it.
func (t *topicFields) findColumns(columns []stream.Column) {
	if len(columns) == t.columns {
		return
	}
	t.columns = len(columns)
	for i := range t.fields {
		t.fields[i].column = t.fields[i].ReadField.ColumnOf(columns)
	}
}

// passes evaluates where for the rows of the batch: 1 where it is true. It returns nil if there is no where.
// For plain text, it evaluates the derived fields in any case, because these are the fields that can vanish.
func (rs *rowDecoder) passes() []float64 {
	d := rs.deriver
	if d.source.Where == nil && d.source.Spec.Format != spec.FormatText {
		return nil
	}
	d.Derive(rs.batch)
	return d.Pass()
}

// sampledBatch is a batch that is being examined.
type sampledBatch struct {
	*stream.Batch
	passes  []float64        // as from rowDecoder.passes
	derived *planner.Deriver // has the parts of plain text
	now     time.Time
}

// timeOf returns the event time of a row in ns, but at most the clock time. Otherwise one producer with a fast clock would
// make the rows of all others look like a backlog.
func (b sampledBatch) timeOf(row int) int64 { return min(b.Times[row], b.now.UnixNano()) }

// concerns reports whether a row would need a field. Rows that where leaves out need only the fields of where.
func (b sampledBatch) concerns(f *presence, row int) bool {
	return b.passes == nil || f.InWhere || b.passes[row] == 1
}

func (b sampledBatch) has(f *presence, row int) bool {
	if f.IsTextPart() {
		return b.derived.HasPart(f.ReadField, row)
	}
	return f.column != nil && planner.HasValue(b.Batch, f.column, row)
}

// lookAtRows takes a few records of the batch apart, spread over its length.
func (d *Decoder) lookAtRows(ctx context.Context, t *topicFields, b sampledBatch) {
	// A rare field would hardly ever be in a chosen record, so the first records that have it are looked at anyway.
	for i := range t.fields {
		if f := &t.fields[i]; len(f.examples) < leastExamples && f.lastRow >= 0 {
			d.lookAtRow(ctx, t, b, f.lastRow)
			break
		}
	}
	rows := len(b.Offsets)
	looks := min(looksPerBatch, rows)
	for i := 0; i < looks && t.looks.allows(b.now); i++ {
		t.turn++
		row := i*rows/looks + t.turn%(rows/looks)
		// Every other look goes to a record that where accepts, since it may accept only a few.
		if b.passes != nil && t.turn%2 == 0 {
			row += max(slices.Index(b.passes[row:rows], 1), 0)
		}
		size := d.lookAtRow(ctx, t, b, row)
		t.looks.spend(b.now, time.Duration(1+size/bytesPerLook)*lookCost*d.serde.fields.share(), mostSavedLooks*lookCost)
	}
}

// lookAtRow shows the record of a row to the fields, and returns its size.
func (d *Decoder) lookAtRow(ctx context.Context, t *topicFields, b sampledBatch, row int) (size int) {
	record := d.rows.recordOf(row)
	s := d.shapeOf(ctx, record, row, t.lastShape)
	t.lastShape = s
	for i := range t.fields {
		f := &t.fields[i]
		switch {
		case !b.concerns(f, row):
		case b.has(f, row):
			f.addExample(s)
			d.serde.fields.seen[f.Name] = f
		case row > f.lastRow && b.timeOf(row) >= f.lastTime:
			f.lookedWithout(s, d.rows.deriver.source, b, d.serde.fields.seen[f.Name])
		}
	}
	return len(record.Value)
}

// VanishedFields returns a finding for each field that the spec names and that the records of a topic no longer have, or
// have under a similar name. It needs WatchNumbers. It forgets the topics that reads rejects, and returns their names.
func (s *Serde) VanishedFields(reads func(topic string) bool) (found []finding.Finding, forgotten []string) {
	w := s.fields
	if w == nil {
		return nil, nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for name, t := range w.topics {
		if !reads(name) {
			delete(w.topics, name)
			forgotten = append(forgotten, name)
			continue
		}
		for i := range t.fields {
			f := &t.fields[i]
			if f.judge(w.seen[f.Name]) {
				source, _ := s.plan.SourceOf(name)
				found = append(found, f.finding(name, s.plan.Sources[source]).At(s.plan.Spec, f.At))
			}
		}
	}
	return found, forgotten
}
