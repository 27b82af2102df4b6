// Package monitor keeps the status of the pipelines of a process, for the metrics, the health checks and the page.
//
//	supervisor and member -> Watch (one for each pipeline) -> Monitor.Pipelines -> status.Pipeline -> dashboard
//
// A Watch is told what its pipeline does: its state, its commits, its counts and its errors. It also holds the board with
// the pipeline's problems. It belongs to the pipeline's name and not to a plan, so it outlasts restarts and reloads. Each
// run counts from zero, and the Watch adds what earlier runs have counted, because a counter that falls would look like a
// restart of the process (earlierruns.go).
//
// Any goroutine may read a status while the pipelines write theirs. A status is a shallow copy, so a map or a slice in it
// is replaced and never changed. The fields of Watch say which of them the lock does not cover.
//
// A Monitor has the watches, and updates the problems that no pipeline can report itself: a worker that hangs
// (tick.go), and a reload that was rejected (rejection.go).
package monitor
