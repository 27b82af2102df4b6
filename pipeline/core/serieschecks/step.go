package serieschecks

import (
	"fmt"
	"math"

	"github.com/aggrun/aggrun/functions"
)

// step leads from one sample to the next.
type step struct {
	from, to  functions.Point
	number    int                // within its track, from 1
	counted   float64            // by increase
	kind      functions.StepKind // how it was counted
	lap       float64            // the modulus if the step wraps forwards, minus that if it dips back across the wrap, or 0
	hasStart  bool               // the later sample is a delta point with a start time
	opens     bool               // it is the first that ends in its window
	newStart  bool               // the later sample has a start time that is not before the earlier sample
	overtaken bool               // one of its samples has arrived far out of order
	nullSince int64              // the time of the first row without a value between the samples, or None
}

func (s step) length() int64   { return s.to.Time - s.from.Time }
func (s step) change() float64 { return s.to.Value - s.from.Value + s.lap }
func (s step) drops() bool     { return s.change() < 0 }

// rises reports whether the step is plain growth.
func (s step) rises() bool { return s.kind == functions.StepPlain && s.counted > 0 }

// seconds is the length, but at least 1, because times are often rounded to seconds.
func (s step) seconds() float64 { return max(float64(s.length())/1e9, 1) }

// speed is how much the step has counted per second, in either direction.
func (s step) speed() float64 { return math.Abs(s.counted) / s.seconds() }

// undoes reports whether the step covers most of the way back to where an earlier one began.
func (s step) undoes(earlier step) bool {
	return s.change()*earlier.change() < 0 && math.Abs(s.change()) > math.Abs(earlier.change())/2
}

func (s step) String() string {
	return fmt.Sprintf("from %s to %s in %s", number(s.from.Value), number(s.to.Value), about(s.length()))
}
