// Package windows holds the open windows of a worker. Rows go in, and results come out.
//
// The engine decides which window a row belongs to, and when a window closes. This package does the arithmetic and
// owns the memory. For each batch and for each commit, the engine calls a Store in this order:
//
//	for a batch    Evaluate     computes the derived fields, where and the arguments of aggregates  program.go
//	               Passing      selects the rows that are neither filtered out nor duplicates       selection.go
//	               Accumulate   sorts the rows of one pane by group, and folds them into its state  grouper.go, fold.go
//	for a commit   Emit         lists a result for each closed window and group                     close.go
//	               Compute      merges the states of each result, and reads its values              compute.go, merged.go
//	               Forget       releases the panes, once the commit has succeeded                   close.go
//
// # What is stored
//
// A pane is a stretch of event time that no window boundary divides. A tumbling window is one pane, and a window of 3 s
// that advances by 1 s is three. Each source partition has its own open panes (Panes), and each pane has a group state
// for each group that has records in it.
//
// An input is one column of values that are aggregated. The plan's own inputs come first. They are what the spec itself
// names: the arguments of aggregates, and derived fields. The inputs after them are the fields that have joined at run
// time, when a schema or a record showed them. These differ from source to source.
//
// A group state keeps up to 16 records as they are (few.go). With more, it folds them into accumulators, one for each
// input and kind of statistic. The arrays that a spec selects with [:] or [*] have states of their own beside
// these (arrays.go). Numeric strings are folded like numbers, and count only beside a real number (quoted.go).
// A state has no pointers, and refers to its group and its contents by number (tables.go).
//
// The result of a window and group is computed from its shares: the states of that group in all panes of the window,
// in all partitions of the shard. A shard is the partitions that one worker aggregates together. Each state is fed in
// offset order, and shares are merged in the order of partition and pane. So the bits of a result do not depend on how
// records were cut into batches, and a replay after a restart gives the same ones.
//
// # Other kinds of windows
//
//   - Counters and gauges need the last sample of each series from before the window. That is the series state, or
//     carry (package carry, carried.go, follower.go).
//   - Sessions end where their group pauses, so their group states are in no pane (package sessionwindows, loose.go).
//   - Spans are windows that another topic declares. Each has one pane in each partition (package spans, spans.go).
//
// Times are event times in ns since the epoch, and stream.None stands for a time or an offset that is not known. A
// missing number is NaN. Nothing in this package is safe for concurrent use.
package windows
