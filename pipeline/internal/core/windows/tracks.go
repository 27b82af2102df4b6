package windows

import (
	"math"

	"github.com/aggrun/aggrun/functions"
)

// This file has what group states do for the accumulators of series. These drop samples, so what they
// count against max_samples does not follow from the number of values.

// appendPoints appends the samples of an input, as the track in a slot has them or would have.
func (c *groupState) appendPoints(dst []functions.Point, input, slot int) []functions.Point {
	if c.sums != nil {
		return append(dst, c.inputs[input].accumulators[slot].(functions.Track).Points()...)
	}
	for rows := c.few.rows; len(rows) > 0; rows = rows[c.few.stride():] {
		if v := rows[input]; !missing(v) {
			dst = append(dst, functions.Point{Time: int64(math.Float64bits(rows[c.few.width])), Value: v})
		}
	}
	return dst
}

// inTracks is how many values the tracks of a state count against max_samples.
func (s *fieldState) inTracks() int64 {
	if !s.tracked { // this much is inlined
		return 0
	}
	return s.countTracks()
}

func (s *fieldState) countTracks() (n int64) {
	for _, a := range s.accumulators {
		if t, ok := a.(functions.Track); ok {
			n += t.Kept()
		}
	}
	return n
}
