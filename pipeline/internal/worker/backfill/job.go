package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file builds a Job by scanning the source, and tells the engine where to read for it.
//
// The scan is a first reading of the source, which finds the offsets that hold records of the requested windows. A
// shard is the set of partitions that are aggregated together. The series state, or carry, is the last sample of each
// counter or gauge, which one window hands to the next. To rebuild it, the scan begins some time before the first
// window, and that time is the lead-in. All times are nanoseconds since the epoch, and stream.None means no time.

// Job is a backfill or a revision run whose source has been scanned. It implements member.Backfill.
type Job struct {
	Source
	request     Request
	onlyShard   string                          // the one shard that a revision run computes; "" means all shards
	specVersion uint32                          // a hash of everything in the spec that changes a result; it is never 0
	topicMarks  map[string]checkpoint.TopicMark // of the source topics
	startedAt   int64                           // the clock time at which the first scan began

	// incompleteThrough is the end of the last window, in any shard, of which retention or compaction may have removed
	// records. It is None if there is no such window.
	incompleteThrough int64
	// partitions has what the scan has found in each source partition.
	partitions map[stream.Partition]*scannedPartition
	// rangesByOrigin has the windows of the shards from which a result may come (leftovers.go).
	rangesByOrigin map[resultOrigin][]*windowRange
	// partitionCounts has the number of partitions of each topic that the job has read.
	partitionCounts cluster.PartitionCounts
	// unscanned has the offsets at the ends of the logs that Request.Lateness has excluded from the scan.
	unscanned cluster.Ranges
	// replacedTimes has, for each sink, the event times of the source records that later records replace, in ascending
	// order. Only the results of another pipeline can be replaced (stages.go).
	replacedTimes map[string][]int64
	// leftoverTimes is the same for the source records that are leftovers of another pipeline (stageleftovers.go).
	leftoverTimes map[string][]int64
	// rewrittenTimes has, for each source topic, the ascending event times of the records that are replaced or withdrawn, or
	// that a backfill, a revision run or a worker that has started over has written.
	rewrittenTimes map[string][]int64
	// lastRewritten has the offset of the last such record in each partition, whatever its window is.
	lastRewritten map[stream.Partition]int64
	// predecessors has the former ids of earlier stages under which any of these leftovers were written (renames.go).
	predecessors map[string]bool

	// firstSamples has, for each shard of the live pipeline, the event time from which on it has seen all samples of
	// counters, or None (firstsample.go).
	firstSamples map[string]int64

	// rules are the plan's rules for finding old records. They hold the first records of the truncated logs, so that
	// these are fetched only once.
	rules checkpoint.Rules

	// longerLeadIns has the lead-in of each shard that needs a longer one than usual, as a duration in nanoseconds. It
	// is the only thing that one scan hands to the next (lookback.go).
	longerLeadIns map[string]int64
	// lookBacks says how far back each shard is scanned. It is empty unless the plan takes differences of samples.
	lookBacks map[string]*lookBack
	// beginnings collects the first samples of each series during the scan. It is nil afterwards.
	beginnings *windows.Beginnings
	// doubts says which results of each group may depend on samples that the scan has not seen.
	doubts map[groupID][]windows.Doubt

	// comparison is nil unless the job compares the values of stored results (values.go).
	comparison *valueComparison

	// earlier has what is known about the source records that are results of another pipeline (stagewarnings.go).
	earlier earlierStages

	// dedupIncomplete says that retention may have removed rows which the first records of the windows repeat.
	dedupIncomplete bool

	// These are kept for a dry run, which reports what a backfill would log.
	requested    windowRange // the windows of the request, before they are shortened for each shard
	lossReason   string      // why the first of them are left out, as a clause that can follow "because"
	changedParts []string    // the settings in which the live pipeline differs
	rejections   Rejections
	// dismissWarnings names the scanned records that can be read although source.dismiss lists them.
	dismissWarnings []finding.Finding
	dryDoubts       Doubts
	// deletedBefore is the result of checkpoint.DeletedTopics, and skippedThrough that of DryRun.SkippedThrough.
	deletedBefore  map[string]int64
	skippedThrough int64

	badRecords          int64  // how many of the scanned records cannot be used
	firstBadReason      string // why the first of them cannot be used
	hasBadRecordInRange bool   // the timestamp of a bad record lies in the windows
	hasDismissedRecord  bool   // some scanned record is bad and dismissed, and so is left out of the fields above
	hasUsableRecord     bool   // some scanned record was neither bad nor left out, whether it is in the windows or not
}

// newJob returns a job that has scanned nothing yet. startedAt is a clock time.
func newJob(src Source, request Request, startedAt int64, longerLeadIns map[string]int64) *Job {
	return &Job{
		Source:            src,
		request:           request,
		specVersion:       checkpoint.ResultVersion(src.Plan.Fingerprint, src.Plan.Spec.Sink),
		startedAt:         startedAt,
		incompleteThrough: stream.None,
		skippedThrough:    stream.None,
		partitions:        map[stream.Partition]*scannedPartition{},
		rangesByOrigin:    map[resultOrigin][]*windowRange{},
		partitionCounts:   cluster.PartitionCounts{},
		unscanned:         cluster.Ranges{},
		replacedTimes:     map[string][]int64{},
		rewrittenTimes:    map[string][]int64{},
		lastRewritten:     map[stream.Partition]int64{},
		leftoverTimes:     map[string][]int64{},
		predecessors:      map[string]bool{},
		longerLeadIns:     longerLeadIns,
		lookBacks:         map[string]*lookBack{},
		beginnings:        windows.NewBeginnings(planner.Open(src.Plan)),
		doubts:            map[groupID][]windows.Doubt{},
	}
}

// Scan finds the windows to be computed, and the offsets of their records. The error is a NoWindow if the request has
// no window that can be computed.
func Scan(ctx context.Context, src Source, request Request) (*Job, error) {
	return scanShard(ctx, src, request, "")
}

// scanShard is Scan for the shard with the given name, or for all shards if the name is "". It repeats the scan with
// a longer lead-in for as long as that may find samples on which a result depends.
//
// It returns a job even with an error, because a revision run reports what the job has found out about retention.
func scanShard(ctx context.Context, src Source, request Request, shard string) (*Job, error) {
	j := newJob(src, request, time.Now().UnixNano(), map[string]int64{})
	j.onlyShard = shard
	if err := j.checkElsewhere(ctx); err != nil { // This refuses a --sink that is the live sink of another pipeline.
		return j, err
	}
	if err := j.checkWithdraw(ctx); err != nil {
		return j, err
	}

	err := j.scanOnce(ctx)
	for err == nil {
		needsLongerLeadIn := j.collectDoubts() // If so, it has put at least one lead-in into j.longerLeadIns.
		if !needsLongerLeadIn {
			break
		}
		longestLeadIn := time.Duration(slices.Max(slices.Collect(maps.Values(j.longerLeadIns))))
		src.Log.Info("Some series need earlier samples, so the source is scanned again from further back.",
			"before", words.Duration(longestLeadIn))

		// The new job has no onlyShard. A revision run never gets here, since a plan with a carry cannot be revised.
		j = newJob(src, request, j.startedAt, j.longerLeadIns)
		j.Log = slog.New(slog.DiscardHandler) // The first scan has given the warnings.
		err = j.scanOnce(ctx)
		j.Log = src.Log
	}
	return j, err
}

// scanOnce decides which offsets may hold records of the windows, and scans them. A backfill fails if it finds no
// record of the windows, and bad records are the likely reason. A revision run, whose mode is revising, does not,
// and neither does a dry run.
func (j *Job) scanOnce(ctx context.Context) error {
	toScan, err := j.locate(ctx)
	if err != nil {
		return err
	}
	if err := j.scanSource(ctx, toScan); err != nil {
		return err
	}
	if j.request.Mode == revising || j.fixed != nil || j.offsetsToRead() != 0 {
		return nil
	}

	// A bad record from elsewhere in the log does not explain an empty range, unless no record at all can be used.
	allRecordsAreBad := j.badRecords > 0 && !j.hasUsableRecord
	if j.hasBadRecordInRange || allRecordsAreBad {
		return stream.Stopf("the requested windows have no usable record, and %s could not be read. For example: %s",
			words.Plural(j.badRecords, "record"), j.firstBadReason)
	}
	return nil
}

// offsetsToRead returns how many offsets have to be read again to compute the windows. It is 0 if the scan has found
// no record of them.
func (j *Job) offsetsToRead() int64 {
	var total int64
	for _, p := range j.partitions {
		total += p.offsets.To - p.offsets.From // from the first record of the windows to just after the last one
	}
	return total
}

// Positions implements member.Backfill. It says where the engine reads each of the given partitions.
func (j *Job) Positions(asked []stream.Partition) []checkpoint.Position {
	var positions []checkpoint.Position
	for _, id := range asked {
		p := j.partitions[id]
		if p == nil {
			// The partition was added after the scan, so it has no windows and nothing to be read.
			p = &scannedPartition{windows: &windowRange{computeAfter: stream.None, writeAfter: stream.None}}
		}
		positions = append(positions, j.positionOf(id, p))
	}
	return positions
}

// positionOf makes up the position from which the engine computes just the job's windows. The engine reads from the
// first record of these windows, and stops after the last one. The checkpoint says that all earlier windows are
// committed and skipped, so the engine writes none of them, and does not count their records as late. The earlier
// windows are those that end by computeAfter. The end of the range stands in for the end of the log.
func (j *Job) positionOf(id stream.Partition, p *scannedPartition) checkpoint.Position {
	position := checkpoint.Position{
		Carry:      j.initialCarry(id, p.windows),
		Partition:  id,
		Offset:     p.offsets.From,
		Stop:       p.offsets.To,
		Epoch:      -1,          // The leader epoch is not known.
		Incomplete: stream.None, // There is no skipped window to warn of.
		End:        stream.End{Stable: p.offsets.To, High: p.offsets.To, Asked: j.startedAt},
		Checkpoint: checkpoint.Checkpoint{
			Fingerprint: j.Plan.Fingerprint,
			Replay:      p.offsets.From,
			Largest:     stream.None,
			Closed:      p.windows.computeAfter, // This is the committed-through time.
			Skipped:     p.windows.computeAfter,
			Forgotten:   stream.None, // No record was refused for an unknown schema id.
			Sections:    j.sessionSections(p.windows),
		},
	}
	position.Checkpoint.Sections[checkpoint.SectionWarnings] = p.warned.EncodeAll()
	// Deduplication reads earlier offsets too, which is of no use in a partition without records of the windows.
	hasRecords := p.offsets.From < p.offsets.To
	if hasRecords {
		position.Checkpoint.Sections[checkpoint.SectionUnique] = p.dedupSection // where it starts; "" without unique
	}
	return position
}

// reportProgress tells the caller how many offsets of a step are done. Work whose step is "" is not shown.
func (j *Job) reportProgress(step string, done, total int64) {
	if j.request.Progress != nil && step != "" {
		j.request.Progress(Progress{Pipeline: j.Plan.Spec.Name, Step: step, Done: done, Total: total})
	}
}

// readRanges is cluster.ReadAll. It reports its progress under the name step, unless that is "".
func (j *Job) readRanges(ctx context.Context, step string, ranges cluster.Ranges, use func(*kgo.Record) error) error {
	return cluster.ReadAll(ctx, j.Cluster, ranges, func(done, total int64) { j.reportProgress(step, done, total) }, use)
}
