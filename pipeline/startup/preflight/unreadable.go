package preflight

import (
	"context"
	"errors"
	"log/slog"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file checks that the registry still has the schemas of the records that open windows have to read again.
//
// Trying them all would double the cost of a start, so only the first record of each partition is tried. If a later one
// is unreadable, the worker stops at it, and the next check tries that record instead. Only --accept-offsets tries
// them all, because it has to find every loss before the pipeline's first commit ends the effect of the flag.

// unreadableRecords has the last unreadable record that is known in each partition.
type unreadableRecords = map[stream.Partition]*checkpoint.Unreadable

// RememberUnreadable makes later checks try the record at which a worker has stopped, if that is what err says.
func (m *Memory) RememberUnreadable(err error) {
	if met, ok := errors.AsType[*checkpoint.Unreadable](err); ok {
		m.unreadable[met.Partition] = met
	}
}

// checkUnreadable excludes the sinks whose open windows need unreadable records, unless that loss is accepted.
func (c *check) checkUnreadable(ctx context.Context, all Topics, positions []checkpoint.Position) {
	accepts := c.report.Origin.AcceptOffsets && c.Running == nil
	lost := c.findUnreadable(ctx, positions, accepts)
	if accepts {
		c.report.Origin.Unreadable = lost
		return
	}
	for _, shared := range all.BySink() {
		for _, a := range shared {
			for _, id := range a.Partitions {
				if lost[id] != nil && a.Err == nil {
					a.Err = &located{withCode(finding.OffsetsUnusable, "", lost[id])}
				}
			}
		}
		c.holdSiblings(shared)
	}
}

// findUnreadable tries one record of each replay, or all of them if thorough is set. A record that cannot be tried,
// for example because a broker is down, is left to the worker, which meets that trouble too and reports it.
func (c *check) findUnreadable(ctx context.Context, positions []checkpoint.Position, thorough bool) unreadableRecords {
	lost := unreadableRecords{}
	unread := cluster.Ranges{}
	positionOf := map[stream.Partition]*checkpoint.Position{}
	for i := range positions {
		pos := &positions[i]
		source, _ := c.plan.SourceOf(pos.Topic)
		tried := pos.CountedOffsets()
		met := c.Memory.unreadable[pos.Partition]
		switch {
		case met != nil && pos.NeedsRecord(met):
			lost[pos.Partition] = met // It counts as unreadable until it has been decoded.
			tried.From = met.Offset
		case tried.From >= tried.To:
			continue
		case !c.plan.Spec.Sources[source].NeedsRegistry() && !(thorough && c.plan.Sources[source].ReadsKey()):
			// At most its keys have schemas, which are left to the worker unless a loss has to be accepted now.
			continue
		}
		if !thorough {
			tried.To = tried.From + 1
		}
		unread[pos.Partition] = tried
		positionOf[pos.Partition] = pos
	}

	trial := func(log *slog.Logger) *records.Serde {
		serde := c.schemas.Trial(log)
		if thorough || c.UntilEnd { // A node of the registry that is behind must not cost windows, or fail a batch run.
			serde.Patience = c.Limits.Schema
		}
		return serde
	}
	logs := c.cluster.Logs(ctx, cluster.NewClock()).Decoding(trial)
	logs.DecodeEach(unread, c.Limits.Registry+c.Limits.Schema, func(offset int64, b stream.Batch) {
		if met := lost[b.Partition]; met != nil && met.Offset == offset {
			delete(lost, b.Partition)
		}
		for _, bad := range b.Bad {
			found := &checkpoint.Unreadable{Partition: b.Partition, Offset: bad.Offset, Schema: bad.Schema}
			if bad.Unknown && positionOf[b.Partition].NeedsRecord(found) {
				lost[b.Partition] = found
			}
		}
	})
	return lost
}
