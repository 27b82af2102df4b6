package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

// This file defines everything that a worker needs from the outside world: a client that polls and commits, and the
// data that goes back and forth.
//
// A membership is one stay of the worker in the consumer group, and the worker's state lasts only as long as that. A
// shard is the set of partitions whose records are aggregated together, and its windows are final up to the event time
// committed-through. A snapshot is a saved copy of a partition's open windows. A span is a window that a record of
// another topic declares.

// Client is the broker and the clock, as a worker sees them.
type Client interface {
	// Poll waits a moment for records of the resumed partitions. An error ends the membership.
	Poll(Request) (Fetch, error)

	// Commit runs one transaction, in which results, dead letters and offsets become visible together or not at all.
	// The client must refuse it if the assignment has changed since the Fetch that had c.Generation.
	//
	// If committed is false and there is no error, the transaction was aborted and can be tried again. The error
	// *Refused means that it was aborted because some sinks refuse results for good. ErrOffsetsRefused means that it
	// was aborted and may have had too many offsets. Any other error means that nobody knows whether it was
	// committed, so the membership ends and the worker's state is dropped.
	//
	// The results are valid only until Commit returns, because the next commit reuses their memory.
	Commit(c *Commit) (committed bool, err error)
}

// Gradual is a client that sends the first results of a commit before the last ones are computed, so that the broker
// and the worker are busy at the same time.
type Gradual interface {
	// CommitGradually is called in place of Commit. The results have no Fields and Aggregates yet. The client calls
	// compute(n) to fill them in for the first n results.
	CommitGradually(c *Commit, compute func(n int)) (committed bool, err error)
}

// Paged is a gradual client that can take the results of a very large window in pages (see Commit.Unlisted). After a
// call of Commit.NextPage, the argument of compute counts from the start of the new page.
type Paged interface {
	Gradual
	// TakesPages reports whether the worker may leave results unlisted.
	TakesPages() bool
}

// Request is what a worker asks the client to do in the next poll.
type Request struct {
	// Resume lists the partitions to read from now on.
	Resume []stream.Partition
	// Pause lists the partitions to stop reading.
	Pause []stream.Partition
	// Ends lists the partitions whose end offsets the client should ask the broker for.
	Ends []stream.Partition
	// Save lists the snapshots to write in the background.
	Save []*Upload
	// Again lists partitions to read again from an offset on, even if they are paused. The client drops what it has
	// already fetched of them.
	Again []Offset
	// CommittedThrough is the least committed-through time of the worker's shards, or None. The spans that end by then are no
	// longer needed.
	CommittedThrough int64
	// SmallFetches says that the open windows hold so many groups that the client should keep few records in memory.
	SmallFetches bool
	// ResultsWait says that windows have closed, and are about to be committed. The client should not hold back any
	// records now, because one of an idle partition may still belong to these windows.
	ResultsWait bool
}

// Fetch is what a poll brings.
type Fetch struct {
	// Now is the clock time, in ns since the epoch. It never goes back within a membership.
	Now int64
	// Generation counts the changes of the assignment so far, including those in Events.
	Generation int64
	// Busy is set if a commit would have to wait until the broker has completed the previous one, which takes a few
	// seconds at most.
	Busy bool
	// Relaxed is set if nobody waits for offsets, so that a commit without results or dead letters can be rare.
	Relaxed bool
	// Most is roughly how many results a commit may have. The client sets it under a broker quota. If it is 0, only the
	// plan's limit applies.
	Most int
	// Letters limits the memory of the dead letters that wait for a commit.
	Letters stream.LetterLimit
	// Events are the changes of the assignment. They happened before the poll, so they are applied first.
	Events []Event
	// Ends has the answers to Request.Ends.
	Ends map[stream.Partition]stream.End
	// Batches has the decoded records.
	Batches []stream.Batch
	// Withheld names records that the client has fetched, but cannot decode yet. Only Partition and At are set. The
	// partition is not idle until a batch has brought the record at that offset.
	Withheld []Offset
	// Saves is set if the client is able to write snapshots.
	Saves bool
	// Saved reports on the uploads of Request.Save that have ended.
	Saved []Saved
	// Spans is what has come from the topic that declares windows. It has a Ledger whenever Events has an Assigned.
	Spans spans.News
	// Marks says how far the earlier stages have come whose results the plan reads.
	Marks []stages.Mark
	// Unused has the topics that match the sources, but that the pipeline leaves out because it cannot use them. Untiled is
	// the result of stages.Untiled. Both hold until the next poll, and the worker may keep them.
	Unused, Untiled []string
	// State is the range of offsets that the state topic has. It is set only if the plan depends on that topic.
	State state.Extent
}
