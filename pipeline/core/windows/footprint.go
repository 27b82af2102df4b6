package windows

import (
	"encoding/binary"
	"reflect"

	"github.com/aggrun/aggrun/functions"
)

// This file estimates the memory of open windows in bytes. The estimates serve to choose a pipeline when the process is
// short of memory, and never affect a result. Unlike the measures in memory.go, they are computed only on demand.

// These are approximate sizes in bytes.
const (
	stateBytes   = 34  // a group state, with its slot in the pane's hash table
	groupBytes   = 34  // a group in the index, without its key
	detailsBytes = 120 // the details that each series has beside its entry in the index
	inputBytes   = 56  // an inputState
	keeperBytes  = 100 // an accumulator that keeps single values, without these values
	sortingBytes = 32  // what sorting takes for each group of a window that closes
	rankingBytes = 24  // what having and top take for each such group: its score, its rank and two numbers to find it by
	resultBytes  = 900 // a listed result and its Kafka record, without its group and values
	valueBytes   = 40  // a value of such a result, as a number and encoded
)

const (
	// sampledSets is about how many of the small accumulator sets in a list are measured. They stand for all others.
	sampledSets = 256
	// largeSet is the number of values from which a set is always measured, since one group may have most of the memory.
	largeSet = 1 << 14
)

// Bytes estimates the memory of all groups, states and accumulators. largest is the size of the largest part that has to
// be copied as a whole when it grows or is merged.
func (s *Store) Bytes() (total, largest int64) {
	t := s.tables
	keys := int64(cap(t.groups.keys))
	total, largest = bytesOfSets(t.sets)
	total += keys + int64(t.groups.size)*groupBytes + int64(s.Held)*stateBytes
	total += 4 * int64(cap(t.groups.successors))
	if s.plan.Carries {
		total += int64(t.groups.size) * detailsBytes
	}
	for i := range t.blocks.chunks {
		total += 8 * int64(cap(t.blocks.chunks[i].values))
	}
	for _, sets := range s.freeSets {
		free, _ := bytesOfSets(sets)
		total += free
	}
	total += t.arrays.bytes()
	return total, max(largest, keys)
}

// bytes estimates the memory of all arrays, without that of their future results.
func (t *arrayTable) bytes() int64 {
	const arrayBytes = 120 // an arrayState
	total := 8 * int64(t.pool.spare)
	for _, set := range t.sets {
		total += int64(cap(set)) * arrayBytes
		for i := range set {
			a := &set[i]
			total += 8 * int64(cap(a.values)+cap(a.rests)+2*cap(a.records))
			if len(a.folded) > 0 { // The first position stands for all, apart from the values that quantiles keep.
				first := accumulatorSet{inputs: a.folded[:1]}
				total += (first.bytes()-8*first.measureRoom())*int64(len(a.folded)) + 8*a.samples
			}
		}
	}
	return total
}

// bytesOfSets estimates the memory of some sets, of which any may be nil, and that of the largest one.
func bytesOfSets(sets []*accumulatorSet) (total, largest int64) {
	stride := len(sets)/sampledSets + 1
	for i, set := range sets {
		standsFor := stride
		switch {
		case set == nil:
			continue
		case set.isLarge():
			standsFor = 1
		case i%stride != 0:
			continue
		}
		size := set.bytes()
		total += size * int64(standsFor)
		largest = max(largest, size)
	}
	return total, largest
}

func (set *accumulatorSet) isLarge() bool {
	if set.records >= largeSet { // The count of an input leaves out values that are folded as texts.
		return true
	}
	for i := range set.inputs {
		if set.inputs[i].count >= largeSet {
			return true
		}
	}
	return false
}

func (set *accumulatorSet) bytes() int64 {
	total := int64(len(set.inputs)) * inputBytes
	for i := range set.inputs {
		for _, a := range set.inputs[i].accumulators {
			if keeper, ok := a.(functions.Keeper); ok { // These also point to memory that they share with others.
				total += keeperBytes + 8*int64(keeper.Room())
			} else {
				total += bytesBehind(reflect.ValueOf(a))
			}
		}
	}
	return total
}

// bytesBehind returns the size of what a value points to, so that an accumulator needs no code to measure itself. It does
// not look into the elements of slices. The pointers must not form a cycle.
func bytesBehind(v reflect.Value) int64 {
	var total int64
	switch v.Kind() {
	case reflect.Pointer:
		if !v.IsNil() {
			total = int64(v.Type().Elem().Size()) + bytesBehind(v.Elem())
		}
	case reflect.Slice:
		total = int64(v.Cap()) * int64(v.Type().Elem().Size())
	case reflect.Struct:
		for i := range v.NumField() {
			total += bytesBehind(v.Field(i))
		}
	case reflect.Array:
		for i := range v.Len() {
			total += bytesBehind(v.Index(i))
		}
	}
	return total
}

// OpenGroups returns an upper bound of the number of different groups in open windows.
func (s *Store) OpenGroups() int { return min(s.tables.groups.size, s.Held) }

// BytesToClose estimates the further memory that the commit of a window with some groups takes. The buffers that
// earlier commits have left do not count.
func (s *Store) BytesToClose(groups int) int64 {
	em := &s.emitter
	alreadyFit := max(cap(em.sorter.groups), cap(em.sorter.shares)) // A paged window takes few shares at a time.
	total := int64(max(groups-alreadyFit, 0)) * sortingBytes
	if em.chooser != nil {
		total += int64(max(groups-cap(em.chooser.scores), 0)) * rankingBytes
	}
	listsOnePage := s.inPages && !s.schemaNeedsValues() && !s.plan.Carries
	// Without a carry, having and top choose among the groups first, which usually leaves few results. With a carry, all
	// results are listed before the choice, and nothing says how many of them will then be sent. Nor does anything say
	// how many rankings top.per makes, each of which has its own results.
	leavesFew := em.chooser != nil && !s.plan.Carries && len(s.plan.TopPer) == 0
	if listsOnePage || leavesFew {
		results := min(groups, s.MostResults())
		return total + s.listBytesToClose(results, groups) + s.arrayBytesToClose(results)
	}
	results := groups
	if s.plan.Keys > len(s.plan.Groups) {
		results = min(groups, s.groupsOfSeries())
	}

	total += s.listBytesToClose(results, results) + s.arrayBytesToClose(results)

	values := len(s.plan.Spec.Aggregates)
	if em.writesRank {
		values++
	}
	for _, prog := range s.programs {
		values += prog.widest * len(s.plan.Operations)
	}
	index := &s.tables.groups
	keyLength := len(index.keys) / max(index.size, 1)
	perResult := resultBytes + values*valueBytes + 3*keyLength // The group is in the result, its record and that one's key.
	if s.plan.Spec.Updates.Enabled() {
		perResult *= 2
	}
	return total + int64(max(results-cap(em.results), 0))*int64(perResult)
}

// arrayBytesToClose estimates the further memory that the arrays of some results take until they are committed.
func (s *Store) arrayBytesToClose(results int) int64 {
	values := max(results*s.arrayValuesPerState()-cap(s.emitter.arrayValues), 0)
	return 8 * resultWords * int64(values)
}

// groupTally counts the different values of group_by among the series of a groupIndex.
type groupTally struct {
	census census
	// counted is how many bytes of groupIndex.keys the census has seen.
	counted int
}

// groupsOfSeries estimates how many groups the series in the index belong to. That can be ten sites or a million meters.
// Each call looks only at the series that are new since the last one.
func (s *Store) groupsOfSeries() int {
	if len(s.plan.Groups) == 0 {
		return 1
	}
	index := &s.tables.groups
	if index.tally == nil {
		index.tally = &groupTally{}
	}
	tally := index.tally
	for tally.counted < len(index.keys) {
		rest := index.keys[tally.counted:]
		key := rest[lengthBytes:][:binary.BigEndian.Uint32(rest)]
		end := 0
		for range s.plan.Groups {
			end += lengthBytes + int(binary.BigEndian.Uint32(key[end:]))
		}
		tally.census.add(index.hash(key[:end]))
		tally.counted += lengthBytes + len(key)
	}
	return int(tally.census.groups)
}

// MostGroups returns the number of groups in the partition's largest open pane.
func (p *Panes) MostGroups() int {
	most := 0
	for _, pn := range p.open {
		most = max(most, len(pn.states))
	}
	return most
}

// Seen returns how many rows the store has sorted into groups, and about how many different groups these had.
func (s *Store) Seen() (rows, groups int64) {
	c := &s.tables.groups.census
	return c.rows, int64(c.groups)
}
