package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// kind is what differs between kinds of windows when positions are located.
type kind interface {
	// bound is the setting that limits how long a window is open.
	bound() string
	// followsFromCommittedThrough reports whether committed-through alone says where the open windows begin.
	followsFromCommittedThrough() bool
	// continues reports whether another version of the spec can continue open windows without computing them again.
	continues() bool
	// firstNeeded is the time from which on a start at t reads.
	firstNeeded(t int64) int64
	// start completes the positions of a new shard, which starts at t, or elsewhere if that is None.
	// trimmed is the end of the last window that may lack records which retention has removed.
	start(positions []Position, t, trimmed int64)
	// catchUp completes positions without a commit that begin early enough for all windows after a committed-through time.
	catchUp(positions []Position, closed int64)
	// lookBack prepares a checkpoint for a replay that another version of the spec begins earlier.
	lookBack(c *Checkpoint, closed int64, otherTimes bool)
	// inherit gives the first checkpoint of a recreated topic what the last one of the old topic knew about the shard.
	inherit(c, old *Checkpoint)
}

func (p Rules) kind() kind {
	clock := clockKind{p.Windows}
	switch p.Kind {
	case spec.KindSessions:
		return sessionKind{clock}
	case spec.KindSpans:
		return spanKind{clock}
	default:
		return clock
	}
}

// clockKind is the kind of windows that lie where stream.Windows says. Other kinds embed it, and replace
// what differs.
type clockKind struct{ stream.Windows }

func (clockKind) bound() string { return "window" }

func (clockKind) followsFromCommittedThrough() bool { return true }

func (clockKind) continues() bool { return true }

func (sessionKind) continues() bool { return false }

func (spanKind) continues() bool { return false }

func (clockKind) firstNeeded(t int64) int64 { return t }

func (clockKind) start([]Position, int64, int64) {}

func (clockKind) catchUp([]Position, int64) {}

func (clockKind) lookBack(*Checkpoint, int64, bool) {}

func (clockKind) inherit(_, _ *Checkpoint) {}
