// Package backfill computes old windows again, beside a live pipeline and with the same engine. Records of the source
// topics flow in, and the results that a topic lacks, or has in an outdated version, flow out. The offsets, the state
// and the dead letters of the live pipeline are never written.
//
// The package serves two kinds of run:
//
//   - A backfill is started by the user, with aggrun backfill. It computes a range of windows for all shards, and
//     writes to the sinks, and to the updates topics if the spec has them.
//   - A revision run is started by a live worker after late records, if the spec has updates.revise. It computes some
//     windows of one shard, and writes only to that shard's updates topic.
//
// A shard is the set of partitions that are aggregated together. An updates topic is the companion of a sink: the
// sink gets each result once, and the updates topic gets every version of it.
//
// Both kinds of run take the same three steps:
//
//	scan the source   Request -> windows of each shard -> offsets of their records -> Job
//	read the output   sinks and updates topics -> results that exist already -> Client
//	compute           source -> Client -> engine.Worker -> Client -> results that are needed
//
// # No record is late
//
// A live pipeline has to estimate when a window has all its records. A backfill can know it, because it reads the
// source twice. The first reading, the scan, notes for each offset the earliest event time that is still to come
// (scan.go). In the second reading, the engine takes its watermark from these notes, so windows close as early as
// they can, and never too early.
//
// # The sink is the only state
//
// Before it computes anything, a run reads which results the sinks have (sink.go), and its Client leaves out of each
// commit what is not needed (client.go). Each result that a run writes has a header that says what it was computed
// from (provenance.go). So a run needs no checkpoint, which could be stale after a kill, a change of the spec, or the
// deletion of the sink. An interrupted run is simply started again, and repeating a finished one writes nothing.
//
// # Running a backfill
//
// Package pipeline/kafka drives a backfill like this:
//
//  1. PlanOf derives the plan to run from the live plan. A pipeline with rollups is backfilled one size at a time.
//  2. Scan returns a Job, or a NoWindow error if the request has no window that can be computed.
//  3. The caller joins the consumer group of the pipeline's backfills, which is not the live group. That membership
//     asks the Job where to read (Job.Positions), and which header to give each result (Job.Mark).
//  4. Job.Client reads the sinks, and returns a Client that stands between the membership and an engine.Worker.
//  5. The caller steps the worker until it has finished, and then calls Client.CheckOvertaken,
//     Client.SettleLeftovers and Client.Finish.
//
// All backfills of a pipeline share one transactional id, and a membership takes it over before it reads the sinks.
// So no other backfill can add to what it has found there. If a membership fails, the caller can continue at step 3
// with the same Job. After ErrOvertaken, or if records were removed while they were read, it has to scan again.
//
// The Mode decides which computed results are written:
//
//	mode         missing in the sink  in the sink already   updates topic
//	Elsewhere    written              kept                  not used
//	OnlyMissing  written              kept                  gets the missing results that differ there
//	Overwrite    written              replaced if outdated  gets all results that differ there
//	revising     not written          kept                  gets all results that differ there
//
// # Running a revision
//
// RevisionRun.Run takes all three steps in one call (revise.go). It joins no consumer group: a standaloneClient reads
// the source and writes the results, with a transactional id of the shard (standalone.go). It logs nothing, and returns
// what the worker should report.
//
// Backfills and revision runs have different transactional ids, so they do not exclude each other. A run that has
// written over a newer revision notices that at its end, and has to begin again (updates.go).
//
// # A dry run
//
// The commands audit and explain take the same steps without writing anything. Locate returns a DryRun, which hands the
// results to its caller (dryrun.go), says which windows it covers (drycoverage.go), why a backfill would keep a stored
// result (dryreasons.go), which records it has rejected (dryrejections.go) or distrusts (drysuspects.go), which
// windows have warnings (drywarnings.go), and whether the stored results were computed in the same way (dryhistory.go).
// It compares no values.
//
// # Windows that are not written
//
// A repair must not replace a good result with a worse one. So a run leaves out, and reports:
//
//   - windows that have not ended (windowrange.go), or that the live pipeline has not committed yet (leftout.go);
//   - windows of which retention or compaction may have removed records (leftout.go, sessions.go);
//   - results whose lower count shows that the source has lost records (counts.go), and windows whose total does
//     (totals.go);
//   - results of counters whose earlier samples may be gone, if writing them could do harm (lookback.go);
//   - windows for which an earlier stage has leftover results, whose records would count twice (stageleftovers.go).
//
// # Files
//
//	backfill.go     the request and the report
//	plan.go         the plan that runs in place of the live one
//	job.go          the Job, and the loop of scans that builds it
//	windowrange.go  the windows that a request asks for; timezone.go explains a range that has none
//	locate.go       the windows of each shard, and the offsets to scan; leftout.go shortens them and says why
//	scan.go         the scan
//	sink.go         the results that the sinks have; resultid.go, provenance.go and values.go identify and compare them
//	provenances.go  how millions of them are kept in memory
//	movedkeys.go    the results that one key has in several shards
//	client.go       what goes into the engine, and which results are written; report.go accounts for them
//	leftovers.go    the existing results for which --overwrite has found no records; settle.go decides about them
//	rejected.go     the existing results that stay because records of their windows were rejected
//	withdraw.go     the tombstones of --withdraw
//	handover.go     what the backfills of one command tell those of later stages
//	labels.go       the header that says whether a window had results; periods.go has the sets of times for that
//	updates.go      the versions in the updates topics
//	counts.go       the protection against results with fewer records; totals.go has that for whole windows
//	warnings.go     the warnings that the engine cannot find by itself; young.go finds recreated topics for them
//	stagewarnings.go  the warnings that a second stage gets from its first stage
//	future.go       the warning future-records, which stays unless the scan reaches far enough back
//	revise.go       a revision run; standalone.go is its replacement for a consumer group
//	revisegroups.go the windows in which a revision run no longer finds a group
//
// Some features of a spec need more than the records of the windows: counters and held values (carry.go, lookback.go,
// firstsample.go), session windows (sessions.go), deduplication (unique.go), and sources that are the sinks of another
// pipeline (stages.go), whose id may have changed (renames.go).
package backfill
