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
//	read the output   sinks and updates topics -> results that exist already -> judge
//	compute           source -> feeder -> engine.Worker -> judge -> decisions -> Client -> results that are needed
//
// # One function decides
//
// This package does not decide whether a result is written, kept or withdrawn. It gathers the facts, asks the pure
// function decision.Decide, carries the answer out, and accounts for it by its reason. So the rules of the modes, and
// those that keep a repair from replacing a good result with a worse one, are all in package core/decision.
//
// The Job is the result of the scan, and never changes. Each Client has a judge of its own, which knows what is stored.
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
// Package supervisor drives a backfill like this:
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
// results to its caller (dryrun.go), says which windows it covers (drycoverage.go), why the decision would keep a stored
// result (dryreasons.go), which records it has rejected (dryrejections.go) or distrusts (drysuspects.go), which
// windows have warnings (drywarnings.go), and whether the stored results were computed in the same way (dryhistory.go).
// It can also compute its windows again (dryrepeat.go). It compares no values.
//
// # Windows that are not computed
//
// A run leaves out, and reports, the windows that have not ended (windowrange.go), that the live pipeline has not
// committed yet, or of which retention or compaction may have removed records (leftout.go, sessions.go).
//
// # Files
//
// What was asked for:
//
//	backfill.go     the request and the report
//	task.go         the task, which describes one run; traits.go says how the kinds of run differ
//	plan.go         the plan that runs in place of the live one
//
// The scan, whose result is the Job:
//
//	job.go          the Job, and the loop of scans that builds it
//	windowrange.go  the windows that a request asks for; timezone.go explains a range that has none
//	locate.go       the windows of each shard, and the offsets to scan; leftout.go shortens them and says why
//	coverage.go     the questions about these windows
//	scan.go         the scan
//	firstwindow.go  the first complete window of a truncated log
//	warnings.go     the warnings that the engine cannot find by itself; young.go finds recreated topics for them
//	future.go       the warning future-records, which stays unless the scan reaches far enough back
//
// What is stored:
//
//	outputs.go      what the readings of both kinds of topic share
//	sink.go         the results that the sinks have; provenances.go keeps millions of them in memory
//	updates.go      the versions in the updates topics
//	resultid.go     what makes two records the same result; provenance.go and values.go compare them
//	identical.go    the records that --overwrite would write just as they are
//	movedkeys.go    the results that one key has in several shards
//	totals.go       the total count of each window; revisegroups.go has its number of groups
//	conflicts.go    the results of other groups and window sizes
//	labels.go       the header that says whether a window had results; periods.go has the sets of times for that
//
// The facts for a decision:
//
//	facts.go        those that the scan has found
//	judge.go        those about a computed result
//	absences.go     those about a stored result that was not yielded; outcomes.go remembers what the run has written
//
// Carrying the decisions out:
//
//	client.go       which results go to which topic; feeder.go prepares what goes into the engine
//	settle.go       the stored results that were not yielded; withdraw.go and kept.go make the records for them
//	account.go      what has become of each result; report.go, keptwarnings.go and leftovers.go tell the user
//	handover.go     what the backfills of one command tell those of later stages
//	revise.go       a revision run; standalone.go is its replacement for a consumer group
//
// Some features of a spec need more than the records of the windows: counters and held values (carry.go, lookback.go,
// firstsample.go), session windows (sessions.go), deduplication (unique.go, straycopies.go), and sources that are the sinks of
// another pipeline (stages.go), which may have leftovers (stageleftovers.go), warnings (stagewarnings.go) or a new id (renames.go).
package backfill
