package functions

import (
	"cmp"
	"math"
	"slices"
)

// earliest keeps the values with the earliest event times, for collect_list. Among values with equal times, the order in
// which they were added decides, as it does in ends.
type earliest struct {
	collected
	// kept is a heap once it is full (see lists.go).
	kept []timedValue
	// nextTurn is above the turn of every kept value.
	nextTurn int64
}

type timedValue struct {
	time int64 // ns since the epoch
	turn int64 // orders the values with the same time
	listValue
}

func (v timedValue) compare(other timedValue) int {
	return cmp.Or(cmp.Compare(v.time, other.time), cmp.Compare(v.turn, other.turn))
}

func (e *earliest) Add(times []int64, values []float64) {
	for i, x := range values {
		if e.takes(times[i]) {
			e.add(times[i], listValue{key: keyOf(x)})
		}
	}
}

func (e *earliest) AddRows(rows *Rows) {
	for i, x := range rows.X {
		switch {
		case !e.takes(rows.Times[i]):
		case math.IsNaN(x):
			e.add(rows.Times[i], listValue{stringKey, string(rows.Strings[i])})
		default:
			e.add(rows.Times[i], listValue{key: keyOf(x)})
		}
	}
}

// takes reports whether a new value with an event time would be kept.
func (e *earliest) takes(time int64) bool { return !e.isFull(len(e.kept)) || time < e.kept[0].time }

func (e *earliest) add(time int64, v listValue) {
	e.offer(timedValue{time, e.nextTurn, v})
	e.nextTurn++
}

// offer keeps a value, unless the list is full of earlier ones.
func (e *earliest) offer(v timedValue) {
	if !e.isFull(len(e.kept)) {
		e.kept = append(e.kept, v)
		e.textBytes += len(v.text)
		if e.isFull(len(e.kept)) {
			makeHeap(e.kept)
		}
		return
	}
	if v.compare(e.kept[0]) < 0 {
		e.textBytes += len(v.text) - len(e.kept[0].text)
		e.kept[0] = v
		siftDown(e.kept, 0)
	}
}

func (e *earliest) Merge(other Accumulator) {
	o := other.(*earliest)
	for _, v := range o.kept {
		v.turn += e.nextTurn // The values of other count as the later ones.
		e.offer(v)
	}
	e.nextTurn += o.nextTurn
}

func (e *earliest) Reset() {
	clear(e.kept) // This releases the strings.
	*e = earliest{collected: collected{limit: e.limit}, kept: e.kept[:0]}
}

// Kept implements Collector.
func (e *earliest) Kept() int64 { return int64(e.size(len(e.kept))) }

// Room implements Keeper.
func (e *earliest) Room() int { return e.size(cap(e.kept)) }

// Free implements Keeper.
func (e *earliest) Free() { *e = earliest{collected: collected{limit: e.limit}} }

func (e *earliest) sorted() []timedValue {
	values := slices.Clone(e.kept)
	slices.SortFunc(values, timedValue.compare)
	return values
}

func (e *earliest) items() []Item {
	items := slices.Grow([]Item(nil), len(e.kept))
	for _, v := range e.sorted() {
		items = append(items, v.item())
	}
	return items
}

// store encodes or decodes the values in the order of the list, which makes their turns unnecessary.
func (e *earliest) store(c coder) {
	values := e.sorted()
	storeList(c, &values, func(v *timedValue) {
		c.int(&v.time)
		v.listValue.store(c)
		if c.from != nil {
			e.add(v.time, v.listValue)
		}
	})
}
