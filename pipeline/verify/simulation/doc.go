// Package simulation tests the delivery protocol by deterministic simulation. It runs the production code of the
// worker, of the balancer, and of the plan that decides where reading starts. That code runs in virtual time against a
// model of the broker, while processes crash and the broker fails. A judge computes from the logs alone what should
// have become visible, and compares that with what was committed.
//
// There are two modes. The random mode draws a schedule from a seed, and the exhaustive mode tries every way in which a
// small schedule can go:
//
//	seed -> draw -> script (spec, logs, processes, faults) -> Run -> Outcome
//	small schedule -> every list of choices in turn -> Tried
//
// Begin with Run in world.go. The seed determines everything about a schedule, so a failure can always be reproduced.
// Package seeds runs the seeds of the tests here and in the folders below, and its comment lists the environment
// variables that select them, such as AGGRUN_SEED.
//
// A schedule that has found a fault is kept as a file in testdata/schedules, so the draws are free to change. To keep a
// new one, add -store to the command that repeats the failure, and add its seed to the test's Stored list with a comment
// on the fault. A file holds the script, but the short delays of the model are drawn while it is played. If the model
// gains such a draw, give it dice of its own in the script, or it will shift the timing of every stored schedule.
//
// Of each result, the judge asks two things. It must have the values of the records that have counted in its window. And
// it must carry a warning unless these are all the records that belong there, including those that were deleted,
// rejected or looked up in vain. The few exceptions are the rows of package allowance. Each warning needs a cause, so
// warnings are no way out. Each test prints how often it needed an allowance, and how many exact results had a warning.
//
// The judge computes the results from the logs. Where the engine has a choice, such as the offset at which a replay
// begins, the judge reads it from the position or the checkpoint. In addition, package invariants checks the state of a
// worker after each step, and each position and checkpoint.
//
// Where it can, the model is harsher than a real broker. Rebalance events reach the worker between any two calls, and
// in the middle of a commit. Batches from an earlier assignment are still delivered. Callbacks for lost partitions are
// dropped. A group leader may split a shard between members.
//
// The model has no months, spans or second stages, which the folders months, declared and chain simulate. It also
// lacks without, baseline, records with several rows, derived fields in series, and ungrouped derived fields in a
// second source. No rollout changes idle or the kind of window, and TestMixes never loses a carry from the state topic.
// No process has --accept-offsets, --complete-from or --keep-open-windows, so no result carries windows-mixed.
//
// # Files
//
//   - script.go, draw.go, language.go and feed.go draw the schedule, and fault.go has the table of all faults.
//     expressions.go and measures.go have each expression that schedules use, both as text and in Go.
//   - Each kind of schedules has a test that adds its feature to a script and chooses the judge. TestMixes combines
//     these features, and adds those in mixtable_test.go. schedule_test.go reads and writes the stored schedules.
//   - source.go models the logs, group.go and transaction.go the coordinators, and trouble.go a leader with a different
//     balancer.
//   - session.go, rebalance.go, poll.go, pause.go, decode.go, commit.go, denied.go and lag.go model the Kafka client,
//     and process.go the process that runs it.
//   - halt.go has the events that must stop a pipeline, and truncate.go deletes records as retention would.
//     upgrade.go lets some processes run a release that has no warnings.
//   - judge.go, admit.go, windows.go, letters.go, bounds.go, start.go and arith.go are the judge. They share no code
//     with what they judge, so that a bug cannot cancel itself out.
//   - warnings.go checks that each result is exact or carries a warning. truth.go says what is exact, and excuses.go
//     when an allowance applies. causes.go and recordcauses.go look for the cause of each warning, starts.go notes the
//     circumstances of each start for them, and figures.go counts the results.
//   - complete.go checks that no window is skipped without a reason, and unique.go judges deduplication.
//   - carry.go judges counters, held values and windows without records. splitcarry.go finds the series state, or
//     carry, of a shard whose commits come from two versions of a spec, and lapsed.go follows a change of max_gap.
//   - readings.go notes when a worker got each record, and schemas.go judges by that the schemas that the registry
//     learns later. future.go does the same for the records that are close to the limit of max_future.
//   - failing.go plays and judges on_error: fail, and expiredchange.go a rollout that needs expired records.
//   - tables.go judges lookups, moving.go the series that they move between groups, and having.go judges having and top.
//     ranking.go judges the positions that top gives to results.
//     Backfills need a broker, so TestRandomQueries in worker/backfill draws them with these features.
//   - expect.go judges the warning unexpected-values, with its events in expectnotes.go, and dismiss.go the dismissed
//     records. checks_test.go draws both.
//   - arrays.go judges the arrays that a spec selects with [:] and [*], and arraycolumns.go has the client's part in them.
//     arrays_test.go adds them to schedules of the other kinds, in a test of its own, so that those keep their traces.
//   - waiting.go plays the scan and the shortages of memory for specs without grace and idle. waiting_test.go draws their
//     schedules, in which no record may be late unless a limit has shortened the wait.
//   - tally.go lists the situations that the schedules have to reach.
//
// # The exhaustive mode
//
// A script leaves some choices open until it is run. The random mode decides them by chance (dice.go), and the
// exhaustive mode tries all of them. For that, small.go defines schedules with two processes and two partitions of six
// records, and exhaust.go explores their runs depth first. A run is a list of choices (every.go). It ends early when it
// reaches a state that has already been explored, which is recognized by a fingerprint of everything that can affect
// the rest of the run (fingerprint.go).
//
// The files order.go and luck.go define the choices:
//
//   - Who acts next: one of the two processes, or the group coordinator. This is chosen at each point where a commit or
//     a poll can notice the others: before batches are taken, before the assignment is checked again, before
//     TxnOffsetCommit and before EndTxn. If several orders are indistinguishable, only one is tried.
//   - Where a fault strikes. A process can crash during a replay or at each point of a commit, with or without EndTxn
//     having arrived. A response can be lost, EndTxn can be refused or slow, and a produce, a fetch or a lookup can
//     fail. A zombie can come back, or have its transactional id taken over. The coordinator can move, a shard can be
//     split, and a member can join late. The registry or the dead-letter topic can be unavailable for three seconds.
//   - Whether the client drops a callback for lost partitions.
//
// A Bound limits the number of faults and switches in a run. A switch is a moment at which the actor that has just
// acted could continue, but another one acts instead. A full run, the check exhaustive, tries one fault with any number of
// switches, and two faults with no switch, or with as many as AGGRUN_SWITCHES says. Whatever the bound, any actor may
// go first in each second, and any may go next when the current one has to wait.
//
// The exhaustive mode does not try:
//
//   - faults while there is nothing to read;
//   - fine-grained timing: everything takes either no time or a multiple of a second, and timeouts are short;
//   - other orders of the group coordinator's own work;
//   - other poll sizes: a poll returns either everything that is available, or two records;
//   - stale metadata, clocks that disagree, and new topics and partitions;
//   - other timings for a change of the spec, which comes at two fixed times, or for a sink that refuses results, which
//     lasts six seconds.
//
// Only the random mode covers specs other than the few in small.go, and the events that stop a pipeline: a truncated
// source, retention that removes records that are still needed, offset metadata that aggrun did not write, lost group
// offsets, and a schema that the registry no longer knows.
package simulation
