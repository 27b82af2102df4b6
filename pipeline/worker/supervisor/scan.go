package supervisor

import (
	"context"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/aggrun/aggrun/pipeline/status"
	"github.com/aggrun/aggrun/pipeline/worker/backfill"
)

// This file reads the records of a run with --until-end a first time, as a backfill does, so that the worker knows when it
// has all records of a window (engine/scan.go).

// scan shows the worker the event times of the records in some ranges of offsets.
func (r *run) scan(ctx context.Context, w *engine.Worker, ranges cluster.Ranges) error {
	r.watch.Becomes(status.Preparing)
	r.watch.Works(status.Elsewhere)

	// The values of the records are not needed, and decoding them would take most of the time.
	bare, err := r.plan.GroupsAlone()
	if err != nil {
		bare = r.plan
	}
	serde := r.work.Schemas.TrialOf(bare, slog.New(slog.DiscardHandler))
	serde.Count = r.work.Cluster.CountPartitions
	decoder := serde.NewDecoder()
	buffer := records.Buffer{SkipDerived: true}
	buffer.Reserve(backfill.RecordsPerBatch)

	noProgress := func(_, _ int64) {}
	err = backfill.ReadBatches(ctx, r.work.Cluster, ranges, noProgress, func(batch []*kgo.Record) error {
		buffer.Reset()
		id := stream.Partition{Topic: batch[0].Topic, ID: batch[0].Partition}
		if err := decoder.Decode(ctx, id, batch, &buffer); err != nil {
			return err
		}
		w.NoteScanned(&buffer.Batches[0])
		return nil
	})
	if cluster.IsStop(err) || retry.Of(err).Lasting {
		w.AbandonScan()
		return nil // The worker meets the same obstacle, but first commits the records before it, and gives better advice.
	}
	return err
}
