package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file is the client's decoder. It makes columns of a partition's offsets, in memory
// that the next poll uses again.

// layoutOf identifies the layout of a source's fields for a sink.
type layoutOf struct {
	source int
	sink   string
}

// layout returns a layout. It adds the second field once a record is decoded whose schema
// has it.
func (s *session) layout(topic string, wide bool) *planner.Layout {
	at := layoutOf{s.script.of(topic), s.script.sink(topic)}
	l := s.layouts[at]
	if l == nil {
		l = s.plan.NewLayout(at.source)
		s.layouts[at] = l
		s.mustAdd(l, at.source, "a")
	}
	if wide {
		s.mustAdd(l, at.source, "b")
	}
	return l
}

// recall adds the fields that the carry has to the layouts.
func (s *session) recall(positions []checkpoint.Position) {
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			if pos.Carry != nil {
				fields := pos.Carry.Table.Fields(s.script.of(pos.Topic))
				pos.Fields = s.layout(pos.Topic, slices.ContainsFunc(fields, func(f stream.Field) bool { return f.Path == "b" })).Fields
			}
		}
	}
}

func (s *session) mustAdd(l *planner.Layout, source int, path string) {
	name := path
	if to, ok := s.script.spec.Sources[source].Map[path]; ok {
		name = to
	}
	if err := l.Add(stream.Field{Path: path, Name: name}); err != nil {
		panic(err)
	}
}

// decode makes columns of the offsets up to end. It leaves out aborted records. If it
// read nothing else, the batch is empty.
func (s *session) decode(c *cursor, end int64) stream.Batch {
	b := stream.Batch{Partition: c.id, Epoch: 1}
	b.Several = c.next%3 == 0 // the engine then decides record by record, and has to decide the same
	wide := false
	for o := c.next; o < end; o++ {
		e := &c.entries[o]
		if e.what == aborted {
			continue
		}
		b.Next = o + 1
		switch {
		case e.what == control:
		case e.what == garbage || !s.w.knows(e.schema):
			b.Bad = append(b.Bad, s.badRecord(c.source, o))
		default:
			if s.script.timed(c.id.Topic) && stream.Leads(e.time, e.stamp) {
				b.Leading = append(b.Leading, len(b.Offsets))
			}
			b.Offsets, b.Times, b.Schemas = append(b.Offsets, o), append(b.Times, s.script.when(c.id.Topic, e)), append(b.Schemas, e.schema)
			wide = wide || e.schema != 1
		}
	}
	layout := s.layout(c.id.Topic, wide)
	s.addArrays(layout, c.source, b.Offsets)
	b.Fields = layout.Fields
	b.Numbers, b.Texts = make([][]float64, layout.Numbers), make([][][]byte, layout.Texts)
	for _, column := range layout.Columns {
		c.fill(column, &b)
	}
	b.Record = func(row int) any { return b.Offsets[row] }
	s.lent = append(s.lent, b)
	return b
}

// badRecord describes a record that is damaged, or whose schema the registry does not know.
func (s *session) badRecord(src *source, offset int64) stream.BadRecord {
	e := &src.entries[offset]
	bad := stream.BadRecord{Offset: offset, Reason: "garbage", Record: offset, Timestamp: e.stamp}
	if e.what != garbage {
		e.wasUnknown = true
		bad.Reason = "unknown"
		bad.Unknown = true
		bad.Schema = e.schema
	}
	if s.script.timed(src.id.Topic) && e.hasReadableTime() {
		bad.Times = []int64{e.time}
	}
	return bad
}

// fill fills one column.
func (s *source) fill(c stream.Column, b *stream.Batch) {
	if c.Path == "q" {
		s.fillQuantities(c, b)
		return
	}
	if c.Array != nil {
		s.fillArrays(c, b)
		return
	}
	switch c.Form {
	case stream.Time:
	case stream.Rest, stream.Float: // numbers are doubles here
		b.Numbers[c.Slot] = make([]float64, len(b.Offsets))
	case stream.Number, stream.Boolean, stream.Seconds, stream.Presence:
		rows := make([]float64, len(b.Offsets))
		for i, o := range b.Offsets {
			rows[i] = s.entries[o].number(c.Path)
		}
		b.Numbers[c.Slot] = rows
	default:
		rows := make([][]byte, len(b.Offsets))
		for i, o := range b.Offsets {
			at := len(b.Arena)
			if b.Arena = s.entries[o].text(c, b.Arena); len(b.Arena) > at {
				rows[i] = b.Arena[at:len(b.Arena):len(b.Arena)]
			}
		}
		b.Texts[c.Slot] = rows
	}
}

func (e *entry) number(path string) float64 {
	switch path {
	case "a":
		return e.a
	case "b":
		return e.b
	case "x":
		return e.x
	case "n":
		if e.n == 0 {
			return nan
		}
		return e.n
	case "c", "d", "r", "bin", "big", "side": // fields of another source
		return nan
	}
	panic("no number " + path)
}

// text appends a text, or a value to group by. It appends nothing for null.
func (e *entry) text(c stream.Column, dst []byte) []byte {
	switch {
	case c.Path == "$key" && e.key == "":
		return dst
	case c.Path == "$key" && c.Form == stream.Key:
		return stream.AppendKeyText(dst, e.key)
	case c.Path == "$key":
		return append(dst, e.key...)
	case c.Path == "h":
		return e.groupValue(dst, keys[e.h])
	case c.Path == "g", c.Path == "k":
		return e.groupValue(dst, keys[e.g])
	}
	if v := e.number(c.Path); v == v { // count takes values of every type
		return stream.AppendKeyNumber(dst, v)
	}
	return dst
}

// groupValue appends a value with the type that its schema has. Schema 2 writes integers
// as doubles.
func (e *entry) groupValue(dst []byte, k key) []byte {
	switch v := k.value.(type) {
	case int64:
		if e.schema == 2 && v < 1<<53 {
			return stream.AppendKeyNumber(dst, float64(v))
		}
		return stream.AppendKeyInteger(dst, v)
	case float64:
		return stream.AppendKeyNumber(dst, v)
	case bool:
		return stream.AppendKeyBoolean(dst, v)
	case string:
		return stream.AppendKeyText(dst, v)
	}
	return dst
}

// takeBack overwrites the memory of the last poll's batches, as the next poll would.
func (s *session) takeBack() {
	for _, b := range s.lent {
		for i := range b.Arena {
			b.Arena[i] = 0xEE
		}
		for _, column := range b.Numbers {
			for i := range column {
				column[i] = 1e9 + float64(i)
			}
		}
		for i := range b.Times {
			b.Times[i] = 0
		}
	}
	s.lent = s.lent[:0]
}
