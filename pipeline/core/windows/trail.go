package windows

import (
	"math"
	"slices"
)

// This file keeps the first values of a counter or gauge in little memory, whatever the order in which its samples
// arrive. A backfill needs them to tell which results depend on earlier samples (see Beginnings).
//
// Samples with the same value that follow each other in event time make one plateau:
//
//	time      1   2   3   4   5
//	value     7   7   7   0   7
//	plateaus  {7, first 1, second 2, last 3}  {0, first 4, last 4}  {7, first 5, last 5}

// trail has the first samples of one column of a series.
type trail struct {
	// plateaus has the earliest plateaus, in the order of time. There are at most maxPlateaus.
	plateaus []plateau
	// isCounter is true for a counter, and false for a gauge.
	isCounter bool
	// modulus is the value at which the counter wraps around, or 0.
	modulus float64
}

// maxPlateaus is how many plateaus a trail keeps.
const maxPlateaus = 8

// plateau is a run of samples with the same value.
type plateau struct {
	value float64
	// first, second and last are the event times of these samples, in ns. Samples with the same time count as one.
	// second is math.MaxInt64 if only one is known.
	first, second, last int64
}

// newPlateau returns a plateau with one sample.
func newPlateau(at int64, value float64) plateau {
	return plateau{value: value, first: at, second: math.MaxInt64, last: at}
}

// cover adds the time of another sample that has the plateau's value.
func (p *plateau) cover(at int64) {
	if at != p.first {
		// If the sample is earlier than all others, the one that was first becomes the second.
		p.second = min(p.second, max(p.first, at))
	}
	p.first = min(p.first, at)
	p.last = max(p.last, at)
}

// add adds a sample with the event time at.
func (t *trail) add(at int64, value float64) {
	next := len(t.plateaus) // the index of the first plateau that begins after the sample
	for next > 0 && t.plateaus[next-1].first > at {
		next--
	}
	previous := next - 1 // -1 if the sample is earlier than all others

	switch {
	case previous >= 0 && t.plateaus[previous].value == value:
		t.plateaus[previous].cover(at)
	case next == maxPlateaus:
		// The sample would begin a plateau after all that the trail has room for.
	case previous >= 0 && at < t.plateaus[previous].last:
		// The sample divides a plateau. The times between its ends were not all kept, so the part before the sample
		// gets only the first one, and the part after it only the last one.
		divided := t.plateaus[previous]
		t.plateaus[previous] = newPlateau(divided.first, divided.value)
		t.insert(next, newPlateau(at, value), newPlateau(divided.last, divided.value))
	case next < len(t.plateaus) && t.plateaus[next].value == value:
		t.plateaus[next].cover(at)
	default:
		t.insert(next, newPlateau(at, value))
	}
}

// insert inserts plateaus at the index i, and drops the latest ones if there are then too many.
func (t *trail) insert(i int, added ...plateau) {
	t.plateaus = slices.Insert(t.plateaus, i, added...)
	t.plateaus = t.plateaus[:min(len(t.plateaus), maxPlateaus)]
}

// values returns the value of each plateau.
func (t *trail) values() []float64 {
	var values []float64
	for _, p := range t.plateaus {
		values = append(values, p.value)
	}
	return values
}
