// Package supervisor keeps the pipelines of a process running. It prepares each one, runs its memberships of the
// consumer group, starts it again after errors, and replaces it at a reload. Begin with Run and its Config.
//
// # The life of a pipeline
//
// Each level runs the next one again and again, for as long as that can help:
//
//	Run          waits for the brokers, and starts the fleet                        process.go
//	fleet        has a goroutine for each plan, and applies reloads                 fleet.go, reload.go
//	run          is one version of a pipeline, and makes one attempt after another  run.go, restart.go
//	attempt      prepares the pipeline as a new process would                       prepare.go, apply.go
//	membership   joins the group, and calls engine.Worker.Step in a loop            membership.go
//
// A new membership starts from what the brokers have committed, and so do a new attempt and a new run. Restarts and
// reloads therefore need no delivery guarantees of their own. The table in internal/retry says how far up an error goes.
// If it stops a pipeline, stopped.go decides what that means for the others.
//
// # Who does what
//
// A run only decides what comes next. Its other jobs belong to types that have their own state, and do not know the run:
//
//   - A preparer calls preflight.Check and applies the report, at a start and whenever a membership looks for new topics.
//   - A creator creates sinks, the dead-letter topic and the state topic.
//   - deletions follows source topics that are deleted or recreated.
//   - A reporter feeds the detectors of package detect, and puts their findings on the pipeline's board.
//   - A reviser starts the revision runs of package backfill, which recompute windows after late records.
//   - A memoryMeter tells the memory watchdog how large the pipeline is.
//   - A silenceWatcher and a sinkChecker ask the brokers and the sink's registry about what no membership would notice.
//     A brokerWatcher does the same for the whole process.
//
// They share a member.Pipeline, whose fields say which goroutine may use them, and tell a monitor.Watch what happens.
// The preparer, the creator and deletions are also called from the goroutines of a membership (owner.go), and so is
// run.added. The watchers, the sinkChecker, the export and each revision run have a goroutine of their own. Revision runs
// and the watchdog share the memoryMeter with the pipeline's goroutine, which other packages call the worker's. Everything
// else happens in that goroutine.
//
// # Other entry points
//
// Backfill uses a run too, with a consumer group of its own and with a backfiller in place of the live membership. An
// Inspector runs the checks of a start and writes nothing. It serves reloads, and the commands that only read.
package supervisor
