package stream

import (
	"cmp"
	"math"
	"slices"
)

// Floors says, for each offset of a partition, the earliest event time of the records from there on. A first reading of
// the partition, the scan, adds its batches in order. When the records are read again, the windows that end by the floor
// are known to be complete. For example, with batches of two records:
//
//	offsets  event times  floors after the batch, as {endOffset, eventTime}
//	0, 1     10, 30       {2, 10}
//	2, 3     40, 50       {2, 10} {4, 40}
//	4, 5     20, 60       {2, 10} {6, 20}          the late 20 shows that 40 was no floor
//	6, 7     70, 80       {2, 10} {6, 20} {8, 70}
//
// So the floor is 10 at offsets 0 and 1, 20 at offsets 2 to 5, and 70 at offsets 6 and 7. The entries ascend in both
// their fields.
type Floors []floor

// floor applies from the endOffset of the floor before it up to its own endOffset, which is excluded.
type floor struct{ endOffset, eventTime int64 }

// Add notes the next batch, whose records end before endOffset and have earliestTime as their earliest event time.
func (f *Floors) Add(endOffset, earliestTime int64) {
	// A floor covers all later records. So the floors that are not below this batch's earliest time give way to it.
	kept := len(*f)
	for kept > 0 && (*f)[kept-1].eventTime >= earliestTime {
		kept--
	}
	*f = append((*f)[:kept], floor{endOffset: endOffset, eventTime: earliestTime})
}

// At returns an event time that no record from an offset on is earlier than. It is math.MaxInt64 if no record follows.
func (f Floors) At(offset int64) int64 {
	// The floor that applies is the first one whose endOffset is above offset.
	i, _ := slices.BinarySearchFunc(f, offset+1, func(f floor, wanted int64) int {
		return cmp.Compare(f.endOffset, wanted)
	})
	if i == len(f) {
		return math.MaxInt64
	}
	return f[i].eventTime
}
