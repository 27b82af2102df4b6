package functions

import (
	"encoding/binary"
	"math"
	"math/bits"
	"slices"
)

var approxCountDistinct = Function{
	Name: "approx_count_distinct", Doc: "the number of distinct values, estimated using at most 24 KiB of memory",
	Formula: "the same as `count_distinct(x)` for up to 1024 distinct values. " +
		"Above that, the result is an estimate with a standard error of 0.8%, " +
		"so 99 out of 100 results are within 2.1% of the true count", Empty: zeroOfNone,
	Source:  "HyperLogLog (Flajolet, Fusy, Gandouet & Meunier 2007) with 16,384 registers, and the estimator of Ertl 2017",
	Example: "approx_count_distinct(x) of 3, 1, 4, 1 is 3",
	Unit:    NoUnit, Takes: Values, Operation: true,
	Kind: Cardinality, TextKind: Cardinality, Value: of((*cardinality).estimate),
	// The estimate can be below the exact count that it takes over from, so it does not always rise.
	Traits: Traits{Safe, Ignored, Varies, Whole},
}

const (
	mostHashes = 1024 // how many hashes are kept before the switch to registers
	indexBits  = 14   // how many leading bits of a hash select its register
	registers  = 1 << indexBits
	rankBits   = 64 - indexBits
)

// cardinality estimates the number of distinct values. It keeps the hashes of up to mostHashes values, and switches to
// the registers of HyperLogLog beyond that. Both forms depend only on the set of values, and not on their order. The
// hash functions are the same in every process and must never change, because results depend on them.
type cardinality struct {
	// hashes has the distinct hashes in ascending order. It is empty after the switch to registers.
	hashes []uint64
	// ranks has the registers, and is empty before the switch. The first bits of a hash choose a register, which keeps
	// the largest number of leading zeros seen in the remaining bits, plus 1.
	ranks []uint8
}

func (c *cardinality) Add(_ []int64, values []float64) {
	for _, x := range values {
		c.add(hashNumber(x, 0))
	}
}

// AddWithRests implements RestAccumulator.
func (c *cardinality) AddWithRests(values, rests []float64) {
	for i, x := range values {
		c.add(hashNumber(x, rests[i]))
	}
}

func (c *cardinality) AddRows(rows *Rows) {
	for i, x := range rows.X {
		if x != x {
			c.add(hashString(rows.Strings[i]))
		} else {
			c.add(hashNumber(x, restAt(rows.XRests, i)))
		}
	}
}

// golden is mixed into the input of the hash functions. scramble maps 0 to 0, so without it the value 0 would have a
// hash of the highest rank.
const golden = 0x9e3779b97f4a7c15

func hashNumber(x, rest float64) uint64 {
	return scramble(scramble(math.Float64bits(x+0)+golden) ^ math.Float64bits(rest+0)) // -0 + 0 is 0
}

func hashString(s []byte) uint64 {
	h := scramble(uint64(len(s)) - golden)
	for ; len(s) >= 8; s = s[8:] {
		h = scramble(h ^ binary.LittleEndian.Uint64(s))
	}
	var tail [8]byte
	copy(tail[:], s)
	return scramble(scramble(h ^ binary.LittleEndian.Uint64(tail[:])))
}

func (c *cardinality) add(hash uint64) {
	if len(c.ranks) == 0 {
		at, found := slices.BinarySearch(c.hashes, hash)
		if found {
			return
		}
		if len(c.hashes) < mostHashes {
			c.hashes = slices.Insert(c.hashes, at, hash)
			return
		}
		c.toRanks()
	}
	rank := &c.ranks[hash>>rankBits]
	*rank = max(*rank, uint8(min(bits.LeadingZeros64(hash<<indexBits), rankBits)+1))
}

// toRanks replaces the hashes by registers.
func (c *cardinality) toRanks() {
	c.ranks = slices.Grow(c.ranks, registers)[:registers]
	clear(c.ranks)
	for _, hash := range c.hashes {
		c.add(hash)
	}
	c.hashes = c.hashes[:0]
}

func (c *cardinality) Merge(other Accumulator) {
	o := other.(*cardinality)
	for _, hash := range o.hashes {
		c.add(hash)
	}
	if len(o.ranks) > 0 && len(c.ranks) == 0 {
		c.toRanks()
	}
	for i, rank := range o.ranks {
		c.ranks[i] = max(c.ranks[i], rank)
	}
}

func (c *cardinality) Reset() { c.hashes, c.ranks = c.hashes[:0], c.ranks[:0] }

// estimate is algorithm 6 of Ertl 2017, without the correction for registers of the highest rank,
// which matters beyond 2^60 values.
func (c *cardinality) estimate() (float64, bool) {
	if len(c.ranks) == 0 {
		return float64(len(c.hashes)), true
	}
	var have [rankBits + 2]int // registers, by rank
	for _, rank := range c.ranks {
		have[rank]++
	}
	z := 0.0
	for rank := len(have) - 1; rank > 0; rank-- {
		z = float64((z + float64(have[rank])) / 2)
	}
	z += float64(registers * sigma(float64(have[0])/registers))
	return max(math.Round(registers*registers/(2*math.Ln2)/z), mostHashes+1), true
}

// sigma is x plus the sum of x^(2^k) * 2^(k-1) over all k from 1, for x < 1.
func sigma(x float64) float64 {
	sum := x
	for weight, before := 1.0, -1.0; sum != before; weight *= 2 {
		x, before = x*x, sum
		sum += float64(x * weight)
	}
	return sum
}
