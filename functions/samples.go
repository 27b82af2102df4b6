package functions

import (
	"math"
	"slices"
)

// samples keeps every value, for exact quantiles. Each value is stored as a key whose unsigned order is the order of
// the values, with -0 before +0, so the sorted sequence does not depend on the order of arrival. A quantile needs only
// a few positions of that sequence. To find them, the keys are distributed to buckets of equal width, and only the
// buckets that contain such a position are sorted.
type samples struct {
	keys []uint64
	// starts has the index in keys at which each bucket starts, followed by the end of the last bucket. It is empty
	// until a position in the sorted sequence is asked for.
	starts  []uint32
	settled int // the bucket that was sorted last, or -1 if none was
	shared  *sharedRoom
}

// sharedRoom is the memory that is shared by the samples accumulators from one call of Make.
type sharedRoom struct {
	sorting []uint64 // scratch space for sorting, which they use in turn
	chunk   []uint64 // the unused part of the block from which their first keys are allocated
	without int      // how many of them have no memory for keys yet
}

func makeSamples(n int) []Accumulator {
	all, shared := slab[samples](n), &sharedRoom{without: n}
	for _, a := range all {
		a.(*samples).shared = shared
	}
	return all
}

// mostChunk limits the size, in keys, of a block of memory that several samples accumulators share.
const mostChunk = 1 << 10

// first cuts memory for n keys from a shared block. The block is sized for the samples that are
// still empty, as if each had as many keys.
func (r *sharedRoom) first(n int) []uint64 {
	if n > len(r.chunk) {
		r.chunk = make([]uint64, max(min(r.without*n, mostChunk), n))
	}
	r.without--
	keys := r.chunk[:0:n]
	r.chunk = r.chunk[n:]
	return keys
}

func (s *samples) Add(_ []int64, values []float64) {
	keys := s.grow(len(values))
	for i, x := range values {
		keys[i] = keyOf(x)
	}
}

func (s *samples) Merge(other Accumulator) {
	from := other.(*samples).keys
	copy(s.grow(len(from)), from)
}

// grow makes room for n more keys. There may be many samples, so their first keys are allocated
// together, and their room grows by a quarter instead of doubling.
func (s *samples) grow(n int) []uint64 {
	at, need := len(s.keys), len(s.keys)+n
	switch {
	case need > 0 && cap(s.keys) == 0:
		s.keys = s.shared.first(need)
	case need > cap(s.keys):
		s.keys = append(slices.Grow([]uint64(nil), max(need, at+at/4)), s.keys...)
	}
	s.keys, s.starts = s.keys[:need], s.starts[:0]
	return s.keys[at:]
}

func (s *samples) Reset() { s.keys, s.starts = s.keys[:0], s.starts[:0] }

// Room returns how many values fit without an allocation. It does not include the sharedRoom, which is no larger than
// the largest capacity among the accumulators that share it, plus mostChunk.
func (s *samples) Room() int { return cap(s.keys) }

// Free empties s and releases its memory. A block of first keys is garbage collected only when all accumulators that
// have keys in it have released them.
func (s *samples) Free() {
	if cap(s.keys) > 0 {
		s.shared.without++
	}
	s.keys, s.starts = nil, nil
	s.shared.sorting, s.shared.chunk = nil, nil
}

// at returns the value that has the index i when all values are sorted in ascending order.
func (s *samples) at(i int) float64 {
	if len(s.starts) == 0 {
		s.part()
	}
	if b := s.bucketWith(i); b != s.settled {
		s.sort(s.keys[s.starts[b]:s.starts[b+1]])
		s.settled = b
	}
	return valueOf(s.keys[i])
}

// bucketWith finds the bucket that contains the index i of the sorted sequence.
func (s *samples) bucketWith(i int) int {
	if len(s.starts) == 2 {
		return 0
	}
	b, found := slices.BinarySearch(s.starts, uint32(i))
	if !found {
		return b - 1
	}
	for s.starts[b+1] == s.starts[b] { // b is empty, so the next bucket begins at i too
		b++
	}
	return b
}

const (
	perBucket   = 8    // about how many values a bucket has; so few are sorted fastest
	mostBuckets = 1024 // more do not fit into the processor's fastest cache
	partFrom    = 64
)

// part distributes the keys to buckets. No value of a bucket is greater than one of the next.
func (s *samples) part() {
	n := len(s.keys)
	s.settled = -1
	by := s.ruler(min(n/perBucket, mostBuckets))
	if n < partFrom || !by.usable() {
		s.starts = append(s.starts, 0, uint32(n))
		return
	}
	s.starts = slices.Grow(s.starts, by.buckets+1)[:by.buckets+1]
	clear(s.starts)
	for _, k := range s.keys {
		s.starts[by.bucket(k)]++
	}
	end := uint32(0)
	for b, count := range s.starts {
		end += count
		s.starts[b] = end
	}
	s.shared.sorting = append(s.shared.sorting[:0], s.keys...)
	for _, k := range s.shared.sorting {
		start := &s.starts[by.bucket(k)]
		*start--
		s.keys[*start] = k
	}
}

// ruler divides a range of values into buckets of equal width, and so maps each key to its bucket.
type ruler struct {
	least, scale float64 // the value at which the first bucket begins, and the number of buckets per unit
	buckets      int
}

// ruler gives a ruler for most of the values: those between the least and the greatest of a
// small sample. All others are in the first and the last bucket, however far off they are.
func (s *samples) ruler(buckets int) ruler {
	const looks = 32
	step := 1 + len(s.keys)/looks
	low := s.keys[step/2]
	high := low
	for i := step/2 + step; i < len(s.keys); i += step {
		low, high = min(low, s.keys[i]), max(high, s.keys[i])
	}
	least := valueOf(low)
	return ruler{least, float64(buckets-1) / (valueOf(high) - least), buckets}
}

// usable reports whether the ruler can tell values apart. It cannot if the values from which it was made are equal,
// infinite or too far apart.
func (r ruler) usable() bool { return r.scale > 0 && r.scale <= math.MaxFloat64 }

// bucket returns the index of the bucket for a key. Despite rounding, a larger value never gets an earlier bucket.
func (r ruler) bucket(key uint64) int {
	at, last := (valueOf(key)-r.least)*r.scale, r.buckets-1
	switch {
	case at < 0:
		return 0
	case at >= float64(last):
		return last
	}
	return int(at)
}

// radixFrom is the length from which eight passes over bytes are faster than comparisons.
const radixFrom = 64

// sort sorts a bucket.
func (s *samples) sort(keys []uint64) {
	if len(keys) < radixFrom {
		slices.Sort(keys)
	} else if !slices.IsSorted(keys) { // they are if the values are equal, or were sorted before
		s.radixSort(keys)
	}
}

// radixSort sorts keys byte by byte from the lowest. It skips the bytes that are equal in all
// keys.
func (s *samples) radixSort(keys []uint64) {
	var tallies [8][256]uint32
	for _, k := range keys {
		for b := range tallies {
			tallies[b][byte(k>>(8*b))]++
		}
	}
	s.shared.sorting = slices.Grow(s.shared.sorting[:0], len(keys))[:len(keys)]
	from, to := keys, s.shared.sorting
	for b := range tallies {
		tally := &tallies[b]
		if int(tally[byte(keys[0]>>(8*b))]) == len(keys) {
			continue
		}
		deal(to, from, tally, 8*b)
		from, to = to, from
	}
	copy(keys, from)
}

// deal copies the keys to their places by the byte at shift. tally has the counts of that byte's
// values.
func deal(to, from []uint64, tally *[256]uint32, shift int) {
	var place uint32
	for i, n := range tally {
		tally[i] = place
		place += n
	}
	for _, k := range from {
		next := &tally[byte(k>>shift)]
		to[*next] = k
		*next++
	}
}

const signBit = 1 << 63

// keyOf converts a value to an integer that sorts in the same order. It flips the sign bit of positive values, and
// every bit of negative ones.
func keyOf(x float64) uint64 {
	b := math.Float64bits(x)
	return b ^ (uint64(int64(b)>>63) | signBit)
}

func valueOf(key uint64) float64 {
	return math.Float64frombits(key ^ (uint64(int64(^key)>>63) | signBit))
}
