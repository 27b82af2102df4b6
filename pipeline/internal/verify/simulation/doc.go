// Package simulation tests the delivery protocol. It runs the production worker, the
// plan that decides where reading starts, and the balancer. They run against a model of
// the broker, in virtual time, while processes crash and the broker fails.
//
//	seed -> draw -> script{spec, logs, processes, faults} -> Run -> Outcome
//	small -> all choices, one list after the other       -> Tried
//
// A seed decides everything about one schedule. The files:
//
//   - script.go, draw.go, language.go, feed.go and fault.go draw the schedule;
//   - source.go has the logs, group.go and transaction.go the coordinators, and
//     trouble.go a leader with another balancer;
//   - session.go, rebalance.go, poll.go, pause.go, decode.go, commit.go, denied.go and
//     lag.go are the client, and process.go is the process that runs it;
//   - halt.go has the events for which a pipeline has to stop;
//   - judge.go, admit.go, windows.go, letters.go, bounds.go, start.go and arith.go compute
//     from the logs alone what had to become visible. They share no code with what they
//     judge;
//   - complete.go judges which windows are skipped when a log has lost records, and truncate.go removes some;
//   - carry.go does the same for counters, held values and windows without records;
//   - splitcarry.go finds the carry of a shard whose commits are of two specs;
//   - unique.go finds the records that repeat an earlier one;
//   - expressions.go has each expression as text, and beside it the same in Go;
//   - tally.go lists what schedules have to reach.
//
// Package seeds is the harness that plays the seeds of every test here and in the folders below. Its comment
// lists the variables, such as AGGRUN_SEED.
//
// Where it can, the model is harsher than the broker. Events reach the worker between any
// two calls and in the middle of a commit. Batches of a past assignment are delivered.
// Callbacks of loss are swallowed. A leader tears shards.
//
// A script leaves some choices open until it is played. Either dice decide them (dice.go),
// or every choice is tried. To try every choice, small.go has schedules of two processes
// and two partitions of six records, and exhaust.go plays each of their runs once. A run
// is a list of choices (every.go), and runs are explored depth first. A fingerprint covers
// all that decides how a run goes on (fingerprint.go). A run ends when it reaches a state
// whose fingerprint another run had. order.go and luck.go define the choices:
//
//   - which of the two processes and the group goes on. This is chosen at each place where a
//     commit or a poll can notice the others: before the batches are taken, before the
//     assignment is checked again, before TxnOffsetCommit and before EndTxn. Of orders
//     that nobody could tell apart, only one is tried;
//   - where a fault strikes: the crashes at each point of a commit, with EndTxn received or
//     not, the lost answers, End refused, the zombie that comes back or whose name is
//     taken, the slow End, a produce that fails, a coordinator that moves, the crash in a
//     replay, the torn shard, the late join, the fetch and the look-up that fail, and, for
//     three seconds, no registry and no dead letters;
//   - whether a client swallows a callback of loss.
//
// A Bound limits the faults and the switches of a run. A switch is a moment at which one
// goes on although another, who has just done something, could have gone on. With one
// fault, any number of switches is tried. With two faults, it is none, or as many as are
// asked for. In any case, anyone may be first at each second, and when one has to wait,
// anyone may be next.
//
// What is not tried:
//
//   - faults while there is nothing to read;
//   - fine times: what takes time takes a second, a multiple of it, or none, and timeouts
//     are short;
//   - other orders of the group's own work;
//   - other sizes of polls: a poll brings all that is there, or two records;
//   - old metadata, clocks that disagree, and new topics and partitions;
//   - other times for a changed spec, which comes at two fixed times, and for a sink that
//     refuses results, which it does for six seconds.
//
// Only the dice try what stops a pipeline: a truncated source, retention that removes
// records still needed, foreign metadata, and lost group offsets. The same holds for all
// specs but the few of small.go.
package simulation
