// Package engine decides what one member of a pipeline's consumer group does with its records: which windows they go
// into, when these windows close, and what each Kafka transaction contains.
//
// The engine is a state machine that reads no clock and starts no goroutine. It learns everything from Client.Poll.
// Results, dead letters and offsets go out through Client.Commit. Its other effects, such as pausing a partition or
// uploading a snapshot, are in the Request that it passes to Poll. In production the client is Kafka (package
// worker/member). In the simulator it is a model that can crash at any point, and in aggrun test it is a list of
// records. So all three run the same rules.
//
// # Terms
//
// A shard is the set of partitions whose records are aggregated together: all partitions that feed one sink topic, or a
// single one under shard: partition. A row is one object of a record, and most records are one row. A pane is a stretch
// of event time that no window boundary divides, so a tumbling window is one pane and a hopping window is several. A
// checkpoint is the metadata that is committed with the offset of a partition.
//
// Times and durations are int64 nanoseconds. An event time comes from a record, and a clock time from the client.
// stream.None stands for an unknown time or offset, and is less than any other.
//
// # Who owns what
//
//	Worker                 runs the poll loop; each membership of the consumer group has its own
//	  Size                 one window size: that of window, or that of a rollup
//	    shard              closes windows for all its partitions together
//	      kind             says where windows lie: on the clock, in sessions, or in spans that a topic declares
//	      gate             holds records back until their spans are known (only with window.from)
//	      keeper           holds state that no replay can rebuild, such as the last sample of each counter
//	      partition        has the offsets, the event time and the open panes of one partition
//	        deduplicator   remembers rows for source.unique, and is shared by all sizes
//
// All sizes get the same records, and know nothing about each other's windows. So a rollup has the same results as a
// pipeline with only that window, and it can be added or removed without disturbing the other sizes.
//
// # One step
//
// Worker.Step runs the following phases. Each phase runs for all sizes before the next one begins.
//
//  1. Poll, and tell the client which partitions to resume or pause, and which snapshots to write (request.go,
//     align.go).
//  2. Apply the changes of the assignment that the poll has brought (assignment.go).
//  3. Find the duplicates in the batches, once for all sizes (duplicates.go). Then apply the batches: each row goes
//     into a pane, or is filtered, late or refused (apply.go, reject.go, and multirow.go for records with several
//     rows).
//  4. Move the watermark on, and close windows (progress.go, watermark.go), as late as the limits allow
//     (waiting.go).
//  5. Commit, if enough results are waiting or they have waited long enough (cadence.go). With updates, the commit
//     also writes each result to the updates topic, and the partial results of open windows get a commit of their own
//     (partial.go).
//  6. Check the limits on memory (samples.go, keeper.go).
//
// A shard that cannot go on is paused, while the others continue (paused.go).
//
// # From closed to committed
//
// A shard's windows become final in three stages, each with an event time. The shard itself keeps closed-through and
// committed-through, while committing-through belongs to the commit under way (commitPart in builder.go). Each time
// says how far the windows that end at or before it have come:
//
//	closed-through       The watermark minus grace has passed them, so their results wait for a commit.
//	committing-through   Their results are in the transaction that is under way.
//	committed-through    They are final: each has been written to the sink, was empty, or was skipped.
//
// For example, take windows of 10 s with a grace of 5 s, in which the windows up to 20 s are committed:
//
//	what happens                            watermark   closed-   committing-   committed-
//	                                                    through   through       through
//	the slowest partition reaches 47 s      47          42        -             20
//	a record of 24 s comes, and counts      47          42        -             20
//	a commit has room for only one window   47          42        30            20
//	that commit succeeds                    47          42        -             30
//	a record of 24 s comes, and is late     47          42        -             30
//	a new partition joins the shard         unknown     30        -             30
//
// The first record of 24 s counts although its window is closed, because only committed-through makes a record late.
// It is the only one of the three times that survives a crash. If closed-through made records late, a worker that
// crashed before its commit would have called a record late which its successor counts. For the same reason it is safe
// to set closed-through back, which happens whenever it may have been computed without one of the partitions. In the
// last line, the window from 30 s to 40 s opens again, so that it can take the records of the new partition.
//
// # How a commit is built
//
// Results, dead letters and offsets go into one transaction, which is why each window is written exactly once.
//
//  1. Size.build goes through the shards that are ready. For each of them, shard.fitOffsets chooses the partitions
//     whose offsets fit into the transaction (fit.go).
//  2. Size.build lists the results of the shard's closed windows, which sets committing-through. The size's
//     commitBuilder then encodes a checkpoint for each chosen partition (builder.go).
//  3. With rollups, the builders of the other sizes add their checkpoints for the same partitions, but no results. A
//     partition has only one committed offset, so its metadata has to hold the checkpoints of all sizes (rollups.go).
//  4. Worker.send has the client run the transaction (commit.go). No window is dropped and no count is reported until
//     it has succeeded, so after an abort the same results are simply listed again. If a sink refuses results, its
//     shards are blocked while the others go on (blocked.go).
//  5. Size.applyCommitted raises committed-through, and drops the panes of the windows that are now final.
//
// # How open windows survive a crash
//
// Open windows are not part of a commit. Their records are still in the source topic, so the checkpoint only says from
// which offset they have to be read again. This is the replay: records below the committed offset rebuild the open
// windows, but are not counted or sent to the dead-letter topic a second time. Many functions here have a parameter
// firstReading, which is false for these records.
//
// A replay has to treat each record as the first reading did. So anything else that a decision depends on, such as the
// clock for max_future (tick.go), is stored in the checkpoint. If a replay would take long, or retention may delete its
// records, the open panes are saved in a snapshot, and only the later records are read again (snapshot.go).
//
// A window that lacks a rejected record, or that a start has left in doubt, gives its results a warning (warnings.go).
//
// With updates.revise, the checkpoint also says which windows lack late records, and these windows are computed again
// outside the engine (revise.go).
//
// A run under --until-end follows the same rules, with the exceptions that bounded.go lists.
//
// # Invariants
//
// The comments on the fields of shard and partition say how their offsets and times relate to each other.
// CheckInvariants checks these relations, and the simulators call it after each step (invariants.go).
package engine
