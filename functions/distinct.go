package functions

import (
	"bytes"
	"encoding/binary"
	"hash/maphash"
	"math"
	"math/bits"
)

var distinctValues = []Function{
	{
		Name: "count_distinct", Doc: "number of distinct values, which may be strings",
		Formula: "size of the set of x; -0 equals 0", Empty: zeroOfNone, Source: "SQL COUNT(DISTINCT x)",
		Example: "count_distinct(x) of 3, 1, 4, 1 is 3",
		Unit:    NoUnit, Takes: Anything, Operation: true,
		Kind: Distinct, TextKind: Distinct, Value: of((*distinct).size),
	},
	approxCountDistinct,
	{
		Name: "mode", Doc: "most frequent value; if several are equally frequent, the smallest of them",
		Formula: "smallest of the most frequent x; -0 equals 0; " +
			"numbers sort before strings, and strings are compared byte by byte", Empty: noneOfNone,
		Source:  "min of " + pythonStatistics + ".multimode",
		Example: "mode(x) of 4, 3, 1, 4, 3 is 3",
		Unit:    SameUnit, Takes: Values, Operation: true, Kind: Distinct, TextKind: Distinct,
		Value: of((*distinct).mode), Text: textOf((*distinct).modeText),
	},
}

// distinct keeps each distinct value and its count, in the order in which the values first appeared. The key of a
// number is its 8 bytes, with -0 stored as 0, followed by 8 more bytes if the number has a rest (see Rest). No result
// depends on the hashes.
type distinct struct {
	entries []entry
	keys    []byte // the keys of the entries, one after the other
	// slots is a hash table for finding an entry by its key. A slot holds an index into entries plus 1, or 0 if it is
	// free. The table is empty until the first value is added.
	slots []uint32
}

// entry is a distinct value that has occurred n times. Its key ends at the index end of distinct.keys, where the key of
// the next entry begins.
type entry struct {
	hash uint64
	n    int64
	end  int
}

// fewestSlots is the size of the table for a few values. Sizes are powers of two.
const fewestSlots = 16

// stringBit is set in the hashes of strings and clear in those of numbers, so that a string never equals a number with
// the same bytes.
const stringBit = 1 << 63

// textSeed makes it impossible to predict which texts have equal hashes.
var textSeed = maphash.MakeSeed()

func (d *distinct) Add(_ []int64, values []float64) {
	var key [8]byte
	for _, x := range values {
		b := math.Float64bits(x + 0) // -0 + 0 is 0
		binary.LittleEndian.PutUint64(key[:], b)
		d.count(key[:], scramble(b)&^stringBit, 1)
	}
}

// AddWithRests implements RestAccumulator.
func (d *distinct) AddWithRests(values, rests []float64) {
	var key [16]byte
	for i, x := range values {
		b, size := math.Float64bits(x+0), 8
		binary.LittleEndian.PutUint64(key[:], b)
		hash := scramble(b)
		if rests[i] != 0 {
			r := math.Float64bits(rests[i])
			binary.LittleEndian.PutUint64(key[8:], r)
			hash, size = scramble(hash^r), 16
		}
		d.count(key[:size], hash&^stringBit, 1)
	}
}

func (d *distinct) AddTexts(texts [][]byte) {
	for _, text := range texts {
		d.count(text, hashText(text), 1)
	}
}

func hashText(text []byte) uint64 { return maphash.Bytes(textSeed, text) | stringBit }

func (d *distinct) AddRows(rows *Rows) {
	for i, x := range rows.X {
		switch {
		case x != x:
			d.AddTexts(rows.Strings[i : i+1])
		case rows.XRests != nil:
			d.AddWithRests(rows.X[i:i+1], rows.XRests[i:i+1])
		default:
			d.Add(nil, rows.X[i:i+1])
		}
	}
}

func (d *distinct) Merge(other Accumulator) {
	o := other.(*distinct)
	for i, e := range o.entries {
		d.count(o.key(i), e.hash, e.n)
	}
}

// Reset shrinks the table to the size that the last window needed. Clearing the table then costs no more than filling
// it did, even if an earlier window was much larger.
func (d *distinct) Reset() {
	clear(d.slots)
	d.slots = d.slots[:min(slotsFor(len(d.entries)), len(d.slots))]
	d.entries, d.keys = d.entries[:0], d.keys[:0]
}

// count records n more occurrences of the value with the given key.
func (d *distinct) count(key []byte, hash uint64, n int64) {
	if len(d.slots) == 0 {
		d.grow(fewestSlots)
	}
	at := hash & uint64(len(d.slots)-1)
	for ; d.slots[at] != 0; at = (at + 1) & uint64(len(d.slots)-1) {
		i := int(d.slots[at]) - 1
		if e := &d.entries[i]; e.hash == hash && bytes.Equal(d.key(i), key) {
			e.n += n
			return
		}
	}
	d.keys = append(d.keys, key...)
	d.entries = append(d.entries, entry{hash, n, len(d.keys)})
	d.slots[at] = uint32(len(d.entries))
	if slotsFor(len(d.entries)) > len(d.slots) {
		d.grow(2 * len(d.slots))
	}
}

// grow gives the table n slots. Slots beyond the table's length are always 0.
func (d *distinct) grow(n int) {
	clear(d.slots)
	if n > cap(d.slots) {
		d.slots = make([]uint32, n)
	}
	d.slots = d.slots[:n]
	for i, e := range d.entries {
		at := e.hash & uint64(n-1)
		for d.slots[at] != 0 {
			at = (at + 1) & uint64(n-1)
		}
		d.slots[at] = uint32(i + 1)
	}
}

// slotsFor gives the size of the table for n values, so that at most two thirds of the slots are
// taken.
func slotsFor(n int) int {
	return max(fewestSlots, 1<<bits.Len(uint(n+n/2)))
}

func (d *distinct) key(i int) []byte {
	from := 0
	if i > 0 {
		from = d.entries[i-1].end
	}
	return d.keys[from:d.entries[i].end]
}

func (d *distinct) size() (float64, bool) { return float64(len(d.entries)), true }

func (d *distinct) mode() (float64, bool) {
	if len(d.entries) == 0 {
		return none()
	}
	return some(d.number(d.mostFrequent()))
}

func (d *distinct) modeText() []byte {
	if len(d.entries) == 0 {
		return nil
	}
	i := d.mostFrequent()
	return chosen(d.number(i), d.key(i))
}

// mostFrequent returns the index in entries of the most frequent value.
func (d *distinct) mostFrequent() (mode int) {
	for i, e := range d.entries {
		if most := d.entries[mode].n; e.n > most || e.n == most && d.less(i, mode) {
			mode = i
		}
	}
	return mode
}

func (d *distinct) less(i, j int) bool {
	x, y := d.number(i), d.number(j)
	if x != x && y != y {
		return bytes.Compare(d.key(i), d.key(j)) < 0
	}
	return x < y || y != y
}

// number is the value of an entry, or NaN for a string.
func (d *distinct) number(i int) float64 {
	if d.entries[i].hash&stringBit != 0 {
		return math.NaN()
	}
	return math.Float64frombits(binary.LittleEndian.Uint64(d.key(i)))
}

// scramble spreads a number's bits over its hash (Stafford 2011, mix 13).
func scramble(b uint64) uint64 {
	b = (b ^ b>>30) * 0xbf58476d1ce4e5b9
	b = (b ^ b>>27) * 0x94d049bb133111eb
	return b ^ b>>31
}
