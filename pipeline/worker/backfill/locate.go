package backfill

import (
	"context"
	"log/slog"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
)

// This file prepares the scan, which is the first reading of the source. It decides which windows each shard computes,
// and which offsets may hold their records.
//
// A shard is the set of partitions that are aggregated together. The live pipeline is the one that workers run beside
// the backfill. It commits a checkpoint with each offset, which has its committed-through time: all windows that end by
// then are final. Plans with counters or held values also need the samples of some time before the first window, and
// that time is the lead-in (carry.go). All times are nanoseconds since the epoch.
//
// A windowRange has the windows that end in (writeAfter, endTime], and needs the records from its startTime on.
// farthestTime, in the year 2116, stands for no limit.

// layout says which windows a run computes, and where their records are. A locator makes it, and the scan adds what it
// finds in each partition. It does not change after that.
type layout struct {
	windows         *coverage
	partitions      map[stream.Partition]*scannedPartition // those of the source that the run reads
	partitionCounts cluster.PartitionCounts                // the number of partitions of each source topic
	// unscanned has the offsets at the ends of the logs that Request.Lateness has excluded from the scan. No range in it
	// is empty.
	unscanned cluster.Ranges
	// lookBacks says how far back each shard is scanned. It is empty unless the plan takes differences of samples.
	lookBacks map[string]*lookBack
	// carryReach is the duration for which a sample can affect later windows.
	carryReach   int64
	stages       *earlierStages // what is known about the pipelines whose results the plan reads
	changedParts []string       // the settings in which the live pipeline differs, sorted
	omitted      omissions
}

// omissions says what a run has to do without.
type omissions struct {
	// incompleteThrough is the end of the last window, in any shard, of which retention or compaction may have removed
	// records. It is None if there is no such window.
	incompleteThrough int64
	// reason says why the first requested windows are left out, as a clause that can follow "because". It may be "".
	reason string
	// skippedThrough is the end of the last window that a dry run leaves out because the live pipeline has skipped it,
	// or None.
	skippedThrough int64
	// dedupIncomplete says that retention may have removed rows which the first records of the windows repeat.
	dedupIncomplete bool
}

// locator makes the layout for one scan.
type locator struct {
	task *task
	plan *planner.Plan
	log  *slog.Logger
	// longerLeadIns has the lead-in of each shard that needs a longer one than usual, as a duration (lookback.go).
	longerLeadIns map[string]int64

	// These are what the cluster says. They are set before the first shard is located.
	live       map[stream.Partition]checkpoint.Checkpoint // the checkpoints of the live pipeline
	bounds     map[stream.Partition]checkpoint.Bounds     // the ends of the source logs
	logs       checkpoint.Log
	topicMarks map[string]checkpoint.TopicMark // of the source topics
	// rules are the plan's rules for finding old records. They hold the first records of the truncated logs, so that
	// these are fetched only once.
	rules         checkpoint.Rules
	firstSamples  map[string]int64 // the result of firstSamplesIn
	deletedBefore map[string]int64 // the result of Rules.DeletedTopics

	left   leftOut
	found  *layout
	toScan cluster.Ranges // the offsets that may hold records of the windows; no range is empty
}

// locate finds the windows of each shard, and the offsets to be scanned. It warns in log of requested windows that are
// left out, and returns a NoWindow error if none can be computed. After an error, only layout.omitted is valid.
func locate(ctx context.Context, t *task, log *slog.Logger, longerLeadIns map[string]int64) (*layout, cluster.Ranges, error) {
	found := &layout{
		partitions:      map[stream.Partition]*scannedPartition{},
		partitionCounts: cluster.PartitionCounts{},
		unscanned:       cluster.Ranges{},
		lookBacks:       map[string]*lookBack{},
		omitted:         omissions{incompleteThrough: stream.None, skippedThrough: stream.None},
	}
	l := &locator{task: t, plan: t.Plan, log: log, longerLeadIns: longerLeadIns, found: found, toScan: cluster.Ranges{}}
	var err error
	if found.windows, err = newCoverage(l.plan, t.request); err != nil {
		return found, nil, err
	}
	if t.traits.skipsUnended {
		if err := found.windows.skipUnended(t.startedAt, log); err != nil {
			return found, nil, err
		}
	}

	// The commits are read before the bounds of the logs. That way the bounds include all records of the windows that the
	// live pipeline has committed, and all results that the commits of an earlier stage speak of.
	isLive, err := l.readLiveCheckpoints(ctx)
	if err != nil {
		return found, nil, err
	}
	if found.stages, err = lookAtFirstStages(ctx, t, log, isLive); err != nil {
		return found, nil, err
	}
	err = l.locateShards(ctx)
	return found, l.toScan, err
}

// locateShards looks at the source logs, and fills in l.toScan and the rest of l.found.
func (l *locator) locateShards(ctx context.Context) error {
	// These logs can also decode records for their event times, with a decoder that leaves no trace.
	logs := l.task.Cluster.Logs(ctx, cluster.NewClock()).Decoding(l.task.Schemas.Trial)
	l.logs = logs
	allPartitions, marks, err := cluster.MarkedPartitions(ctx, l.task.Cluster, l.task.Topics.Names())
	if err != nil {
		return err
	}
	l.topicMarks = marks
	l.found.partitionCounts.Add(allPartitions...)
	if l.bounds, err = logs.Bounds(allPartitions); err != nil {
		return err
	}
	l.task.moment.limitEnds(l.bounds)
	shards := l.partitionsByShard()
	if err := l.readHeads(ctx, slices.Concat(slices.Collect(maps.Values(shards))...)); err != nil {
		return err
	}

	requested := l.found.windows.requested
	l.left = leftOut{requested: requested, completeFrom: stream.None, earliestEnd: requested.endTime}
	for _, ids := range shards {
		if err := l.locateShard(ids); err != nil {
			return err
		}
	}
	if err := l.reportLeftOut(len(shards)); err != nil {
		return err
	}
	young, err := l.findYoung(ctx)
	if err != nil {
		return err
	}
	if err := l.warnOfLostRecords(young); err != nil {
		return err
	}
	return l.limitLateness(logs.Logs)
}

// readHeads sets l.rules, and what follows from them. The head of a truncated log, which is its first records, shows how
// recent the removed records may be. The heads of all partitions are fetched together, since each shard would otherwise
// open a connection for its own.
func (l *locator) readHeads(ctx context.Context, ids []stream.Partition) (err error) {
	headsFromTime := l.found.windows.requested.startTime - minLeadIn(l.plan)
	if l.watchesFirstWindows() { // --overwrite distrusts the first complete window of a truncated log (firstwindow.go).
		headsFromTime = 0 // watchFirstWindows asks about the beginning of every log, however recent the request is.
	}
	if l.rules, err = l.plan.ReadHeads(ids, headsFromTime, l.bounds, l.logs); err != nil {
		return err
	}
	if l.rules.RecreatedEarlier, err = l.findRecreated(ctx); err != nil {
		return err
	}
	l.deletedBefore = l.rules.DeletedTopics(l.live, l.bounds)
	l.found.carryReach = l.rules.Carry.LeadIn.Reach
	return nil
}

// history returns the offsets from which on the partitions of a shard can have records with the event time fromTime or
// a later one, and which windows may have lost records. completeFrom is nil, or the time of --complete-from.
func (l *locator) history(ids []stream.Partition, fromTime int64, completeFrom *int64) (checkpoint.History, error) {
	return l.rules.History(ids, fromTime, completeFrom, l.live, l.bounds, l.logs)
}

// findRecreated returns the source topics that begin at offset 0, but later than the results in the live sinks, each
// with the event time at which it begins. They were probably recreated or mirrored, so their first window is cut.
//
// A backfill with --sink does not read the live sinks. A revision run has other evidence: the checkpoints say which
// windows were written from the present topics.
func (l *locator) findRecreated(ctx context.Context) (map[string]int64, error) {
	if !l.task.traits.followsLive {
		return nil, nil
	}
	sizes := []*planner.Plan{l.plan}
	for _, other := range l.task.Known.Writers { // Writers has a plan for each window size of each loaded pipeline.
		isOfPipeline := other.Spec.Identity() == l.plan.Spec.Identity()
		if isOfPipeline && other.Spec.Window.Length() != l.plan.Spec.Window.Length() {
			sizes = append(sizes, other)
		}
	}
	recreated, err := preflight.FindRecreated(ctx, l.task.Cluster, sizes, l.bounds, l.logs)
	if err != nil {
		return nil, err
	}
	if from := l.task.Known.CompleteFrom; from != nil && *from == stream.None {
		return recreated.BeginTimes, nil // --complete-from earliest overrules whatever an unread sink could show.
	}
	if err := recreated.RequireShorter(l.plan.Spec.Window.Size); err != nil {
		return nil, err
	}
	if doubt, found := recreated.Doubt(); found {
		l.log.Warn(doubt.Message, doubt.With("code", string(doubt.Code)).Attrs...)
	}
	return recreated.BeginTimes, nil
}

// partitionsByShard groups the source partitions by the name of their shard. If the run is limited to one shard,
// the others are left out.
func (l *locator) partitionsByShard() map[string][]stream.Partition {
	shards := map[string][]stream.Partition{}
	for id := range l.bounds {
		shard := l.plan.Shard(id)
		if l.task.onlyShard == "" || shard == l.task.onlyShard {
			shards[shard] = append(shards[shard], id)
		}
	}
	return shards
}

// locateShard finds the windows of the shard whose partitions are ids, and the offsets that may hold their records.
func (l *locator) locateShard(ids []stream.Partition) error {
	neededFromTime := l.left.requested.startTime - minLeadIn(l.plan)
	history, err := l.history(ids, neededFromTime, l.task.Known.CompleteFrom)
	if err != nil {
		return err
	}
	l.found.omitted.incompleteThrough = max(l.found.omitted.incompleteThrough, history.IncompleteThrough)

	// A window also counts as incomplete if records of its lead-in may have been removed.
	incompleteThrough := incompleteWithLeadIn(l.plan, history.IncompleteThrough)
	if incompleteThrough > l.left.requested.writeAfter {
		l.noteCausesOfLoss(ids, neededFromTime, history.IncompleteThrough)
	}
	windows := l.windowsOfShard(ids, incompleteThrough)
	windows.incompleteThrough = history.IncompleteThrough
	if l.plan.TakesDifferences() && !windows.isEmpty() {
		// The lead-in of such a plan may be longer than the least one, so the first offsets are looked up again.
		if history, err = l.beginLookBack(ids, windows); err != nil {
			return err
		}
	}
	windows.firstSampleTime = l.firstSampleTime(l.plan.Shard(ids[0]), windows)
	l.found.windows.noteShard(ids, windows)
	for _, id := range ids {
		l.addPartition(id, windows, history.First[id])
	}

	if l.task.traits.inspects {
		if windows.history, err = l.findHistory(ids); err != nil {
			return err
		}
	}
	if err := l.watchFirstWindows(ids, windows, history.First); err != nil {
		return err
	}
	return l.locateDedup(ids, windows)
}

// windowsOfShard returns the requested windows that the shard whose partitions are ids can compute, with their lead-in.
// Those that end by incompleteThrough may lack records.
func (l *locator) windowsOfShard(ids []stream.Partition, incompleteThrough int64) *windowRange {
	committedThrough := l.liveCommittedThrough(ids)
	computedThrough := committedThrough
	if l.task.traits.includesOpen {
		computedThrough = farthestTime
	}
	windows := l.left.rangeOfShard(l.plan.Windows, incompleteThrough, computedThrough)
	windows.sink = l.plan.Sink(ids[0].Topic)
	l.leaveOutSkipped(ids, windows)
	windows.topicsHash = hashOfTopics(cluster.TopicsOf(ids), l.topicMarks)
	windows.committedThrough = committedThrough
	windows.latestTime = stream.None
	windows.estimatedBefore = stream.None
	windows.sameBasisAfter = farthestTime
	if after, known := l.rules.SameBasisAfter(ids, l.live); known {
		windows.sameBasisAfter = after
	}
	windows.addLeadIn(l.plan, l.leadInOf(ids[0]))
	return windows
}

// addPartition adds a partition to the layout. The log has no record of the windows before firstOffset.
func (l *locator) addPartition(id stream.Partition, windows *windowRange, firstOffset int64) {
	l.found.partitions[id] = &scannedPartition{
		windows: windows,
		offsets: checkpoint.Range{From: firstOffset, To: firstOffset}, // They stay empty until the scan finds a record.

		firstNeededOffset: firstOffset,
		undated:           warned.Undated{Grace: l.task.undatedGrace, Largest: stream.None},
		lastRow:           neighbour{eventTime: stream.None},
	}
	if !l.scansAllTimes(id, firstOffset) {
		windows.skipsEarlyArrivals = true
	}

	// A dry run also looks for rejected records, which may be the reason why no window has closed.
	looksForRejections := l.task.traits.inspects && windows.writeAfter < l.found.windows.requested.endTime
	needsScan := !windows.isEmpty() || looksForRejections
	// A late record can be anywhere, so the scan goes to the last stable offset, before any open transaction.
	endOffset := l.bounds[id].End.Stable
	if needsScan && firstOffset < endOffset {
		l.toScan[id] = checkpoint.Range{From: firstOffset, To: endOffset}
	}
}

// readLiveCheckpoints reads the checkpoints that the live pipeline has committed for the source topics. Commits whose
// metadata is no checkpoint are ignored. It warns if the live pipeline is missing, or runs another version of the spec.
// isLive says that there are any, or that there are commits of topics which are not selected.
func (l *locator) readLiveCheckpoints(ctx context.Context) (isLive bool, err error) {
	commits, err := l.task.moment.liveCommits(ctx)
	if err != nil {
		return false, err
	}

	const firstSize = 0 // The plan of a run has only one window size.
	l.live = map[stream.Partition]checkpoint.Checkpoint{}
	versions := map[checkpoint.Fingerprint]bool{}
	for id, commit := range l.plan.Commits(firstSize, commits) {
		decoded, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err == nil && l.task.Topics.Has(id.Topic) {
			l.live[id] = decoded
			versions[decoded.Fingerprint] = true
		}
	}
	l.firstSamples = firstSamplesIn(l.plan, l.live)

	var changedParts []string // the settings in which the live pipeline differs
	for other := range versions {
		changedParts = append(changedParts, checkpoint.NameChanges(&l.plan.Spec, other, l.plan.Fingerprint.Changed(other))...)
	}
	slices.Sort(changedParts)
	l.found.changedParts = slices.Compact(changedParts)

	isLive = len(l.live) > 0 || l.task.Known.Selects != nil && len(commits) > 0
	switch {
	case !l.task.traits.usesLiveSink:
		// Both warnings are about sharing a sink with the live pipeline, which this run does not do.
	case !isLive:
		l.log.Warn("The consumer group of the live pipeline has no offsets. If the pipeline is running, check that "+
			"--group is the same as for its workers. If you start it later, pass --resume-from-sink so that it does "+
			"not write these windows again.",
			"group", l.task.Known.Group)
	case len(changedParts) > 0:
		l.log.Warn("The live pipeline runs another version of the spec. Deploy this version too, or the sink will have "+
			"results of both.",
			"differs_in", l.found.changedParts)
	}
	return isLive, nil
}

// liveCommittedThrough returns the event time after which the windows of a shard are left to the live pipeline. That
// is the latest committed-through time of the shard's partitions, ids. It is farthestTime if no window has to be left
// to the live pipeline, and -farthestTime if that pipeline has checkpoints, but has committed no window yet.
func (l *locator) liveCommittedThrough(ids []stream.Partition) int64 {
	// The live pipeline does not write to a --sink. It has committed the windows of a revision run, but brokers may not
	// show its last commit yet.
	if !l.task.traits.followsLive {
		return farthestTime
	}

	committedThrough := int64(-farthestTime)
	hasLivePipeline := false
	for _, id := range ids {
		if committed, ok := l.live[id]; ok {
			committedThrough = max(committedThrough, committed.WritesAfter())
			hasLivePipeline = true
		}
	}
	if !hasLivePipeline {
		return farthestTime
	}
	return committedThrough
}

// limitLateness applies Request.Lateness, if that is set. It ends each range of toScan at the first record whose
// timestamp is that long after the end of the last window. The rest of the range goes to unscanned.
func (l *locator) limitLateness(logs cluster.Logs) error {
	if l.task.request.Lateness == 0 {
		return nil
	}
	toScan := l.toScan
	limitTime := l.found.windows.requested.endTime + min(int64(l.task.request.Lateness), farthestTime)
	// AtTime gives the end of the log if no record is that late. A range in toScan must not be empty.
	limits, err := logs.AtTime(slices.Collect(maps.Keys(toScan)), limitTime)
	for id, limit := range limits {
		offsets := toScan[id]
		if limit.Offset >= offsets.To {
			continue
		}
		l.found.unscanned[id] = checkpoint.Range{From: max(offsets.From, limit.Offset), To: offsets.To}
		if limit.Offset <= offsets.From {
			delete(toScan, id)
		} else {
			toScan[id] = checkpoint.Range{From: offsets.From, To: limit.Offset}
		}
	}
	return err
}
