package windows

import (
	"math"
	mathbits "math/bits"
)

// This file estimates how many different groups a store has ever seen, including those that its index has forgotten. That
// tells groups which return, such as devices, from those which do not, such as request ids. It never affects a result.

// censusBits is how many bits of a hash choose a register. With 4,096 registers, the standard error is about 1.3%.
const censusBits = 12

// census is a HyperLogLog sketch with a running estimate: if a new group changes a register with a probability of 1 in
// 50, each change stands for 50 groups.
type census struct {
	ranks [1 << censusBits]uint8
	// missed is the probability that a new group changes no register.
	missed float64
	groups float64
	// rows counts the rows that were sorted into groups.
	rows int64
}

// add notes a group by the hash of its key. Adding it again changes nothing.
func (c *census) add(hash uint32) {
	// The hashes of consecutive integers are spread too evenly to pass for random, so they are mixed further.
	const odd = 0x9e3779b97f4a7c15
	mixed := uint64(hash) * odd
	mixed = (mixed ^ mixed>>32) * odd
	register := &c.ranks[mixed>>(64-censusBits)]
	rank := mathbits.LeadingZeros64(mixed<<censusBits) + 1
	if rank <= int(*register) {
		return
	}
	c.groups += 1 / (1 - c.missed)
	c.missed += math.Ldexp(1, -censusBits-int(*register)) - math.Ldexp(1, -censusBits-rank)
	*register = uint8(rank)
}
