// Package detect finds the problems of a running pipeline that show only over time, such as a partition that has fallen
// silent or a number of groups that keeps growing.
//
//	what the worker has seen, and the time -> a detector -> findings -> supervisor/reporter.go -> problems.Board
//
// A detector is a small type that remembers what it needs from one call to the next. It is given a status of the worker
// or a few facts, and returns findings. It reads no clock, asks no broker, writes no log and has no lock, so a test can
// play days through it in a loop. No result of a pipeline depends on anything here.
//
// Two detectors fetch a fact themselves. Losses takes the windows of an outage from the worker, which then forgets them
// (Size.TakeGap). Arrivals is fed by supervisor/maxsilence.go, and calls back for the last record of a new topic.
//
//	Detector     It is given                        It finds
//	Arrivals     the end offsets of topics          topics that are silent for longer than max_silence
//	Blocked      the shards that have stopped       sinks that refuse results
//	Duplicates   the counts of deduplication        rows that were too old to be checked
//	Growth       a census of the groups             a number of groups that keeps growing
//	Laggards     a status                           partitions whose old records hold the windows back
//	Losses       one window size of the worker      late, bad and other records that are missing from results
//	Misses       the misses of lookups, a status    results that lack values from a lookup table
//	Rejoins      the errors that end memberships    a worker that keeps failing to stay in its group
//	Silences     a status                           busy partitions that have stopped receiving records
//	Spans        the records of window.from         spans that get no result
//	Symptoms     the engine's checks of series      counters and gauges that the spec does not fit
//	Unmatched    how often tables have matched      lookup tables that match nothing
//
// A finding that needs no memory comes from a plain function, such as FaultyIDs or BrokersDown.
//
// Most detectors last for one run of a pipeline, and Growth for one membership of its consumer group. Arrivals, Silences
// and the Outages behind Losses have to outlast a reload, so the pipeline's monitor.Watch keeps them. A detector without
// a constructor is ready to use as its zero value.
//
// To add a detector, give it a file and a test here, and call it from supervisor/reporter.go, which decides how its
// findings appear on the board and how they clear.
package detect
