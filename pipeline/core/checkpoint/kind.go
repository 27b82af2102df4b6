package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file has what differs between the kinds of windows when positions are located. The clock says where ordinary
// windows lie. Sessions end at pauses between records (sessions.go), and spans are declared by another topic
// (spans.go).
//
// A shard is the set of partitions that are aggregated together. Its committed-through time says that all windows
// which end by then are final, and later windows are open. Times are event times in nanoseconds.

// kind is the behaviour of one kind of window.
type kind interface {
	// limitSetting returns the name of the setting that limits how long a window is open, for messages.
	limitSetting() string
	// followsFromCommittedThrough reports whether the committed-through time alone says where the open windows begin.
	followsFromCommittedThrough() bool
	// continues reports whether another version of the spec can continue open windows without computing them again.
	continues() bool
	// firstNeeded returns the time from which a pipeline has to read records if its start is the time startsAt.
	firstNeeded(startsAt int64) int64
	// start completes the positions of a new shard. startsAt is None unless the start is a time. incompleteThrough is
	// the end of the last window that may lack records which will not be read, or None.
	start(positions []Position, startsAt, incompleteThrough int64)
	// catchUp completes positions without a checkpoint of their own, which begin early enough for all windows that end
	// after committedThrough.
	catchUp(positions []Position, committedThrough int64)
	// lookBack prepares a checkpoint for another version of the spec, which computes the open windows again and may
	// begin its replay earlier. otherTimes says that the records have other event times in that version.
	lookBack(c *Checkpoint, committedThrough, grace int64, otherTimes bool)
	// inherit gives c, the first checkpoint of a recreated topic, what the last one of the old topic knew about the
	// shard.
	inherit(c, old *Checkpoint)
}

func (r Rules) kind() kind {
	clock := clockKind{r.Windows}
	switch r.Kind {
	case spec.KindSessions:
		return sessionKind{clock}
	case spec.KindSpans:
		return spanKind{clock}
	default:
		return clock
	}
}

// clockKind is the kind of windows that lie where stream.Windows says. They need nothing beyond the fields of a
// checkpoint, so several methods are empty. The other kinds embed it, and replace the methods that differ.
type clockKind struct{ stream.Windows }

func (clockKind) limitSetting() string { return "window" }

func (clockKind) followsFromCommittedThrough() bool { return true }

func (clockKind) continues() bool { return true }

func (clockKind) firstNeeded(startsAt int64) int64 { return startsAt }

func (clockKind) start([]Position, int64, int64) {}

func (clockKind) catchUp([]Position, int64) {}

func (clockKind) lookBack(*Checkpoint, int64, int64, bool) {}

func (clockKind) inherit(_, _ *Checkpoint) {}

// Open sessions and spans are computed again after every change of the fingerprint.

func (sessionKind) continues() bool { return false }

func (spanKind) continues() bool { return false }
