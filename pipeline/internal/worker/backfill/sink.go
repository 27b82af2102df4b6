package backfill

import (
	"context"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
	"github.com/aggrun/aggrun/pipeline/records"
)

// This file finds which results of the job's windows the sinks have already, and who wrote them.
//
// Each result of aggrun has headers with the id of its pipeline and the end of its window. A result of a backfill also
// has a header with its provenance: the version of the spec, and how many records it was computed from (provenance.go).
// The mode Elsewhere is a backfill with --sink, whose sink must not be a live one. The mode revising is a revision run,
// in which a live worker computes windows again after late records. Times are nanoseconds since the epoch.
//
// A windowRange has the windows that end in (writeAfter, endTime], and needs the source records from its startTime on.
// That can be before the first of these windows, if counters need earlier samples.

// Sinks returns the topics that results go to.
func (j *Job) Sinks() []string {
	var sinks []string
	for _, topicsOfSink := range j.Topics.BySink() {
		sinks = append(sinks, topicsOfSink[0].Sink)
	}
	return sinks
}

// writerSampleOffsets is how many offsets at the end of a sink's partition are read to find out who writes to it.
const writerSampleOffsets = 100

// checkElsewhere refuses a --sink that is the live sink of another pipeline, because what a backfill writes there
// cannot be taken back. The command has checked the pipelines in its own spec files. Any other pipeline can only be
// recognized by its results.
func (j *Job) checkElsewhere(ctx context.Context) error {
	if j.request.Mode != Elsewhere {
		return nil
	}
	// StableBounds waits for the transactions that are open in the sinks, for at most SinkLimit (2 minutes).
	bounds, err := j.Cluster.StableBounds(ctx, j.Sinks(), cluster.SinkLimit, j.Log)
	if err != nil {
		return err
	}
	lastOffsets := cluster.LastOf(bounds, func(string) int64 { return writerSampleOffsets })
	return j.readRanges(ctx, "", lastOffsets, func(r *kgo.Record) error {
		writer := cluster.WriterOf(r) // the id of a pipeline, or "" if another program has written the record
		isOfOtherPipeline := writer != "" && writer != j.Plan.Spec.Identity()
		// The results of another pipeline's backfill do not make the topic a live sink.
		if isOfOtherPipeline && records.BackfillMark(r) == nil {
			return stream.Stopf("%s is the sink of pipeline %q, so choose another --sink. To share the topic on purpose, "+
				"make it the sink.topic of the spec, and use --only-missing instead", r.Topic, writer)
		}
		return nil
	})
}

// sinkContents is what a run knows about the results that the sinks had at its start.
type sinkContents struct {
	// inSink has the results of the job's windows that the sinks had at the start. A result is removed once it has been
	// computed and its commit has succeeded. So those that are left at the end have no counterpart in this run.
	inSink provenances
	// formers has the results of former shards (movedkeys.go).
	formers formerResults
	// valueHashes has the hashes of the results in inSink that a backfill of this spec has written. It is empty unless the
	// job compares values (values.go).
	valueHashes map[resultID]uint64
	// excuses has the results in inSink that may be right even if this run does not yield them (leftovers.go). It is
	// empty unless the mode is Overwrite.
	excuses map[resultID]excuse
	// conflicts shows which windows have results with other groups or sizes. It is empty unless the mode is OnlyMissing.
	conflicts conflicts
	// ranked has the number of results in each window, by windowID. It is empty unless the plan has top (top.go).
	ranked map[resultID]int
	// hasOtherTime has the results that were written under another sink.time. It is empty unless the mode is Overwrite.
	hasOtherTime map[resultID]bool
	// totals has the number of records in each window. It is empty unless the job compares totals (totals.go).
	totals windowTotals
	// hadFutureRecords counts the results in each window whose last version carries future-records (future.go).
	hadFutureRecords map[totalsKey]int
	// formerIDs has the other pipelines whose results count as those of this one, as they do after a change of its id.
	formerIDs map[string]bool
	// history has the windows that have ever had results (labels.go).
	history sinkHistory

	offsetsRead cluster.Ranges      // where all this was found
	withdrawn   cluster.Withdrawals // the tombstones in these offsets
	refusal     error               // why the mode Elsewhere must not write to this sink, or nil
}

// precedingOffsets is how many offsets a backfill reads before the job's windows. The timestamp of a result is the middle
// of its window, so an earlier and longer window can reach into the range from before it.
const precedingOffsets = 100

// readSinks returns the results that the sinks have of the job's windows, each with the provenance of its last record.
// Withdrawn results count as missing. In the mode Elsewhere, it fails unless a backfill of this very spec has written
// all results.
func (j *Job) readSinks(ctx context.Context) (sinkContents, error) {
	offsetsBefore := int64(precedingOffsets)
	if j.request.Mode == revising {
		offsetsBefore = 0
	}
	toRead, err := j.offsetsOfResults(ctx, j.windowsBySink(), offsetsBefore)
	if err != nil {
		return sinkContents{}, err
	}
	var contents sinkContents
	var withdrawn cluster.Withdrawals
	read := func() (err error) {
		contents, err = j.readSinksOnce(ctx, toRead, &withdrawn)
		return err
	}
	if err := withdrawn.Read(read, read); err != nil {
		return contents, err
	}
	contents.withdrawn = withdrawn
	contents.formers.markReplaced(&contents.inSink)
	if contents.refusal != nil {
		return contents, contents.refusal
	}
	// This comes last, so that it includes what retention has removed in the meantime.
	contents.history.losses, err = j.findSinkLosses(ctx)
	return contents, err
}

// readSinksOnce reads some offsets of the sinks, and leaves out the results that are known to be withdrawn.
func (j *Job) readSinksOnce(
	ctx context.Context, toRead cluster.Ranges, withdrawn *cluster.Withdrawals,
) (sinkContents, error) {
	contents := sinkContents{
		formers:      formerResults{byID: map[resultID]formerResult{}, presentShards: map[string]bool{}},
		valueHashes:  map[resultID]uint64{},
		excuses:      map[resultID]excuse{},
		conflicts:    newConflicts(),
		ranked:       map[resultID]int{},
		hasOtherTime: map[resultID]bool{},
		totals:       windowTotals{},
		formerIDs:    map[string]bool{},
		history:      sinkHistory{ends: periods{}, others: periods{}},
		offsetsRead:  toRead,

		hadFutureRecords: map[totalsKey]int{},
	}
	avoidsConflicts := j.avoidsConflicts()
	writes := j.fixed == nil // A dry run needs neither labels nor warnings about what it has replaced.
	windowsBySink := j.windowsBySink()

	// The judge returns the end of a record's window if the record counts as a result of this plan, and otherwise None,
	// which is in no range. It also recognizes the same results from another writer, but has to decode them for that.
	judge := preflight.NewJudge(j.Plan, j.Cluster, j.Schemas, j.Known, j.Topics)
	err := j.readRanges(ctx, stepSink, maps.Clone(toRead), func(r *kgo.Record) error {
		windows := windowsBySink[r.Topic]
		writer := cluster.WriterOf(r)
		if closes, isOurs := records.WindowEnd(r, j.Plan.Spec.Identity()); isOurs && writes {
			contents.history.note(j, resultOf(r, closes))
		}
		if !withdrawn.Admit(r) {
			return nil
		}
		if avoidsConflicts {
			contents.conflicts.noteRecord(j, r, windows)
		}

		// Tombstones, and records whose headers name another window, are skipped without decoding.
		headerEnd, hasHeaderEnd := records.WindowEnd(r, writer)
		isOfOtherWindow := hasHeaderEnd && !windows.hasWindowEnd(headerEnd)
		if isOfOtherWindow || len(r.Value) == 0 {
			return nil
		}
		// A revision run reads the sink only to compare counts with what this pipeline has written.
		if j.request.Mode == revising && writer != j.Plan.Spec.Identity() {
			return nil
		}

		windowEnd, err := judge(ctx, r)
		if err != nil || !windows.hasWindowEnd(windowEnd) {
			return err
		}
		if writer != j.Plan.Spec.Identity() {
			contents.history.note(j, resultOf(r, windowEnd))
			contents.formerIDs[writer] = true
		}
		existing := j.provenanceOfRecord(r)
		existing.isOfOtherShard = j.isOfOtherShard(r)
		if j.request.Mode == Elsewhere && existing.SpecVersion != j.specVersion {
			contents.refusal = stream.Stopf("%s already has results of these windows, from a worker or from another "+
				"version of the spec. Choose another --sink, or delete the topic. To repair the sink of the spec, use "+
				"--only-missing or --overwrite instead", r.Topic)
			return nil // A tombstone may follow.
		}
		_, sizeSeconds := cluster.WindowOf(r)
		fullID := stream.NewResultID(r.Topic, j.keyInSink(r), windowEnd, sizeSeconds)
		id := j.idOf(fullID, records.ShardOf(r))
		isLast := true
		previous, isKnown := contents.inSink.lookUp(id)
		if isKnown {
			existing, isLast = lastVersion(previous, existing)
		} else if j.Plan.Spec.Top != nil {
			contents.ranked[j.windowID(fullID)]++
		}
		window := j.totalsKeyOf(fullID, records.ShardOf(r))
		if j.comparesTotals() {
			contents.totals.replace(j, window, previous, existing)
		}
		if existing.warnings.Has(stream.FutureRecords) {
			contents.hadFutureRecords[window]++
		}
		if previous.warnings.Has(stream.FutureRecords) {
			contents.hadFutureRecords[window]--
		}
		contents.inSink.set(id, existing)
		contents.formers.note(j, id, records.ShardOf(r), existing)
		if j.comparison != nil && isLast && existing.SpecVersion == j.specVersion {
			contents.valueHashes[id] = j.comparison.Hash(ctx, r)
		}
		if j.request.Mode == Overwrite && isLast && writes {
			contents.noteSinkTime(j, id, r)
			if reason := j.excuseFor(resultOf(r, windowEnd)); reason != noExcuse {
				contents.excuses[id] = reason
			}
		}
		return nil
	})
	return contents, err
}

// windowsBySink returns, for each sink, a range that covers the windows of all source partitions that feed it. A sink
// for which there is no window to compute is left out. The ranges only serve to read results, so their other fields
// are not set.
func (j *Job) windowsBySink() map[string]*windowRange {
	bySink := map[string]*windowRange{}
	for id, p := range j.partitions {
		if p.windows.isEmpty() {
			continue
		}
		sink := j.Plan.Sink(id.Topic)
		covering := bySink[sink]
		if covering == nil {
			bySink[sink] = &windowRange{
				startTime:  p.windows.startTime,
				writeAfter: p.windows.writeAfter,
				endTime:    p.windows.endTime,
			}
			continue
		}
		covering.startTime = min(covering.startTime, p.windows.startTime)
		covering.writeAfter = min(covering.writeAfter, p.windows.writeAfter)
		covering.endTime = max(covering.endTime, p.windows.endTime)
	}
	return bySink
}

// offsetsOfResults is cluster.OffsetsOfResults for the given windows.
func (j *Job) offsetsOfResults(
	ctx context.Context, windowsByTopic map[string]*windowRange, offsetsBefore int64,
) (cluster.Ranges, error) {
	startTimes := map[string]int64{}
	for topic, windows := range windowsByTopic {
		startTimes[topic] = windows.startTime
	}
	ranges, bounds, err := cluster.OffsetsOfResults(ctx, j.Cluster, startTimes, offsetsBefore, j.Log)
	j.partitionCounts.Add(slices.Collect(maps.Keys(bounds))...)
	return ranges, err
}
