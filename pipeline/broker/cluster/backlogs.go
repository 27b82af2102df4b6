package cluster

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file reads ahead in the backlog of a second stage, to find out where its windows are complete (stages.Backlog).

// smallBacklog is the number of offsets in a partition whose windows a second stage simply keeps open.
const smallBacklog = 1000

// Backlogs has the results between the positions of a second stage and their marks.
type Backlogs struct {
	ByPartition map[stream.Partition]*stages.Backlog
	Offsets     int64 // how many offsets they have together

	// The last stable offset divides each backlog into these two ranges.
	stable, unstable Ranges
}

// FindBacklogs returns the backlogs that are worth reading ahead.
func FindBacklogs(positions []checkpoint.Position, marks []stages.Mark) Backlogs {
	ends := map[stream.Partition]stages.Mark{}
	for _, mark := range marks {
		ends[mark.Partition] = mark
	}
	b := Backlogs{ByPartition: map[stream.Partition]*stages.Backlog{}, stable: Ranges{}, unstable: Ranges{}}
	for _, pos := range positions {
		end, isFollowed := ends[pos.Partition]
		stopsShort := pos.Stop != stream.None && pos.Stop < end.Offset
		needsSteps := end.Offset-pos.Offset > smallBacklog || stopsShort
		if !isFollowed || end.Reached == stream.None || !needsSteps {
			continue
		}
		b.ByPartition[pos.Partition] = stages.NewBacklog(pos.Offset, pos.Stop, end)
		b.Offsets += end.Offset - pos.Offset
		lastStable := min(max(pos.End.Stable, pos.Offset), end.Offset)
		if lastStable > pos.Offset {
			b.stable[pos.Partition] = checkpoint.Range{From: pos.Offset, To: lastStable}
		}
		b.unstable[pos.Partition] = checkpoint.Range{From: lastStable, To: end.Offset}
	}
	return b
}

// ReadBacklogs fills the backlogs from the timestamps and headers of their records. links says who writes them.
func (c *Client) ReadBacklogs(ctx context.Context, b Backlogs, links []stages.Link) error {
	byTopic := map[string]stages.Link{}
	for _, link := range links {
		byTopic[link.Topic] = link
	}
	failed, err := c.read(ctx, noTimeLimit, b.stable, func(r *kgo.Record) {
		addToBacklog(b.ByPartition[stream.Partition{Topic: r.Topic, ID: r.Partition}], r, byTopic[r.Topic].Writer)
	}, false)
	if err := cmp.Or(err, errors.Join(slices.Collect(maps.Values(failed))...)); err != nil {
		return err
	}
	// A killed worker can leave a transaction open for a minute. Instead of waiting, we assume that it will commit.
	return c.walk(ctx, b.unstable, func(id stream.Partition, s step) bool {
		switch {
		case s.marker || s.offset >= b.unstable[id].To:
		case s.unreadable:
			b.ByPartition[id].AddUnknown(s.offset)
		default:
			b.ByPartition[id].Add(s.offset, s.timestamp*1e6)
		}
		return true
	})
}

// addToBacklog adds a record of a writer's sink. writer is nil if a reload has just removed that pipeline.
func addToBacklog(backlog *stages.Backlog, r *kgo.Record, writer *planner.Plan) {
	if batch := records.StandsFor(r); batch != nil {
		backlog.AddUnknown(batch.First) // The worker reports the batch.
		return
	}
	if writer != nil {
		end, isOwn := records.WindowEnd(r, writer.Spec.Identity())
		shard := records.ShardOf(r) // Earlier releases did not write this header.
		if isOwn && (shard != "" || !writer.ByPartition()) {
			backlog.AddResult(stages.Result{
				Offset: r.Offset, Time: r.Timestamp.UnixNano(), WindowEnd: end,
				Shard: shard, Backfilled: records.BackfillMark(r) != nil,
				Rewrite: records.RewriteOf(r), Withdrawn: records.IsWithdrawal(r),
			})
			return
		}
	}
	backlog.Add(r.Offset, r.Timestamp.UnixNano())
}
