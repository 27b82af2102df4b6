package checkpoint

import "github.com/aggrun/aggrun/pipeline/core/stream"

// This file defines the position, which is the result of Locate.
//
// A shard is the set of partitions that are aggregated together. Its committed-through time (Checkpoint.CommittedThrough) says
// that all windows which end by then are final, and later windows are open. A replay reads records again in order to
// rebuild the open windows, unless a snapshot in the state topic holds these windows.

// Position is where a worker continues a partition, for one window size. Its offsets lie in this order:
//
//	First()      Checkpoint.Replay        Offset               End.High
//	───┬─────────────────┬───────────────────┬────────────────────┬──────▶
//	   │ read only for   │ replayed, which   │ read for the first │ had not
//	   │ deduplication   │ rebuilds the open │ time, and counted  │ arrived yet
//	   │ or other sizes  │ windows           │                    │
//
// Times and durations are in nanoseconds, and the end of a window is an event time. None is the smallest int64, so it
// is less than every real time or offset. Some fields use 0 instead of None, and each says which.
type Position struct {
	stream.Partition

	// Where reading begins and ends.

	// Offset is the offset of the first record that is read for the first time. It is the committed offset, or the
	// start of the log if that is later, which only --accept-offsets allows. Without a commit, it is where the
	// partition begins.
	//
	// Invariant: 0 <= Checkpoint.Replay <= Offset <= End.High.
	Offset int64
	// Checkpoint is the checkpoint with which the worker continues: that of the commit as Locate has adjusted it, or a
	// new one. Its Replay is the first offset that the windows read. Unlike in a commit, that is the end of the
	// snapshot if one is used. Its CommittedThrough can be behind that of other partitions of the shard.
	//
	// Invariant: Checkpoint.Replay == Offset unless Committed, because there is nothing to replay.
	Checkpoint Checkpoint
	// End has the end offsets of the log as Locate found them, and the clock time at which it asked for them. Under
	// --until-end, both offsets are Stop and the time is that of the start, because later records are for the next run.
	End stream.End
	// Stop is the offset before which a run under --until-end stops reading. It is the last stable offset that the log
	// had when the run started, or Offset if that is later or if the partition is new. It is None in other runs.
	//
	// Invariant: unless Stop is None, Offset <= Stop and End.Stable == End.High == Stop.
	Stop int64

	// What the group had committed.

	// Committed says that the position continues from a commit of the group, which another program may have made. A
	// commit of an earlier topic with the same name does not count.
	Committed bool
	// Metadata is the metadata of that commit, as far as it concerns this window size. The worker compares it with its
	// own checkpoint to see whether there is something to commit. It is "" unless Committed. For the first size, it is
	// also "" if the commit has other rollups than the pipeline, so that the commit is replaced.
	Metadata string
	// Epoch is the leader epoch that was committed with the offset. It is -1 unless Committed.
	Epoch int32
	// Anew says that the topic was recreated: the group has a commit, but for an earlier topic with this name.
	//
	// Invariant: Anew and Committed are never both set.
	Anew bool
	// Takeover is set if the position continues what another version of the pipeline has committed, or if its shard
	// has no commits and resumes after the last result in its sink. Otherwise it is nil.
	//
	// Invariant: Takeover.Changed is empty exactly if the position is not Committed.
	Takeover *Takeover
	// commit is the commit as it was found, before Locate adjusted the checkpoint. It is nil unless Committed, and
	// also if another program made the commit.
	commit *foundCommit
	// change is how much this version's state differs from that of the version that made the commit. It is SameRows,
	// which means no difference, if there is no commit.
	change Difference
	// EditedTables has the lookups whose rows differ from those that the commit has used (tables.go).
	EditedTables []TableMark
	// BackdatedTables has the dated ones among them whose edit may concern final windows (backdated.go).
	BackdatedTables []TableMark
	// keptStart says that open windows continue although the commit was made with other time zone data. Then
	// Checkpoint.CommittedThrough may have moved forward to where this process has the same boundary, which skips no window.
	keptStart bool

	// Which records are missing, and which windows that affects.

	// missesRecords says that open windows may need records before Checkpoint.Replay, which will not be read: they are
	// gone from the log, or another program made the commit. Only --accept-offsets allows that.
	missesRecords bool
	// Incomplete is the incomplete-through time: the end of the last window that Locate has decided to skip because it
	// may lack records. The causes are retention, compaction, a recreated topic and another program's offset. The user
	// is warned of these windows, so it is None if there are none, or if the spec's start leaves them out anyway.
	// Sessions that may lack records are written all the same, and of spans, those that begin before it are skipped.
	//
	// Invariant: Incomplete <= Checkpoint.Skipped, except for spans, which keep it in their own section.
	Incomplete int64
	// Compacted says why windows are skipped, if the compaction of this log explains it. Otherwise it is nil.
	//
	// Invariant: Compacted is nil if Incomplete is None.
	Compacted *CompactionCut
	// Emptied says that the log has lost all its records, so that their event times can only be guessed. It is not set
	// under --complete-from, which replaces the guess.
	Emptied bool
	// Partial is the end of the last window that may lack removed records of a partition which joins a shard with
	// commits. These windows are written all the same, since they have records of the other partitions. It is 0 if
	// there is no such window.
	//
	// Invariant: unless Partial is 0, it is after Checkpoint.CommittedThrough, and the position is not Committed.
	Partial int64
	// Young is set if the topic may have been recreated, because all its records are later than the first result in
	// its sink (recreated.go). It is the end of the last window that would lack records then. Otherwise it is 0.
	//
	// Invariant: unless Young is 0, Offset is 0 and the position is not Committed.
	Young int64
	// Unread is a number of records: those just before Offset that a joining partition leaves out, because they would
	// all be late, and the joining partitions have more than max_replay of them. It is usually 0.
	//
	// Invariant: 0 <= Unread <= Offset. It is 0 if Committed.
	Unread int64
	// Forgot says that retention has removed rows which deduplication has to remember, so that their duplicates will
	// be counted again. It is set only if Committed.
	Forgot bool
	// passesUnreadable says that the replay passes over records that have counted and have lost their schema.
	passesUnreadable bool

	// What the worker has to know in order to warn of windows. The warnings themselves are in the checkpoint.

	// Reevaluates says that the replay may reject other records than the first reading did, or that the commit does not
	// know which that has rejected.
	Reevaluates bool
	// Retimed says that the records below Offset had other event times when they were first read.
	Retimed bool
	// readsAllAgain says that the replay begins with the first record that the log has of the open windows, according
	// to a search. Otherwise it begins with the first one that has counted.
	readsAllAgain bool

	// What a second stage has to know in order to begin after the first window of its first stage.

	// IsFirstStart says that the shard has windows by the clock, and neither commits nor results.
	IsFirstStart bool
	// CompleteFrom is Origin.CompleteFrom.
	CompleteFrom *int64

	// What is restored from the state topic.

	// Snapshot holds what the records before Checkpoint.Replay have added to the open windows. It is nil if these
	// windows are rebuilt by the replay alone.
	//
	// Invariant: if it is set, replayWithoutSnapshot < Snapshot.Offset == Checkpoint.Replay, and NoSnapshot is "".
	Snapshot *Snapshot
	// NoSnapshot says why the commit's snapshot cannot be used, as the end of a sentence about it, such as "is no
	// longer in the state topic". It is "" if the snapshot can be used, or if there is none.
	NoSnapshot string
	// replayWithoutSnapshot is the Replay that the commit has stored: the first offset that the open windows need if
	// no snapshot is used. It can be before the start of the log. It is 0 unless Committed.
	replayWithoutSnapshot int64
	// Lacks names the results that have no value in the open windows, because the snapshot lacks their accumulators.
	// It is zero without a Snapshot, and if the Log cannot load snapshots.
	Lacks Lacks
	// Retention is a duration: how long the topic keeps its records, if that is too short for a replay of this window
	// size, so that the open windows depend on snapshots. Otherwise it is 0.
	Retention int64
	// WaitsLeast says that the topic's retention is too short for the default values of grace and idle.
	WaitsLeast bool
	// Carry is the series state, or carry: the last sample of each series. The positions of a shard share it. It is
	// nil if the plan has none, or if the Log cannot load state.
	Carry *Carry
	// Fields are the fields of the source, if stored state needs them before a batch of records brings them. Locate
	// leaves them nil, and its caller sets them.
	Fields []stream.Field

	// Further window sizes (rollups.go).

	// Rollups has a position for each further window size, in the order of the rules.
	//
	// Invariant: each has the same Partition, Offset, End, Stop, Unread and Committed, and no Rollups of its own.
	Rollups []Position
	// Added says that this is the position of a rollup which the partition's commit does not have yet. Its commit was
	// made up for it (added.go).
	Added bool
}
