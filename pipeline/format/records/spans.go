package records

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads the records of a topic that declares windows, and knows the types of what results keep of them.

// mostKept bounds the kept values of a span, bytes. They are in the key of each of its results.
const mostKept = 16 << 10

// spanDecoder decodes each record twice: for its start, and for the rest.
type spanDecoder struct {
	plan         *planner.Spans
	start, end   *Serde
	starts, ends Buffer
	deriver      *planner.Deriver
}

func (s *Serde) newSpanDecoder() *spanDecoder {
	plan := s.plan.Spans
	of := func(reader *planner.Plan) *Serde {
		serde := New(reader, s.source[len(s.source)-1:], nil, slog.New(slog.DiscardHandler))
		serde.Problems = s.Problems
		serde.watchesRounding = true // No other check sees these batches.
		serde.Unknown, serde.Patience, serde.PlainKeys = s.Unknown, s.Patience, s.PlainKeys
		return serde
	}
	return &spanDecoder{plan: plan, start: of(plan.Start), end: of(plan.End), deriver: plan.End.Sources[0].NewDeriver()}
}

// DecodeSpans returns what records of the topic of spans declare. It leaves out tombstones, and those that where
// leaves out. The registry of that topic is the last one of the sources.
func (s *Serde) DecodeSpans(ctx context.Context, of []*kgo.Record) (all []spans.Declared, err error) {
	s.declaring.Lock()
	defer s.declaring.Unlock()
	if s.spans == nil {
		s.spans = s.newSpanDecoder()
	}
	for len(of) > 0 && err == nil {
		n := 1
		for n < min(len(of), chunkRows) && of[n].Partition == of[0].Partition {
			n++
		}
		all, err = s.spans.decode(ctx, of[:n], all)
		of = of[n:]
	}
	return all, err
}

func (d *spanDecoder) decode(ctx context.Context, of []*kgo.Record, all []spans.Declared) ([]spans.Declared, error) {
	batch := func(serde *Serde, to *Buffer) error {
		to.Reset()
		to.Reserve(len(of))
		return serde.Decode(ctx, stream.Partition{Topic: of[0].Topic, ID: of[0].Partition}, of, to)
	}
	if err := cmp.Or(batch(d.start, &d.starts), batch(d.end, &d.ends)); err != nil {
		return nil, err
	}
	starts, ends := &d.starts.Batches[0], &d.ends.Batches[0]
	var passes []float64
	if len(ends.Offsets) > 0 {
		d.deriver.Derive(ends)
		passes = d.deriver.Pass()
	}
	for _, r := range of {
		declared := spans.Declared{Partition: r.Partition, Offset: r.Offset, Stamp: stampOf(r)}
		first, row := rowsAt(starts, r.Offset), rowsAt(ends, r.Offset)
		declared.Reason = cmp.Or(reasonOf(starts, r.Offset), reasonOf(ends, r.Offset))
		switch {
		case declared.Reason != "":
		case passes != nil && !slices.ContainsFunc(row, func(i int) bool { return passes[i] == 1 }): // where comes first
		case len(first) != len(row) && len(row) > 0:
			declared.Reason = "some of the record's objects lack a start or an end"
		case declared.Stamp == stream.None && len(row) > 0:
			declared.Reason = "the record has no timestamp"
		}
		if declared.Reason != "" {
			all = append(all, declared)
			continue
		}
		for k, i := range row {
			if passes == nil || passes[i] == 1 {
				declared.Span, declared.Reason = d.span(starts.Times[first[k]], ends, i)
				all = append(all, declared)
			}
		}
	}
	return all, nil
}

// span returns the span of a row, or else the reason.
func (d *spanDecoder) span(start int64, b *stream.Batch, row int) (*stream.Span, string) {
	s := &stream.Span{Start: start, End: b.Times[row]}
	if d.plan.TAI {
		s.Start, s.End = fromTAI(s.Start), fromTAI(s.End)
	}
	for _, g := range d.plan.End.Sources[0].Groups {
		s.Kept = append(s.Kept, bytes.Clone(d.deriver.GroupValue(g, b.Partition, row)))
	}
	if len(s.Kept) > 0 {
		s.Key = string(stream.GroupKey(s.Kept))
	}
	if len(s.Key) > mostKept {
		return nil, fmt.Sprintf("the values of window.keep have more than %d bytes", mostKept)
	}
	return s, ""
}

func rowsAt(b *stream.Batch, offset int64) (rows []int) {
	for i, _ := slices.BinarySearch(b.Offsets, offset); i < len(b.Offsets) && b.Offsets[i] == offset; i++ {
		rows = append(rows, i)
	}
	return rows
}

// reasonOf says why a record is bad, or is "".
func reasonOf(b *stream.Batch, offset int64) string {
	i, found := slices.BinarySearchFunc(b.Bad, offset, func(r stream.BadRecord, offset int64) int { return cmp.Compare(r.Offset, offset) })
	if !found || b.Bad[i].LeftOut {
		return ""
	}
	return b.Bad[i].Reason
}

// Groups returns the fields of group_by, with what the schemas of a topic have shown of them.
func (s *Serde) Groups(topic string) []stream.GroupField {
	_, layout := s.look(topic)
	return layout.Groups
}

// Keep adds what schemas say about the fields of window.keep.
func (s *Serde) Keep(fields []stream.GroupField) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, f := range fields {
		for _, t := range f.Types {
			s.keepType(i, t)
		}
		s.kept[i].Doc, s.kept[i].Units, s.kept[i].Description = f.Doc, f.Units, f.Description
	}
}

// learnKept notes the types that kept values have in results: a later schema of the spans may bring another.
func (s *Serde) learnKept(results []stream.Result) {
	if len(s.kept) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range results {
		for i, v := range r.Group[:len(s.kept)] {
			if v != nil && (v.Type() != stream.KeyInteger || !slices.Contains(s.kept[i].Types, stream.KeyNumber)) {
				s.keepType(i, v.Type())
			}
		}
	}
}

func (s *Serde) keepType(i int, t stream.KeyType) {
	if slices.Contains(s.kept[i].Types, t) {
		return
	}
	s.kept[i].Types = slices.Sorted(slices.Values(append(slices.Clip(s.kept[i].Types), t)))
	for _, sh := range s.bySink {
		sh.grew()
	}
}

// outputOf is the output of a sink, with all that has been learnt of types.
func (s *Serde) outputOf(sh *shard) (stream.Output, error) {
	out, err := s.plan.Output(sh.layouts)
	sh.addTypes(out.Aggregates)
	for i, f := range s.kept {
		out.Group[i], out.Group[i].Types = f, slices.Clone(f.Types)
	}
	return out, err
}
