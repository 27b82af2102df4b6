package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file builds a Job by scanning the source, and tells the engine where to read for it.
//
// The scan is a first reading of the source, which finds the offsets that hold records of the requested windows. A
// shard is the set of partitions that are aggregated together. The series state, or carry, is the last sample of each
// counter or gauge, which one window hands to the next. To rebuild it, the scan begins some time before the first
// window, and that time is the lead-in. All times are nanoseconds since the epoch, and stream.None means no time.

// Job is a run whose source has been scanned. Its layout and findings do not change after that, so any number of
// memberships can be computed from it. Only task.Handover, which the caller shares with the backfills of later stages, is
// written by each Client. A Job implements member.Backfill.
type Job struct {
	task   *task
	layout *layout  // the windows, and where their records are (locate.go)
	found  findings // what else the scan has found (scan.go)

	doubts Doubts // only those about stray copies, and only in the mode Overwrite (straycopies.go)
}

// Scan finds the windows to be computed, and the offsets of their records. The error is a NoWindow if the request has
// no window that can be computed.
func Scan(ctx context.Context, src Source, request Request) (*Job, error) {
	t := newTask(src, request)
	if err := t.checkElsewhere(ctx); err != nil { // This refuses a --sink that is the live sink of another pipeline.
		return nil, err
	}
	if request.Withdraw {
		if err := t.refuseWithdrawal(ctx); err != nil {
			return nil, err
		}
	}
	j, err := scan(ctx, t)
	hasDedup := t.Plan.LongestWithin() != 0
	if err == nil && t.traits.replaces && hasDedup {
		err = j.findStrayCopies(ctx)
	}
	return j, err
}

// scan scans the source for a task. It repeats the scan with a longer lead-in for as long as that may find samples on
// which a result depends.
//
// It returns a job even with an error, because a revision run reports its layout.omitted.
func scan(ctx context.Context, t *task) (*Job, error) {
	longerLeadIns := map[string]int64{} // the only thing that one scan hands to the next, as durations by shard
	j, err := scanOnce(ctx, t, t.Log, longerLeadIns)
	for err == nil && len(j.found.longerLeadIns) > 0 {
		maps.Copy(longerLeadIns, j.found.longerLeadIns)
		longestLeadIn := time.Duration(slices.Max(slices.Collect(maps.Values(longerLeadIns))))
		t.Log.Info("Some series need earlier samples, so the source is scanned again from further back.",
			"before", words.Duration(longestLeadIn))

		silent := slog.New(slog.DiscardHandler) // The first scan has given the warnings.
		j, err = scanOnce(ctx, t, silent, longerLeadIns)
	}
	return j, err
}

// scanOnce decides which offsets may hold records of the windows, and scans them. A backfill fails if it finds no
// record of the windows, and bad records are the likely reason.
func scanOnce(ctx context.Context, t *task, log *slog.Logger, longerLeadIns map[string]int64) (*Job, error) {
	located, toScan, err := locate(ctx, t, log, longerLeadIns)
	if err != nil {
		return &Job{task: t, layout: located}, err
	}
	found, err := scanSource(ctx, t, located, toScan)
	j := &Job{task: t, layout: located, found: found}
	if err != nil || !t.traits.failsOnBadRecords || j.offsetsToRead() != 0 {
		return j, err
	}

	// A bad record from elsewhere in the log does not explain an empty range, unless no record at all can be used.
	allRecordsAreBad := found.bad.count > 0 && !found.bad.hasUsable
	if found.bad.areInWindows || allRecordsAreBad {
		return j, stream.Stopf("the requested windows have no usable record, and %s could not be read. For example: %s",
			words.Plural(found.bad.count, "record"), found.bad.firstReason)
	}
	return j, nil
}

// isCutShort reports whether --max-lateness has kept the ends of some logs from being scanned.
func (j *Job) isCutShort() bool { return len(j.layout.unscanned) > 0 }

// offsetsToRead returns how many offsets have to be read again to compute the windows. It is 0 if the scan has found
// no record of them.
func (j *Job) offsetsToRead() int64 {
	var total int64
	for _, p := range j.layout.partitions {
		total += p.offsets.To - p.offsets.From // from the first record of the windows to just after the last one
	}
	return total
}

// Positions implements member.Backfill. It says where the engine reads each of the given partitions.
func (j *Job) Positions(asked []stream.Partition) []checkpoint.Position {
	var positions []checkpoint.Position
	for _, id := range asked {
		p := j.layout.partitions[id]
		if p == nil {
			// The partition was added after the scan, so it has no windows and nothing to be read.
			noWindows := &windowRange{computeAfter: stream.None, writeAfter: stream.None, firstSampleTime: stream.None}
			p = &scannedPartition{windows: noWindows}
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
		Carry:      p.windows.initialCarry(),
		Partition:  id,
		Offset:     p.offsets.From,
		Stop:       p.offsets.To,
		Epoch:      -1,          // The leader epoch is not known.
		Incomplete: stream.None, // There is no skipped window to warn of.
		End:        stream.End{Stable: p.offsets.To, High: p.offsets.To, Asked: j.task.startedAt},
		Checkpoint: checkpoint.Checkpoint{
			Fingerprint:      j.task.Plan.Fingerprint,
			Replay:           p.offsets.From,
			Largest:          stream.None,
			CommittedThrough: p.windows.computeAfter, // This is the committed-through time.
			Skipped:          p.windows.computeAfter,
			Forgotten:        stream.None, // No record was refused for an unknown schema id.
			Sections:         j.layout.windows.sessionSections(p.windows),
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
