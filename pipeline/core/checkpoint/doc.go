// Package checkpoint defines what a commit remembers about a partition, and finds where a worker continues reading:
// after a restart, under a changed spec, or where nothing is committed yet.
//
//	Checkpoint.Encode -> metadata of a committed offset -> DecodeCheckpoint -> Rules.Locate -> Position
//
// The package is pure. It knows a compiled pipeline only by its [Rules], the clock and the flags only by an [Origin],
// and the brokers only through a [Log].
//
// # What a checkpoint is
//
// aggrun has no changelog, because the records of its open windows are still in the source. A worker that takes over
// a partition reads them again, which is called a replay. It has to know where to begin, and which windows must not be
// written a second time. A [Checkpoint] says so. It is stored as the metadata of the committed offset, in the same
// transaction as the results.
//
// Take windows of one minute. A worker has written the windows up to 12:05, and has applied the records before offset
// 940. The first record of the open window from 12:05 to 12:06 is at offset 900. The worker commits offset 940 with
// a checkpoint in which CommittedThrough is 12:05 and Replay is 900:
//
//	                 Replay = 900          committed offset = 940
//	offsets ──────────────┬─────────────────────────┬──────────────────────▶
//	         never needed │ replayed, which only    │ read for the first
//	         again        │ rebuilds open windows   │ time, and counted
//
// A replay has to decide about each record as the first reading did. So the checkpoint also holds whatever else these
// decisions depended on, such as the clock readings for max_future and the schema ids that the registry did not know.
// Its hashes of the spec tell a later worker whether it runs another version of the pipeline.
//
// # Terms
//
//   - A shard is the set of partitions that are aggregated together, and that one worker owns.
//   - The committed-through time of a shard says that all windows which end by then are final: they were written, were
//     empty or were skipped. Later windows are open.
//   - A window is complete if it has all its records. One that may be incomplete is skipped rather than written.
//   - A pane is a stretch of event time that no window boundary divides.
//   - A version is a spec together with the rules of the release that runs it. In a takeover, one version continues
//     from the commits of another.
//   - A snapshot holds the open windows of a partition in the state topic, so that they need no replay.
//   - The series state, or carry, is the last sample of each series, which one window hands to the next.
//
// Times and durations are in nanoseconds, and times count from the Unix epoch. The timestamp of a record is Kafka's.
// Its event time, which decides its windows, is either that timestamp or the value of a field. stream.None stands for
// an absent time or offset. It is the smallest int64, so max ignores it, and every real time is later.
//
// # The steps of Locate
//
// [Sizes.Locate] (rollups.go) is the entry point. A pipeline with rollups has several window sizes, whose checkpoints
// are nested in one commit (nested.go). Each size gets its own commits, which are adjusted if the sources have moved
// within the spec (order.go), or made up if the size is new (added.go). Then [Rules.Locate] (locate.go) does this for
// each size:
//
//  1. It refuses to start if the group has lost its offsets while the state topic still has state (lost.go).
//  2. It finds the committed-through time of each shard, and refuses commits that it cannot continue (resume.go).
//  3. It asks for the bounds of the logs, and lets commits use the margin of compacted ones (compacted.go).
//  4. It loads the snapshots that the commits point to (snapshot.go).
//  5. It makes a position of each commit, and stops if records that open windows need are gone (resume.go).
//  6. It reads the samples of records that the next steps are likely to need, in one go (samples.go).
//  7. It takes over the commits of other versions (takeover.go), which may mean a longer replay (takeoverreplay.go).
//     change.go says what each change of the spec costs.
//  8. Under --accept-offsets, it skips the windows whose records are missing (accept.go) or have lost their schema
//     (unreadable.go).
//  9. It refuses a replay of more than max_replay records (resume.go).
//  10. It places the partitions without a commit (start.go, leadin.go): they join a shard with commits, resume after the last
//     result in the sink (takeover.go), or begin at the spec's start. It stops if a recreated topic would cost a long
//     window (lost.go).
//  11. It adds the ends of the logs to all positions, and the facts that warnings need (locate.go, recreated.go).
//  12. It notes which skipped windows are in the sink (written.go) and which are not (sinkhistory.go), and which windows
//     may be revised (basis.go), and which were written before an edit of a dated table (backdated.go) or before any
//     change (unchanged.go).
//  13. It finds where deduplication has to start reading (unique.go).
//  14. It loads the carry of each shard (carry.go).
//  15. It gives warnings to the windows that all this leaves in doubt (warnings.go, estimated.go, olderrelease.go,
//     rollupwarnings.go).
//
// Steps 7, 8 and 10 all ask the same function which windows may be incomplete (completeness.go), and find offsets by
// time through search.go and leads.go. kind.go has what differs for sessions and spans. For spans, the caller finishes
// with [Rules.LookBack] once it has read them (spans.go).
//
// # Other files
//
// rules.go, origin.go and log.go define what Locate needs to know: the spec, how to start, and the source logs.
// checkpoint.go and position.go define the two main types, and invariants.go checks the relations between their
// fields. encoding.go and sections.go have the stored form, and hashes.go explains the stored hashes of the spec.
// All of these bytes are released, so they must not change. history.go serves backfills, and reached.go tells when a
// run under --until-end is done.
package checkpoint
