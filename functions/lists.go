package functions

import (
	"cmp"
	"fmt"
	"math"
	"strings"
)

// This file has the functions that return lists, and what their two accumulators have in common (earliest.go and
// smallest.go).
//
// Each of them keeps the n values that come first in some order. It appends values until it has n, and then arranges
// them as a heap whose root is the last one in that order. A further value either comes after the root, and is dropped
// after one comparison, or replaces it in O(log n) steps. Reading a list sorts a copy, so it changes nothing.

// MaxListLength is the largest limit that a list can have. That many numbers always fit in a Kafka record of the default
// size.
const MaxListLength = 30_000

// ValuesPerItem is how many 8-byte values an item of a list counts as in Collector.Kept, without the bytes of a string.
const ValuesPerItem = 5

var listLimit = []Param{{
	Name: "n", Doc: "the largest number of values in the list",
	Want: fmt.Sprintf("a whole number from 1 to %d", MaxListLength),
}}

var lists = []Function{
	{
		Name: "collect_list", Doc: "the first n values by event time, as an array",
		Formula: "the values of x ordered by `t`, of which only the first `n` are kept", Empty: noneOfNone,
		Source:  "DuckDB list(x ORDER BY t)[:n], without nulls; " + eventTime,
		Example: "collect_list(x, 3) of 3 at 7 s, 1 at 5 s, 4 at 9 s, 3 at 8 s is [1, 3, 3]",
		Unit:    SameUnit, Takes: Values, Params: listLimit, Kind: Earliest, TextKind: Earliest,
		With: withLimit, Items: func(a Accumulator) []Item { return a.(*earliest).items() },
		Traits: Traits{Safe, Weighted, Varies, Other},
	},
	{
		Name: "collect_set", Doc: "the n smallest distinct values, as a sorted array",
		Formula: "the first `n` of the sorted distinct values, where -0 and 0 count as the same value. " +
			"Numbers sort before strings, and strings are compared byte by byte", Empty: noneOfNone,
		Source:  "DuckDB list(DISTINCT x ORDER BY x)[:n], without nulls",
		Example: "collect_set(x, 3) of 3, 1, 4, 1, 5 is [1, 3, 4]",
		Unit:    SameUnit, Takes: Values, Params: listLimit, Kind: Smallest, TextKind: Smallest,
		With: withLimit, Items: func(a Accumulator) []Item { return a.(*smallest).items() },
		Traits: Traits{Safe, Ignored, Varies, Other},
	},
}

// withLimit checks the limit of a list. The reader that it returns never has a number.
func withLimit(params []Literal) (func(Accumulator) (float64, bool), error) {
	want := listLimit[0].Want
	switch {
	case len(params) == 0:
		return nil, &ParamError{0, "add n, which is " + want}
	case len(params) > 1:
		return nil, &ParamError{1, "n is its only parameter"}
	case params[0].IsText:
		return nil, &ParamError{0, fmt.Sprintf("n must be %s, but is the string %q", want, params[0].Text)}
	}
	n := params[0].Number
	if n > MaxListLength {
		return nil, &ParamError{0, fmt.Sprintf("n must be %s, because a longer list may not fit in a Kafka record", want)}
	}
	if n < 1 || n != math.Trunc(n) {
		return nil, &ParamError{0, fmt.Sprintf("n must be %s, but is %g", want, n)}
	}
	return func(Accumulator) (float64, bool) { return none() }, nil
}

// Item is one value of a list. It is a string if Text is not nil, and Number is then NaN.
type Item struct {
	Number float64
	Text   []byte
}

// Collector is an accumulator that keeps a limited number of values for a list. The kinds [Earliest] and [Smallest]
// implement it.
type Collector interface {
	RowAccumulator
	Keeper
	// SetLimit sets the n of the list, which is MaxListLength until then. Call it before adding, merging or decoding
	// values. Reset keeps the limit, and accumulators that are merged must have the same one.
	SetLimit(n int)
	// Kept returns the memory that the kept values take, as a number of 8-byte values.
	Kept() int64
}

// Collects reports whether accumulators of the kind are a [Collector].
func (k Kind) Collects() bool { return k == Earliest || k == Smallest }

// ReturnsValues reports whether the function's result consists of values of its argument, which may be strings.
func (f Function) ReturnsValues() bool { return f.Text != nil || f.Items != nil }

// listValue is a number or a string in a form that can be compared with == and be the key of a map.
type listValue struct {
	key  uint64 // keyOf a number, or stringKey
	text string
}

// stringKey is above the key of any number, so strings sort last.
const stringKey = math.MaxUint64

func (v listValue) compare(other listValue) int {
	if v.key != other.key {
		return cmp.Compare(v.key, other.key)
	}
	return strings.Compare(v.text, other.text)
}

func (v listValue) item() Item {
	if v.key == stringKey {
		return Item{Number: math.NaN(), Text: append([]byte{}, v.text...)}
	}
	return Item{Number: valueOf(v.key)}
}

// store encodes or decodes whether the value is a string, and then the string or the number.
func (v *listValue) store(c coder) {
	isString := v.key == stringKey
	switch {
	case !c.flag(&isString):
		number := valueOf(v.key)
		c.float(&number)
		v.key = keyOf(number)
	case c.from != nil:
		*v = listValue{stringKey, c.from.String()}
	default:
		c.to.String(v.text)
	}
}

// collected has the fields that both accumulators need beside their values.
type collected struct {
	limit     int // 0 stands for MaxListLength
	textBytes int // of all strings that are kept
}

// SetLimit implements Collector.
func (c *collected) SetLimit(n int) { c.limit = n }

// isFull reports whether a number of kept values has reached the limit.
func (c *collected) isFull(length int) bool { return length >= cmp.Or(c.limit, MaxListLength) }

// size returns how many 8-byte values a number of items take together with the kept strings.
func (c *collected) size(items int) int { return items*ValuesPerItem + c.textBytes/8 }

// ordered is an element of a heap. compare returns a positive number if its receiver comes after the argument.
type ordered[T any] interface{ compare(T) int }

// makeHeap arranges elements so that none comes after its parent.
func makeHeap[T ordered[T]](heap []T) {
	for i := len(heap)/2 - 1; i >= 0; i-- {
		siftDown(heap, i)
	}
}

// siftDown moves the element with the index i down until no child comes after it.
func siftDown[T ordered[T]](heap []T, i int) {
	element := heap[i]
	for child := 2*i + 1; child < len(heap); child = 2*i + 1 {
		if child+1 < len(heap) && heap[child+1].compare(heap[child]) > 0 {
			child++
		}
		if heap[child].compare(element) <= 0 {
			break
		}
		heap[i] = heap[child]
		i = child
	}
	heap[i] = element
}
