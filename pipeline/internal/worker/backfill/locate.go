package backfill

import (
	"context"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
	"github.com/aggrun/aggrun/pipeline/internal/startup/preflight"
)

// This file prepares the scan, which is the first reading of the source. It decides which windows each shard computes,
// and which offsets may hold their records.
//
// A shard is the set of partitions that are aggregated together. The live pipeline is the one that workers run beside
// the backfill. It commits a checkpoint with each offset, which has its committed-through time: all windows that end by
// then are final. Plans with counters or held values also need the samples of some time before the first window, and
// that time is the lead-in (carry.go). All times are nanoseconds since the epoch.
//
// A windowRange has the windows that end in (writeAfter, endTime], and needs the records from its startTime on. The
// mode Elsewhere is a backfill with --sink, and revising is a live worker's own run after late records. farthestTime,
// in the year 2116, stands for no limit.

// locate finds the windows of each shard, fills in j.partitions, and returns the offsets to be scanned. It warns of
// requested windows that are left out, and returns a NoWindow error if none can be computed.
func (j *Job) locate(ctx context.Context) (cluster.Ranges, error) {
	requested, err := j.requestedRange()
	if err != nil {
		return nil, err
	}

	j.requested = requested
	// The checkpoints are read before the bounds of the logs. That way the bounds include all records of the windows
	// that the live pipeline has committed.
	live, isLive, err := j.liveCheckpoints(ctx)
	if err != nil {
		return nil, err
	}
	j.noteFirstSamples(live) // This lets the backfill tell new counters from old ones as the live pipeline did.
	if err := j.lookAtFirstStages(ctx, isLive); err != nil {
		return nil, err
	}

	// These logs can also decode records for their event times, with a decoder that leaves no trace.
	logs := j.Cluster.Logs(ctx, cluster.NewClock()).Decoding(j.Schemas.Trial)
	allPartitions, marks, err := cluster.MarkedPartitions(ctx, j.Cluster, j.Topics.Names())
	if err != nil {
		return nil, err
	}
	j.topicMarks = marks
	for _, id := range allPartitions {
		j.partitionCounts.Add(id)
	}
	bounds, err := logs.Bounds(allPartitions)
	if err != nil {
		return nil, err
	}
	j.fixed.limitEnds(bounds)
	shards := j.partitionsByShard(bounds)

	// The head of a truncated log, which is its first records, shows how recent the removed records may be. The heads
	// of all shards are fetched together, since each shard would otherwise open a connection for its own.
	plan := planner.Open(j.Plan)
	headsFromTime := requested.startTime - minLeadIn(plan)
	if j.watchesFirstWindows() { // --overwrite distrusts the first complete window of a truncated log (counts.go).
		headsFromTime = 0 // watchFirstWindows asks about the beginning of every log, however recent the request is.
	}
	j.rules, err = plan.ReadHeads(slices.Concat(slices.Collect(maps.Values(shards))...), headsFromTime, bounds, logs)
	if err != nil {
		return nil, err
	}
	j.rules.RecreatedEarlier, err = j.findRecreated(ctx, bounds, logs)
	if err != nil {
		return nil, err
	}

	j.deletedBefore = checkpoint.DeletedTopics(j.rules, live, bounds)

	toScan := cluster.Ranges{}
	left := leftOut{requested: requested, completeFrom: stream.None, earliestEnd: requested.endTime}
	for _, ids := range shards {
		if err := j.locateShard(ids, live, bounds, logs, toScan, &left); err != nil {
			return nil, err
		}
	}
	if err := j.reportLeftOut(left, len(shards)); err != nil {
		return nil, err
	}
	young, err := j.findYoung(ctx, live, bounds, logs)
	if err != nil {
		return nil, err
	}
	if err := j.warnOfLostRecords(young, live, bounds, logs); err != nil {
		return nil, err
	}
	err = j.limitLateness(toScan, requested.endTime, logs.Logs)
	return toScan, err
}

// findRecreated returns the source topics that begin at offset 0, but later than the results in the live sinks, each
// with the event time at which it begins. They were probably recreated or mirrored, so their first window is cut.
//
// A backfill with --sink does not read the live sinks. A revision run has other evidence: the checkpoints say which
// windows were written from the present topics.
func (j *Job) findRecreated(
	ctx context.Context, bounds map[stream.Partition]checkpoint.Bounds, logs checkpoint.Log,
) (map[string]int64, error) {
	if j.request.Mode == Elsewhere || j.request.Mode == revising {
		return nil, nil
	}
	sizes := []*planner.Plan{j.Plan}
	for _, other := range j.Known.Writers { // Writers has a plan for each window size of each loaded pipeline.
		isOfPipeline := other.Spec.Identity() == j.Plan.Spec.Identity()
		if isOfPipeline && other.Spec.Window.Length() != j.Plan.Spec.Window.Length() {
			sizes = append(sizes, other)
		}
	}
	recreated, err := preflight.FindRecreated(ctx, j.Cluster, sizes, bounds, logs)
	if err != nil {
		return nil, err
	}
	if from := j.Known.CompleteFrom; from != nil && *from == stream.None {
		return recreated.BeginTimes, nil // --complete-from earliest overrules whatever an unread sink could show.
	}
	if err := recreated.RequireShorter(j.Plan.Spec.Window.Size); err != nil {
		return nil, err
	}
	if doubt, found := recreated.Doubt(); found {
		j.Log.Warn(doubt.Message, doubt.With("code", string(doubt.Code)).Attrs...)
	}
	return recreated.BeginTimes, nil
}

// partitionsByShard groups the partitions in bounds by the name of their shard. If the job is limited to one shard,
// the others are left out.
func (j *Job) partitionsByShard(bounds map[stream.Partition]checkpoint.Bounds) map[string][]stream.Partition {
	shards := map[string][]stream.Partition{}
	for id := range bounds {
		shard := j.Plan.Shard(id)
		if j.onlyShard == "" || shard == j.onlyShard {
			shards[shard] = append(shards[shard], id)
		}
	}
	return shards
}

// locateShard does the work of locate for the shard whose partitions are ids. It adds the offsets that may hold the
// shard's records to toScan, and the windows that it cannot compute to left.
func (j *Job) locateShard(
	ids []stream.Partition,
	live map[stream.Partition]checkpoint.Checkpoint,
	bounds map[stream.Partition]checkpoint.Bounds,
	logs checkpoint.Log,
	toScan cluster.Ranges,
	left *leftOut,
) error {
	plan := planner.Open(j.Plan)
	neededFromTime := left.requested.startTime - minLeadIn(plan)

	// history.First has the offsets from which on records can have such an event time.
	history, err := j.rules.History(ids, neededFromTime, j.Known.CompleteFrom, live, bounds, logs)
	if err != nil {
		return err
	}
	j.incompleteThrough = max(j.incompleteThrough, history.IncompleteThrough)

	// A window also counts as incomplete if records of its lead-in may have been removed.
	incompleteThrough := incompleteWithLeadIn(plan, history.IncompleteThrough)
	losesRequestedWindows := incompleteThrough > left.requested.writeAfter
	if losesRequestedWindows {
		for _, id := range ids {
			// The message about a log that has lost all its records advises --complete-from, unless that was given.
			if bounds[id].Emptied() && j.Known.CompleteFrom == nil {
				left.emptiedTopics = append(left.emptiedTopics, id.Topic)
			}
			if j.rules.RecreatedEarlier[id.Topic] != 0 {
				left.recreatedTopics = append(left.recreatedTopics, id.Topic)
			}
			// CompactionCut is nil unless compaction of this log explains the loss.
			left.compaction = left.compaction.Join(plan.CompactionCut(id, bounds[id], neededFromTime, history.IncompleteThrough))
		}
	}

	committedThrough := j.liveCommittedThrough(ids, live)
	computedThrough := committedThrough
	if j.includesOpenWindows() {
		computedThrough = farthestTime
	}
	windows := left.rangeOfShard(plan.Windows, incompleteThrough, computedThrough)
	j.leaveOutSkipped(ids, windows, live)
	windows.topicsHash = hashOfTopics(cluster.TopicsOf(ids), j.topicMarks)
	windows.committedThrough = committedThrough
	windows.latestTime = stream.None
	windows.incompleteThrough = history.IncompleteThrough
	windows.estimatedBefore = stream.None
	windows.sameBasisAfter = farthestTime
	if after, known := j.rules.SameBasisAfter(ids, live); known {
		windows.sameBasisAfter = after
	}
	windows.addLeadIn(plan, j.leadInOf(ids[0]))
	if plan.TakesDifferences() && !windows.isEmpty() {
		// The lead-in of such a plan may be longer than the least one, so the first offsets are looked up again.
		history, err = j.beginLookBack(ids, windows, live, bounds, logs)
		if err != nil {
			return err
		}
	}

	j.noteShard(plan.Sink(ids[0].Topic), ids, windows)

	for _, id := range ids {
		firstOffset := history.First[id]
		endOffset := bounds[id].End.Stable // the last stable offset, before any open transaction
		// The partition's offsets stay empty until the scan finds a record of the windows.
		j.partitions[id] = &scannedPartition{
			windows: windows,
			offsets: checkpoint.Range{From: firstOffset, To: firstOffset},

			firstNeededOffset: firstOffset,
			largestLiveTime:   live[id].Largest,
			undated:           warned.Undated{Grace: plan.Grace, Largest: stream.None},
			lastRow:           neighbour{eventTime: stream.None},
		}
		if !j.scansAllTimes(id, firstOffset, bounds[id]) {
			windows.skipsEarlyArrivals = true
		}
		// A late record can be anywhere, so the scan goes to the end of the log.
		// A dry run also looks for rejected records, which may be the reason why no window has closed.
		needsScan := !windows.isEmpty() || j.fixed != nil && windows.writeAfter < j.requested.endTime
		if firstOffset < endOffset && needsScan {
			toScan[id] = checkpoint.Range{From: firstOffset, To: endOffset}
		}
	}

	if j.fixed != nil {
		if err := j.findHistory(ids, windows, live, bounds, logs); err != nil {
			return err
		}
	}
	if err := j.watchFirstWindows(ids, history.First, live, bounds, logs); err != nil {
		return err
	}
	return j.locateDedup(ids, live, bounds, logs)
}

// liveCheckpoints returns the checkpoints that the live pipeline has committed for the source topics. Commits whose
// metadata is no checkpoint are ignored. It warns if the live pipeline is missing, or runs another version of the spec.
// isLive says that there are any, or that there are commits of topics which are not selected.
func (j *Job) liveCheckpoints(ctx context.Context) (live map[stream.Partition]checkpoint.Checkpoint, isLive bool, err error) {
	commits, err := j.liveCommits(ctx)
	if err != nil {
		return nil, false, err
	}

	const firstSize = 0 // The plan of a job has only one window size.
	live = map[stream.Partition]checkpoint.Checkpoint{}
	versions := map[checkpoint.Fingerprint]bool{}
	for id, commit := range planner.Open(j.Plan).Commits(firstSize, commits) {
		decoded, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err == nil && j.Topics.Has(id.Topic) {
			live[id] = decoded
			versions[decoded.Fingerprint] = true
		}
	}
	var changedParts []string // the settings in which the live pipeline differs
	for other := range versions {
		changedParts = append(changedParts, checkpoint.NameChanges(&j.Plan.Spec, other, j.Plan.Fingerprint.Changed(other))...)
	}
	slices.Sort(changedParts)
	j.changedParts = slices.Compact(changedParts)

	isLive = len(live) > 0 || j.Known.Selects != nil && len(commits) > 0
	switch {
	case j.request.Mode == Elsewhere:
		// Both warnings are about sharing a sink with the live pipeline, which this mode does not do.
	case !isLive:
		j.Log.Warn("The consumer group of the live pipeline has no offsets. If the pipeline is running, check that "+
			"--group is the same as for its workers. If you start it later, pass --resume-from-sink so that it does "+
			"not write these windows again.",
			"group", j.Known.Group)
	case len(changedParts) > 0:
		j.Log.Warn("The live pipeline runs another version of the spec. Deploy this version too, or the sink will have "+
			"results of both.",
			"differs_in", j.changedParts)
	}
	return live, isLive, nil
}

// liveCommittedThrough returns the event time after which the windows of a shard are left to the live pipeline. That
// is the latest committed-through time of the shard's partitions, ids. It is farthestTime if no window has to be left
// to the live pipeline, and -farthestTime if that pipeline has checkpoints, but has committed no window yet.
func (j *Job) liveCommittedThrough(ids []stream.Partition, live map[stream.Partition]checkpoint.Checkpoint) int64 {
	if j.request.Mode == Elsewhere {
		return farthestTime // The live pipeline does not write to this sink.
	}
	if j.request.Mode == revising {
		return farthestTime // The worker has committed these windows, but brokers may not show its last commit yet.
	}

	committedThrough := int64(-farthestTime)
	hasLivePipeline := false
	for _, id := range ids {
		if committed, ok := live[id]; ok {
			committedThrough = max(committedThrough, committed.Closed) // Closed is that time, or None.
			hasLivePipeline = true
		}
	}
	if !hasLivePipeline {
		return farthestTime
	}
	return committedThrough
}

// limitLateness applies Request.Lateness, if that is set. It ends each range of toScan at the first record whose
// timestamp is that long after endTime, the end of the last window. The rest of the range goes to j.unscanned.
func (j *Job) limitLateness(toScan cluster.Ranges, endTime int64, logs cluster.Logs) error {
	if j.request.Lateness == 0 {
		return nil
	}
	limitTime := endTime + min(int64(j.request.Lateness), farthestTime)
	// AtTime gives the end of the log if no record is that late. A range in toScan must not be empty.
	limits, err := logs.AtTime(slices.Collect(maps.Keys(toScan)), limitTime)
	for id, limit := range limits {
		offsets := toScan[id]
		if limit.Offset >= offsets.To {
			continue
		}
		j.unscanned[id] = checkpoint.Range{From: max(offsets.From, limit.Offset), To: offsets.To}
		if limit.Offset <= offsets.From {
			delete(toScan, id)
		} else {
			toScan[id] = checkpoint.Range{From: offsets.From, To: limit.Offset}
		}
	}
	return err
}
