package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/spans"
)

// This file has all that a worker needs of the outside world.

// Client is the broker as a worker sees it, and the clock.
type Client interface {
	// Poll waits a moment for records of the resumed partitions. An error ends the membership.
	Poll(Request) (Fetch, error)
	// Commit runs one transaction: results, dead letters and offsets become visible together, or
	// none does. It is refused if the assignment changed after the Fetch of c.Generation. false
	// means that it was aborted, and can be tried again. The error Refused means that it was
	// aborted because sinks refuse results for good, and ErrOffsetsRefused that its offsets may be too many.
	// Any other error means that the outcome is
	// unknown: the membership ends, and the worker's state is dropped. The results are valid until
	// Commit returns: the next commit uses their memory again.
	Commit(c *Commit) (committed bool, err error)
}

// Gradual is a client that sends the first results of a commit before the last ones are computed,
// so that the broker works at the same time as the worker.
type Gradual interface {
	// CommitGradually is called in place of Commit. The results lack Fields and Aggregates
	// until compute gives them to the first n.
	CommitGradually(c *Commit, compute func(n int)) (committed bool, err error)
}

// Paged is a gradual client that also writes the unlisted results of a commit, if TakesPages says so.
// After Commit.NextPage, compute counts in that page.
type Paged interface {
	Gradual
	TakesPages() bool
}

// Request is what a worker asks of the next poll.
type Request struct {
	Resume  []stream.Partition // to be read from now on
	Pause   []stream.Partition // not to be read any more
	Ends    []stream.Partition // whose ends are to be asked for
	Save    []*Upload          // to be written in the background
	Again   []Offset           // to be read from these offsets on, paused or not; what was fetched of them is dropped
	Decided int64              // the least committed-through of the shards, or None: spans that end by then are not needed
}

// Fetch is what a poll brings. Events happened before the poll, and are applied first.
type Fetch struct {
	Now        int64 // ns; never goes back within a membership
	Generation int64 // counts the changes of the assignment up to here
	Busy       bool  // a commit would have to wait until the one before it is complete, for seconds at most
	Most       int   // about how many results a commit may have; 0: as many as the plan says
	Events     []Event
	Ends       map[stream.Partition]stream.End
	Batches    []stream.Batch
	Saves      bool // the client writes snapshots
	Saved      []Saved
	Spans      spans.News   // from the topic that declares windows; a Ledger comes with each Assigned
	State      state.Extent // of the state topic, if the plan depends on it
}
