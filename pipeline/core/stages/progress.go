package stages

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has the rule by which busy and idle inputs together give one watermark. It applies both to the shards of a
// first stage and to the partitions of a second.

// Progress says how far the event time of an input has come.
//
// For example, take an input that fell silent at 12:03, when it is now 12:30. It has Reached 12:03. Its next record
// will be a recent one, so it allows busy inputs to move the watermark on, up to a Limit of 12:30. If no input is busy,
// open windows close ByClock, which is at 12:29:50 under an idle of 10 s.
type Progress struct {
	// Reached is the event time before which the input has nothing more to send, or None.
	Reached int64
	// Limit is how far other inputs may move the watermark. It equals Reached unless the input is idle.
	Limit int64
	// ByClock is the watermark by the clock alone. It is None unless the input is idle, and math.MaxInt64 if the input
	// is idle and leaves the decision to the others.
	ByClock int64
}

// Busy returns the progress of an input that has to be waited for.
func Busy(reached int64) Progress {
	return Progress{Reached: reached, Limit: reached, ByClock: stream.None}
}

// Idle reports whether the input has sent all that it has.
func (p Progress) Idle() bool { return p.ByClock != stream.None }

// Combine returns the progress of several inputs together, of which there must be at least one. It has reached as far
// as the slowest busy input, or as the fastest input if all are idle.
//
// That needs no distinction of cases. The Limit of a busy input is its Reached, so the least Limit is at most the time of
// the slowest one. Its ByClock is None, which is the least of all, so the sum is idle only if every input is.
func Combine(inputs []Progress) Progress {
	sum := Progress{Reached: stream.None, Limit: math.MaxInt64, ByClock: math.MaxInt64}
	for _, input := range inputs {
		sum.Reached = max(sum.Reached, input.Reached)
		sum.Limit = min(sum.Limit, input.Limit)
		sum.ByClock = min(sum.ByClock, input.ByClock)
	}
	sum.Reached = min(sum.Reached, sum.Limit)
	return sum
}

// ofResults converts committed-through times of a window size to the event times of its results.
func (p Progress) ofResults(size *planner.Plan) Progress {
	return Progress{
		Reached: nextResultTime(size, p.Reached),
		Limit:   nextResultTime(size, p.Limit),
		ByClock: nextResultTime(size, p.ByClock),
	}
}

// nextResultTime returns the event time of the first result that ends after a committed-through time. With windows of
// an hour that advance by a minute, that is 29 minutes before it.
func nextResultTime(size *planner.Plan, committedThrough int64) int64 {
	if committedThrough == stream.None {
		return stream.None
	}
	start, end := size.WindowAfter(committedThrough)
	milliseconds := stream.Windows{Size: 1e6, Advance: 1e6} // A Kafka timestamp has no smaller unit.
	return milliseconds.Pane(start + (end-start)/2)
}
