package audit

import (
	"bytes"
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/command/published"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges the stored results and rows that no computed result has claimed.

const reasonInherited = "The source does not yield this result, which another writer stored before this pipeline began. " +
	"If that was this pipeline under a former id, backfill with --overwrite and --withdraw from a copy of the spec that has that id."

func (s *size) judgeLeftovers(ctx context.Context) error {
	if err := s.kafka.Rest(func(v published.Versions) error { return s.judgeLeftover(ctx, v) }); err != nil {
		return err
	}
	inOrder := func(a, b packedKey) int { return bytes.Compare(a[:], b[:]) }
	for _, t := range s.tables.all {
		for _, key := range slices.SortedFunc(maps.Keys(t.rows), inOrder) {
			found, err := s.tables.take(t, key.unpack())
			if err != nil {
				return err
			}
			if t.isFormerSink(found.Sink) {
				err = s.judgeFormerRow(ctx, t, found)
			} else {
				err = s.judgeLeftoverRow(ctx, found)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// judgeLeftover judges a result that Kafka has or has withdrawn, together with its row.
func (s *size) judgeLeftover(ctx context.Context, v published.Versions) (err error) {
	c := &comparison{sink: s.sinks[v.Sink], versions: v, stored: cmp.Or(v.Latest()...)}
	anyVersion := cmp.Or(c.stored, v.InSink, v.InUpdates)
	c.Result = v.ResultOf(anyVersion)
	if c.sink.table != nil {
		key, _ := c.sink.rowOf(anyVersion)
		if c.row, err = s.tables.take(c.sink.table, key); err != nil {
			return err
		}
	}
	isCovered, _ := s.dry.Covers(c.Result)
	switch {
	case c.stored == nil && c.row == nil, c.sink.hidden != nil:
		return nil
	case !isCovered && v.IsOurs && s.dry.IsOpen(c.Result):
		c.IsOpen = true
		return s.record(ctx, c, unchecked(reasonOpen))
	case !isCovered:
		return nil
	case v.IsInherited && c.stored != nil:
		return s.record(ctx, c, unchecked(reasonInherited))
	case !v.IsOurs:
		s.foreign++
		c.sink.hasOtherWriter = true
		return nil
	case c.stored == nil && c.sink.table.isBehind(v):
		return s.record(ctx, c, unchecked(reasonExportBehind))
	case c.stored == nil:
		return s.recordExtraRow(ctx, c, "")
	}
	if c.row != nil { // A withdrawal would delete the row, which may have been corrected by hand.
		if err := s.compareWithRow(ctx, c, c.stored, s.ofStored); err != nil {
			return err
		}
		if err := s.tables.compareConverted(ctx); err != nil {
			return err
		}
	}
	return s.record(ctx, c, s.concludeOfLeftover(c))
}

// concludeOfLeftover is for a result of a closed window that Kafka has, and the source does not yield.
func (s *size) concludeOfLeftover(c *comparison) conclusion {
	var onlyRevision *kgo.Record
	if !published.IsStanding(c.versions.InSink) {
		onlyRevision = c.versions.InUpdates
	}
	whyKept := s.dry.WhyKept(c.Result, onlyRevision)
	switch {
	case whyKept != "":
		return s.lost(c, whyKept)
	case c.Start <= c.sink.lastEstimatedStart:
		return s.lost(c, s.reasonEstimated())
	case c.sink.needed.cannotWithdraw:
		return conclusion{verdict: Extra, reason: "No backfill can remove the result, because " + whyNoWithdrawal +
			". Remove it from downstream systems yourself."}
	}
	s.needBackfill(c.sink, boundsOf(c.Result)).withdraws = true
	return conclusion{verdict: Extra}
}

// judgeLeftoverRow judges a row of which Kafka has no version.
func (s *size) judgeLeftoverRow(ctx context.Context, found *row) error {
	c := s.rowAlone(string(found.Sink), found)
	if c.sink.hidden != nil {
		return nil
	}

	// A row does not say which shard it is from. That matters if it may be of a window that is open in its shard, or if it
	// may be the last copy of a result whose records are gone.
	inSomeShard, inAllShards := s.dry.Covers(c.Result)
	mayBeLastCopy, _ := s.dry.MayHaveExpired(c.Result, false)
	isPartial := found.hasStatus(stream.Partial)
	if !inSomeShard && !isPartial && s.dry.IsOpen(c.Result) {
		c.IsOpen = true
		return s.record(ctx, c, unchecked(reasonOpen))
	}
	if !inSomeShard || !inAllShards && (isPartial || mayBeLastCopy) {
		return nil
	}
	if reason := s.dry.WhyKept(c.Result, nil); reason != "" && mayBeLastCopy && !isPartial {
		return s.record(ctx, c, s.lost(c, reason))
	}
	if mayBeLastCopy && !isPartial {
		c.sink.table.deletesLastCopies = true
	}
	return s.recordExtraRow(ctx, c, "")
}

// rowAlone returns the comparison of a row that has no result, as one of a sink.
func (s *size) rowAlone(sink string, found *row) *comparison {
	c := &comparison{sink: s.sinks[sink], row: found}
	gap := int64(s.plan.Spec.Window.Session)
	c.Result = &stream.Result{Sink: sink, Start: found.Start, End: found.End, After: gap, Warnings: found.warnings}
	return c
}

// recordExtraRow reports a row that has to be deleted. reason may be "".
func (s *size) recordExtraRow(ctx context.Context, c *comparison, reason string) error {
	c.sink.table.wrongRows++
	c.sink.table.toDelete = append(c.sink.table.toDelete, c.row.Key)
	if c.row.hasStatus(stream.Partial) {
		reason = cmp.Or(reason, reasonPartial)
	}
	return s.record(ctx, c, conclusion{verdict: Extra, reason: reason})
}
