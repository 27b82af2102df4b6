package functions

import "math"

// repeats counts how often each value of a set has occurred again after its first time. Values are known by their
// indexes. In most sets these counts are small, so they take a byte each until one of them needs more.
//
// At most one of the two lists has any counts. It ends at the last value that was repeated.
type repeats struct {
	small []uint8
	large *[]int64 // This is a pointer because few sets have such a list.
}

// of returns the count of a value.
func (r *repeats) of(index int) int64 {
	switch {
	case index < len(r.small):
		return int64(r.small[index])
	case r.large != nil && index < len(*r.large):
		return (*r.large)[index]
	}
	return 0
}

// add adds n to the count of a value.
func (r *repeats) add(index int, n int64) {
	if r.large == nil || len(*r.large) == 0 {
		if index >= len(r.small) {
			r.small = padded(r.small, index+1)
		}
		if sum := int64(r.small[index]) + n; sum <= math.MaxUint8 {
			r.small[index] = uint8(sum)
			return
		}
		r.widen()
	}
	if index >= len(*r.large) {
		*r.large = padded(*r.large, index+1)
	}
	(*r.large)[index] += n
}

// widen moves the counts from small to large.
func (r *repeats) widen() {
	if r.large == nil {
		r.large = new([]int64)
	}
	for _, n := range r.small {
		*r.large = append(*r.large, int64(n))
	}
	r.small = r.small[:0]
}

// reset sets all counts to 0, and keeps the memory.
func (r *repeats) reset() {
	r.small = r.small[:0]
	if r.large != nil {
		*r.large = (*r.large)[:0]
	}
}
