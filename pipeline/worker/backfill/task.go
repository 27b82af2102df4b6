package backfill

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file has the task, which is what one backfill, revision run or dry run has been asked to do. A shard is the set
// of partitions that are aggregated together. Times are nanoseconds since the epoch.

// task describes a run. It never changes once the run has begun to look at the source.
type task struct {
	Source
	request     Request
	traits      traits // what request.Mode means, and whether this is a dry run
	moment      moment
	specVersion uint32 // a hash of everything in the spec that changes a result; it is never 0
	startedAt   int64  // the clock time at which the task was made

	onlyShard string // the one shard that a revision run computes; "" means all shards
	// firstStored is nil unless a dry run leaves out the windows that the live pipeline has skipped. It then has, for
	// each sink with results, the time at which the first one closes (DryRun.LeaveOutSkipped).
	firstStored map[string]int64
	// undatedGrace is a duration: how far from its neighbours a record without a usable time is taken to lie.
	undatedGrace int64
}

// newTask returns the task of a backfill or a revision run.
func newTask(src Source, request Request) *task {
	return &task{
		Source:      src,
		request:     request,
		traits:      traitsOf(request.Mode),
		moment:      present{cluster: src.Cluster, liveGroup: src.Known.Group},
		specVersion: src.Plan.Fingerprint.ResultVersion(src.Plan.Spec.Sink),
		startedAt:   time.Now().UnixNano(),

		undatedGrace: int64(src.Plan.Spec.Window.Grace),
	}
}

// moment is the state of the cluster from which a scan of the source works. A dry run has a fixedMoment.
type moment interface {
	// liveCommits returns the commits of the live pipeline.
	liveCommits(context.Context) (cluster.Commits, error)
	// limitEnds is given the present bounds of the source logs, and moves their ends back to those of the moment.
	limitEnds(map[stream.Partition]checkpoint.Bounds)
}

// present is the moment that takes the cluster as each scan finds it.
type present struct {
	cluster   *cluster.Client
	liveGroup string
}

func (p present) liveCommits(ctx context.Context) (cluster.Commits, error) {
	return p.cluster.Commits(ctx, p.liveGroup)
}

func (present) limitEnds(map[stream.Partition]checkpoint.Bounds) {}

// sinks returns the topics that results go to.
func (t *task) sinks() []string {
	var sinks []string
	for _, topicsOfSink := range t.Topics.BySink() {
		sinks = append(sinks, topicsOfSink[0].Sink)
	}
	return sinks
}

// comparesTotals reports whether the run needs the total counts of windows. With having or top, a total can fall
// because other groups are selected.
func (t *task) comparesTotals() bool {
	return t.traits.replaces && !t.Plan.LeavesOutResults()
}

// noProgress is the step of work that is not shown.
const noProgress = ""

// reportProgress tells the caller how many offsets of a step are done.
func (t *task) reportProgress(step string, done, total int64) {
	if t.request.Progress != nil && step != noProgress {
		t.request.Progress(Progress{Pipeline: t.Plan.Spec.Name, Step: step, Done: done, Total: total})
	}
}

// readRanges is cluster.ReadAll. It reports its progress under the name step, unless that is noProgress.
func (t *task) readRanges(ctx context.Context, step string, ranges cluster.Ranges, use func(*kgo.Record) error) error {
	return cluster.ReadAll(ctx, t.Cluster, ranges, func(done, total int64) { t.reportProgress(step, done, total) }, use)
}

// writerSampleOffsets is how many offsets at the end of a sink's partition are read to find out who writes to it.
const writerSampleOffsets = 100

// checkElsewhere refuses a --sink that is the live sink of another pipeline, because what a backfill writes there
// cannot be taken back. The command has checked the pipelines in its own spec files. Any other pipeline can only be
// recognized by its results.
func (t *task) checkElsewhere(ctx context.Context) error {
	if t.traits.usesLiveSink {
		return nil
	}
	// StableBounds waits for the transactions that are open in the sinks, for at most SinkLimit (2 minutes).
	bounds, err := t.Cluster.StableBounds(ctx, t.sinks(), cluster.SinkLimit, t.Log)
	if err != nil {
		return err
	}
	lastOffsets := cluster.LastOf(bounds, func(string) int64 { return writerSampleOffsets })
	return t.readRanges(ctx, noProgress, lastOffsets, func(r *kgo.Record) error {
		writer := cluster.WriterOf(r) // the id of a pipeline, or "" if another program has written the record
		isOfOtherPipeline := writer != "" && writer != t.Plan.Spec.Identity()
		// The results of another pipeline's backfill do not make the topic a live sink.
		if isOfOtherPipeline && records.BackfillMark(r) == nil {
			return stream.Stopf("%s is the sink of pipeline %q, so choose another --sink. To share the topic on purpose, "+
				"make it the sink.topic of the spec, and use --only-missing instead", r.Topic, writer)
		}
		return nil
	})
}
