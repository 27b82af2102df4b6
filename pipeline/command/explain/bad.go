package explain

import (
	"context"
	"log/slog"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file handles the records that cannot be decoded as a whole. Most of them have one wrong value, such as a word in
// place of a number, so a plan that reads only times and groups can still tell whose they are. Any other may be anybody's,
// and is named only by its position.

// reader decodes records outside the engine.
type reader struct {
	plan    *planner.Plan
	decoder *records.Decoder
	buffer  records.Buffer
}

func (e *explainer) newReader(plan *planner.Plan) *reader {
	serde := e.source.Schemas.TrialOf(plan, slog.New(slog.DiscardHandler))
	serde.Count = e.source.Cluster.CountPartitions
	r := &reader{plan: plan, decoder: serde.NewDecoder()}
	r.buffer.Reserve(backfill.RecordsPerBatch)
	return r
}

// decode decodes at least one record, all of one partition. The batch is valid until the next call.
func (r *reader) decode(ctx context.Context, all ...*kgo.Record) (*stream.Batch, error) {
	r.buffer.Reset()
	if err := r.decoder.Decode(ctx, stream.Partition{Topic: all[0].Topic, ID: all[0].Partition}, all, &r.buffer); err != nil {
		return nil, err
	}
	return &r.buffer.Batches[0], nil
}

// readGroups returns the rows of a record with only their times and groups, or nil if these cannot be read.
func (p *printer) readGroups(original any) (*batch, error) {
	record, ok := original.(*kgo.Record)
	if !ok || p.groups == nil {
		return nil, nil
	}
	b, err := p.groups.decode(p.ctx, record)
	if err != nil || len(b.Offsets) == 0 {
		return nil, err
	}
	source, _ := p.groups.plan.SourceOf(record.Topic)
	deriver := p.groups.plan.Sources[source].NewDeriver()
	deriver.Derive(b)
	return newBatch(p.groups.plan, b, source, deriver), nil
}

// mayBePartial reports whether a row may have only the values that where needs, because the rest of its record cannot be
// decoded. The group that it seems to have may then be another customer's. untested has the other columns.
func (b *batch) mayBePartial(row int, untested []stream.Column) bool {
	hasValue := func(c stream.Column) bool {
		if c.Form.InTexts() || stream.HasEvery(c.Path) {
			return b.Texts[c.Slot][row] != nil
		}
		return !math.IsNaN(b.Numbers[c.Slot][row])
	}
	if b.source.Where == nil || len(untested) == 0 || slices.ContainsFunc(untested, hasValue) {
		return false
	}
	record, _ := b.RecordAt(row)
	return record.Numbers == nil // Of a record with several objects, the decoder makes no such rows.
}

// printPartial prints such a row if its real group is selected.
func (p *printer) printPartial(b *batch, row int, outcome string) error {
	groups, err := p.readGroups(b.Record(row))
	if groups == nil || !p.selects(b.sink, groups.groupOf(0), b.Times[row]) {
		return err
	}
	b.eachValue(row, p.set)
	return p.print(groups, 0, outcome, p.set)
}

// printBadRecords reads the source once more, if it has bad records. Those of the window can be anywhere in it, also
// before and after the offsets that the engine reads.
func (p *printer) printBadRecords() error {
	for _, warning := range p.run.DismissWarnings() {
		p.Note(warning)
	}
	if !p.run.HasBadRecords() {
		return nil
	}
	unread := cluster.Ranges{}
	for id, offsets := range p.run.Offsets() {
		if offsets.From < offsets.To && p.selector.hasSink(p.plan.Sink(id.Topic)) {
			unread[id] = offsets
		}
	}
	whole := p.newReader(p.source.Plan)
	return backfill.ReadBatches(p.ctx, p.source.Cluster, unread, func(int64, int64) {}, func(all []*kgo.Record) error {
		b, err := whole.decode(p.ctx, all...)
		for i := 0; err == nil && i < len(b.Bad); i++ {
			err = p.printBad(b.Partition, &b.Bad[i])
		}
		return err
	})
}

// noteBad names a bad record of some kind, unless enough of that kind have been named.
func (p *printer) noteBad(place, kind, rest string) {
	p.badByKind[kind]++
	if p.badByKind[kind] <= mostListed {
		p.Note(place + " is a bad record" + kind + rest)
	}
}

// countUnsaid counts the bad records that noteBad has not named.
func (p *printer) countUnsaid() {
	for _, kind := range slices.Sorted(maps.Keys(p.badByKind)) {
		if more := p.badByKind[kind] - mostListed; more > 0 {
			p.Note("the notes leave out " + words.Plural(more, "more bad record") + kind + ". To list all, run aggrun audit with --format json.")
		}
	}
}

// printBad prints the selected rows of a bad record, or names its position if it may have any.
func (p *printer) printBad(id stream.Partition, bad *stream.BadRecord) error {
	if bad.Kind == stream.BadBatch {
		p.Note(planner.PositionOf(id, bad.FirstOffset()) + " (dismissed) is a batch that cannot be read, so none of its records is among the rows.")
		return nil
	}
	if bad.LeftOut || !p.mayBeInWindow(id, bad) {
		return nil
	}
	b, err := p.readGroups(bad.Record)
	if err != nil {
		return err
	}
	place := planner.PositionOf(id, bad.Offset)
	if p.plan.Dismisses(id, bad.Offset) {
		place += " (dismissed)"
	}
	if b == nil && p.timesOf(id, bad) == nil {
		p.noteBad(place, " whose time cannot be read", ". It may be of any window, so it is not among the rows.")
		return nil
	}
	if b == nil {
		p.noteBad(place, " whose group cannot be read", ". It may be anybody's, so it is not among the rows.")
		return nil
	}
	printed := 0
	for row := range b.Offsets {
		if !p.selects(b.sink, b.groupOf(row), p.joinedTime(b.Times[row])) {
			continue
		}
		if err := p.print(b, row, Bad, p.set); err != nil {
			return err
		}
		printed++
	}
	if printed == len(b.Offsets) {
		p.noteBad(place, "", ": "+bad.Reason)
	} else if printed > 0 { // The reason may quote a row of another group.
		p.noteBad(place, " with several rows", ", of which none counts.")
	}
	return nil
}

// joinedTime moves an event time into a session that its record would have extended. Any other time stays as it is.
func (p *printer) joinedTime(t int64) int64 {
	gap := int64(p.plan.Spec.Window.Session)
	if p.window.start-gap < t && t < p.window.end+gap {
		return min(max(t, p.window.start), p.window.end)
	}
	return t
}

// timesOf returns the event times of a bad record, or nil if they cannot be read.
func (p *printer) timesOf(id stream.Partition, bad *stream.BadRecord) []int64 {
	source, _ := p.plan.SourceOf(id.Topic)
	return p.plan.RejectionOf(source, bad, math.MaxInt64, math.MaxInt64).Times
}

// mayBeInWindow goes by the event times of a bad record, or else by its neighbours.
func (p *printer) mayBeInWindow(id stream.Partition, bad *stream.BadRecord) bool {
	if times := p.timesOf(id, bad); times != nil {
		return slices.ContainsFunc(times, func(t int64) bool { return p.holds(p.window, p.joinedTime(t)) })
	}
	for _, rejected := range p.run.Rejections().Listed {
		if rejected.Partition == id && rejected.Offset == bad.Offset {
			return true
		}
	}
	// That list has a limited length, and for a session it covers only the moment of --at.
	return p.offsets[id].From <= bad.Offset && bad.Offset < p.offsets[id].To
}
