// Package unique implements the deduplication of source.unique: it finds the rows of a partition that repeat an earlier
// row. The engine keeps one Filter per partition, and passes it the rows in offset order:
//
//	row -> Filter.Check, then Filter.Remember -> First, Duplicate or Unchecked
//
// A row is a duplicate if an earlier row has the same identity, is at most Rules.Within away in event time, and has not
// been forgotten yet. Every earlier row counts, even one that was itself a duplicate or late. Otherwise each verdict
// would depend on the previous one, and a replay would have to start at the beginning of the log. A row is Unchecked if
// it is so old that the row which it might repeat has been forgotten.
//
// # When rows are forgotten
//
// A Filter has its own notion of the current event time, and forgets a row once that time is more than Within past the
// row. A replay has to forget the same rows as the first reading did, so this time depends on the log alone. The
// offsets are divided into aligned blocks, and the time is the largest median event time of any complete block.
//
// The simpler choices do not work. The watermark depends on the wall clock. The largest event time would jump ahead
// because of one producer with a fast clock, and the smallest would be held back forever by one whose clock was never
// set.
//
// # Restarts
//
// The remembered rows are still in the source topic, so a worker can rebuild a Filter by reading them again. The
// checkpoint stores a Start, which says where to begin reading in order to get the same verdicts. A snapshot stores the
// complete Filter instead (stored.go).
package unique

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Rules are the settings of a filter. They are zero for a source without one.
type Rules struct {
	Within int64  // ns
	Block  int64  // offsets
	Label  uint32 // of all that decides what an identity means; stored state is used only under the same one
}

// Block is the Rules.Block of all but simulations. A larger one outvotes longer runs of a wrong clock, but
// remembers more than Within asks for: up to one and a half blocks.
const Block = 64

// Values is how much of max_samples an identity takes.
const Values = 3

// ID stands for the values that identify a row. With 128 bits of SHA-256, two of them are not equal by chance,
// nor by a producer's design.
type ID [2]uint64

// IDOf returns the ID of some values. It is never zero.
func IDOf(values []byte) ID {
	sum := sha256.Sum256(values)
	return ID{binary.LittleEndian.Uint64(sum[:]), max(binary.LittleEndian.Uint64(sum[8:]), 1)}
}

// Verdict is what a filter says about a row.
type Verdict uint8

// The verdicts.
const (
	First     Verdict = iota
	Duplicate         // it repeats an earlier row
	Unchecked         // it is so far behind that the row which it may repeat is forgotten
)

// Filter is the state of one partition.
type Filter struct {
	Rules
	table  table
	starts starts

	time   int64 // None until a block is complete
	latest int64 // the largest event time that was ever remembered; None
	swept  int64 // time when forgotten rows were last dropped

	blockEnd    int64
	all, passed []int64 // event times of the block's records, and of those that where passes
}

// New returns a filter that reads from a start on. Its verdicts are right from the offset exact on.
func New(r Rules, from Start, exact int64) *Filter {
	f := &Filter{Rules: r, time: from.Time, latest: stream.None, swept: from.Time, blockEnd: r.Align(from.Offset) + r.Block}
	f.starts = starts{exact: exact, marks: []mark{{from, stream.None}}}
	return f
}

// Align returns the beginning of an offset's block.
func (r Rules) Align(offset int64) int64 { return offset - offset%r.Block }

// Before returns the time Within before another, or None.
func (r Rules) Before(t int64) int64 { return max(t, stream.None+r.Within) - r.Within }

// Advance says that all records before an offset have been seen.
func (f *Filter) Advance(offset int64) {
	if offset >= f.blockEnd {
		f.endBlock(f.Align(offset))
	}
}

// Note takes the event time of the next record, with an identity or without.
func (f *Filter) Note(at int64, passes bool) {
	if f.all = append(f.all, at); passes {
		f.passed = append(f.passed, at)
	}
}

// endBlock moves the filter's time on. The records that where passes decide, so where can keep out a majority
// of wrong clocks. If they are few, all do: one of them alone might be wrong, and time has to pass without any.
func (f *Filter) endBlock(next int64) {
	times := f.passed
	if 8*int64(len(times)) < f.Block {
		times = f.all
	}
	if slices.Sort(times); len(times) > 0 {
		f.time = max(f.time, times[(len(times)-1)/2])
	}
	f.all, f.passed, f.blockEnd = f.all[:0], f.passed[:0], next+f.Block
	f.starts.add(mark{Start{next, f.time}, f.latest})
	if f.Before(f.time) > f.swept { // so memory also shrinks when the rate falls
		f.sweep()
	}
}

// Expect makes the next calls of Check faster, if they are for these ids.
func (f *Filter) Expect(ids []ID) { f.table.prefetch(ids) }

// Check returns the verdict on a row.
func (f *Filter) Check(id ID, at int64) Verdict {
	switch oldest := f.Before(f.time); {
	case at < oldest:
		return Unchecked
	case f.table.has(id, max(oldest, f.Before(at)), at, f.Within):
		return Duplicate
	}
	return First
}

// Remember adds a row, whatever the verdict on it was.
func (f *Filter) Remember(id ID, at int64) {
	if at < f.Before(f.time) {
		return
	}
	if f.table.full() {
		f.sweep()
	}
	f.table.add(id, at, f.Within)
	f.latest = max(f.latest, at)
}

func (f *Filter) sweep() {
	f.table.sweep(f.Before(f.time))
	f.swept = f.time
}

// Behind returns how far a time is behind the filter's, ns.
func (f *Filter) Behind(at int64) int64 { return int64(min(uint64(f.time-at), 1<<62)) }

// Held returns how many rows were remembered when the forgotten ones were last dropped. Up to as many
// again may have come since.
func (f *Filter) Held() int64 { return int64(f.table.kept) }

// StartFor returns where a filter has to start whose verdicts are to be right from an offset on. known is a
// start for an earlier offset, and is returned if this filter has no later one.
func (f *Filter) StartFor(offset int64, known Start) Start {
	if s, ok := f.starts.find(offset, f.Rules); ok && s.Offset > known.Offset {
		return s
	}
	return known
}
