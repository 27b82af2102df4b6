package decision

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file has the facts from which Decide works. The zero value of each fact is the ordinary case, and all counts are
// numbers of source records. A shard is the set of partitions that are aggregated together. An earlier stage is a
// pipeline whose sink this one reads, and its results are the inputs.

// Mode says what a run is for.
type Mode uint8

// The modes.
const (
	Elsewhere   Mode = iota // a backfill with --sink
	OnlyMissing             // a backfill with --only-missing
	Overwrite               // a backfill with --overwrite, or a dry run
	Revising                // a live worker's own run after late records
)

// Run has the facts that hold for all results of a run.
type Run struct {
	Mode Mode
	// SpecVersion is a hash of everything in the spec that changes a result. It is never 0.
	SpecVersion uint32
	Withdraws   bool // --withdraw was given, which needs the mode Overwrite
	HasUpdates  bool // the run has updates topics, which it cannot have with top

	Filters            bool // the spec has having or top
	WritesRanks        bool // the spec has top.rank
	CountsFromZero     bool // the spec has baseline: zero
	ByPartition        bool // each source partition is a shard
	ShardsByKey        bool // the same, and a group moves to another shard if the source gains partitions
	GroupsByTable      bool // some group comes from a lookup table
	TablesPlaceRecords bool // a lookup table with a since column is used in where or in the groups
}

// WithdrawsUpdates reports whether any decision of the run can withdraw a result from an updates topic.
func (run *Run) WithdrawsUpdates() bool { return run.Withdraws && run.HasUpdates }

// Window has the facts about one window of one shard.
type Window struct {
	HasLeftoverInputs bool // an earlier stage has a result in the window that its spec no longer yields
	HasReplacedInputs bool // an earlier stage has replaced or withdrawn a result in the window
	IsVouchedFor      bool // --complete-from says that the source has all records of the window
	// MayHaveShrunk says that the logs have lost records or were not read to their ends, and also that the window is at
	// their uncertain beginning, or that the live pipeline has written it with the present rows, groups and size.
	MayHaveShrunk bool

	// The remaining facts are needed only for computed results.

	// IsFirst says that this is the first complete window of a truncated log, which only an estimate says is complete.
	IsFirst bool
	// StoredTotal is the sum of the counts that the window has had in the sink or in the updates topic. It is
	// needed only if the window GuardsTotal.
	StoredTotal int64
	// Ranked is the number of results that the sink has in the window. It is 0 unless the spec has top.
	Ranked int
	// StoredResults is the number of results that the sink has in the window and the shard. It is 0 unless the run writes
	// to the sink in the mode Overwrite.
	StoredResults int
	// MayOverlapOthers says that the window is a session or a span, or shares time with results of another window size.
	// It is needed only if the window has StoredResults.
	MayOverlapOthers bool

	Overlap  Overlap  // only for the mode OnlyMissing
	Revision Revision // only for the mode Revising

	computed sums
}

// Overlap says which of the pipeline's own results with records the sink has for the time of a window.
type Overlap struct {
	HasOtherSize      bool // one is of a window with another size
	HasResults        bool // one is of this very window
	HasUnyieldedGroup bool // one is of this window, and of a group that the run does not yield
}

// Revision has the facts about a window that only a revision run needs.
type Revision struct {
	// GroupsInSink and GroupsInUpdates are the numbers of complete results that the shard has in these topics.
	GroupsInSink, GroupsInUpdates int
	// PrecedesEdit says that the window may have been written with other rows of a lookup table.
	PrecedesEdit bool
	// LosesLookups says that the computed results have lookup-misses although no stored one has, or that a table now
	// begins after the start of the window.
	LosesLookups bool
}

// Result has the facts about one group in one window.
type Result struct {
	Computed          Computed
	InSink, InUpdates Stored
	// IsDoubtful says that retention may have removed earlier samples of a counter on which the result depends.
	IsDoubtful bool
	Former     Former
	Absence    Absence // only for a result that was not computed
}

// Computed is the version of a result that the run has yielded.
type Computed struct {
	Exists           bool
	IsLeadIn         bool // it is from before the range, and only provides the earlier samples of counters
	IsOutsideRequest bool // it is a session that begins after the request, or may lack its first records

	Count int64
	// Changes stands for whatever can change a result and leave its count the same, such as its rank. It is compared
	// only with a stored version that has the SpecVersion of the run.
	Changes  uint32
	Warnings stream.Warnings // those that its record would show
}

// Stored is the last version of a result in one topic. It is zero if there is none, or if it was withdrawn.
type Stored struct {
	Exists    bool
	IsPartial bool // it was written to the updates topic while its window was open

	// SpecVersion is 0 if a live worker has written the version. Count, Changes and Warnings are as in Computed.
	SpecVersion uint32
	Count       int64
	Changes     uint32
	Warnings    stream.Warnings

	HasSameDigest  bool // in the updates topic, its header says that it has the values of the computed version
	HasOtherValues bool // its decoded values were compared with those of the computed version, and differ
	IsIdentical    bool // in the sink, its record was compared with that of the computed version, and is the same

	RewroteWindow   bool // in the sink, its label says that all results of its window were written again
	IsOfFormerID    bool // the pipeline has written it under another id; only for a result that was not computed
	IsOfFormerShard bool // it names no present shard, so it may cover other records than the computed version
	IsOfOtherShard  bool // it names a shard that the revision run does not compute
}

// Former describes the result that the sink has of the same key and window from before the present shards. It is zero
// unless the run has ShardsByKey, and also if a present shard has a later version.
type Former struct {
	Stands   bool
	Count    int64
	HasMoved bool // it has versions in several former shards, so Count may be that of only a part of the records
	// MayLackShard says that some present shard may be unable to supply its part of the window. Unlike the other
	// facts, it is itself an answer of Decide: it is true if a stored result of this key and window that names no shard
	// would have an Excuse for not being yielded. That question is asked with a zero Former, without HasLeftoverInputs,
	// and with only the part of Absence that is known after the scan.
	MayLackShard bool
}

// Absence has the facts that may explain why the run has not yielded a stored result.
type Absence struct {
	// These are known after the scan of the source.

	IsOutsideRange bool // some shard that may have written the result does not compute its window, or would not write it
	IsAtStartOfLog bool // only an estimate says that a truncated log still has all records of its window

	// These are known when all windows have been computed.

	IsInKeptWindow      bool // the run has protected a result whose window overlaps this one
	IsInEstimatedWindow bool // a new result whose window overlaps this one carries start-estimated
	IsAtEdgeOfRange     bool // it is a session whose records may be in one that the run does not write
	MayBeOfLostSpan     bool // the topic of window.from has lost records, and no computed span overlaps this one

	// Rejections has the warnings for the records that the run has rejected in its window, and Carried has the warnings
	// with which the stored result was computed.
	Rejections, Carried stream.Warnings
	KeepsTotal          bool // the new results of its window have at least as many records as the earlier ones
}

// sums adds up the computed results of a window. It stays zero unless the window NeedsAllResults.
type sums struct {
	results     int
	total       int64 // their counts
	totalBefore int64 // the counts of their last complete versions
	// foundInSink and foundInUpdates say how many of them have a complete version of their own shard in these topics.
	foundInSink, foundInUpdates int

	hasFewer     bool // one has fewer records than its last complete version
	hasUnchanged bool // one has records, and as many as its version in the sink
	hasHarmful   bool // one would replace a better version under the mode Overwrite
	needsWhole   bool // one of them needsWholeWindow
}

// NeedsAllResults reports whether some rule may keep or write the window as a whole, and so has to see all its computed
// results first. With --overwrite, that is so for every window that has results. The exported fields of w must have been set.
func (w *Window) NeedsAllResults(run *Run) bool {
	return run.Mode == Revising || run.WritesRanks || w.GuardsTotal(run) || w.Overlap.HasUnyieldedGroup || w.StoredResults > 0
}

// GuardsTotal reports whether the window is kept if its total count would fall. It does not depend on StoredTotal.
func (w *Window) GuardsTotal(run *Run) bool {
	return run.Mode == Overwrite && distrustsLowerTotal(run, w)
}

// Add takes note of a computed result of a window that NeedsAllResults.
func (w *Window) Add(run *Run, r *Result) {
	s := &w.computed
	s.results++
	s.total += r.Computed.Count
	s.totalBefore += r.lastCount()
	if r.InSink.Exists && !r.InSink.IsOfOtherShard {
		s.foundInSink++
	}
	if r.InUpdates.isComplete() && !r.InUpdates.IsOfOtherShard {
		s.foundInUpdates++
	}
	if r.hasFewerRecords() {
		s.hasFewer = true
	}
	if r.Computed.Count > 0 && r.Computed.Count == r.InSink.Count {
		s.hasUnchanged = true
	}
	if run.Mode == Overwrite && isHarmful(run, w, r) {
		s.hasHarmful = true
	}
	if needsWholeWindow(run, w, r) {
		s.needsWhole = true
	}
}

// missesGroups reports whether the window has a stored group that is not among its computed results.
func (w *Window) missesGroups() bool {
	return w.computed.foundInUpdates < w.Revision.GroupsInUpdates || w.computed.foundInSink < w.Revision.GroupsInSink
}

func (s *Stored) isComplete() bool { return s.Exists && !s.IsPartial }

// lastCount returns the count of the last complete version of a result, or 0 if there is none. The updates topic comes
// first, since it has the revisions. The sink has the windows that were written before updates were turned on.
func (r *Result) lastCount() int64 {
	if r.InUpdates.isComplete() {
		return r.InUpdates.Count
	}
	return r.InSink.Count
}

// hasFewerRecords reports whether the computed version has fewer records than the last complete one.
func (r *Result) hasFewerRecords() bool { return r.Computed.Count < r.lastCount() }
