// Package unique implements the deduplication of source.unique: it finds the rows of a partition that repeat an earlier
// row. The engine keeps one Deduplicator per partition, and passes it the rows in offset order:
//
//	row -> Deduplicator.Check, then Deduplicator.Remember -> First, Duplicate or Unchecked
//
// A row is a duplicate if an earlier row has the same identity, is at most Rules.Within away in event time, and has not
// been forgotten yet. Every earlier row counts, even one that was itself a duplicate or late. Otherwise each verdict
// would depend on the previous one, and a replay would have to start at the beginning of the log. A row is Unchecked if
// it matches nothing, but is so old that the row which it might repeat may have been forgotten.
//
// # When rows are forgotten
//
// A Deduplicator has its own notion of the current event time. It forgets a row once that time is more than Within past
// both the row and the time at which the row arrived. With a Within of 2 days, a row of Monday that arrives on Tuesday
// is therefore remembered until Thursday, because its producer may retry it until then.
//
// A replay has to forget the same rows as the first reading did, so this time depends on the log alone. The offsets are
// divided into aligned blocks, and the time is the largest median event time of any complete block.
//
// The simpler choices do not work. The watermark depends on the wall clock. The largest event time would jump ahead
// because of one producer with a fast clock, and the smallest would be held back forever by one whose clock was never
// set.
//
// A row that is already more than Within behind when it arrives is a straggler. A loader of old records can send any
// number of them while the time stands still, so they are kept in a queue of limited length (stragglers.go).
//
// # Overdue rows
//
// A row is overdue while it is remembered only because of its late arrival. Such rows must never stop a pipeline, so
// they are dropped when the queue is full or when DropOverdue is called. A row that might repeat a dropped one is
// Unchecked.
//
// # Restarts
//
// The remembered rows are still in the source topic, so a worker can rebuild a Deduplicator by reading them again. The
// checkpoint stores a Start, which says where to begin reading in order to get the same verdicts. A snapshot stores the
// complete Deduplicator instead (stored.go).
package unique

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Rules are the settings of a deduplicator. They are zero for a source without one.
type Rules struct {
	Within int64  // how far apart in event time a row and its duplicate may be, in ns
	Block  int64  // the number of offsets in a block
	Reach  int64  // for how many offsets a straggler is remembered at least, and how many stragglers are at most
	Label  uint32 // stands for all that defines an identity; stored state is used only under the same label
}

// Block is the Rules.Block of all but simulations. A larger one outvotes longer runs of a wrong clock, but
// remembers more than Within asks for: up to one and a half blocks.
const Block = 64

// Reach is the Rules.Reach of all but simulations. It limits the stragglers of a partition to about 7 MB.
const Reach = 100_000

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

// Toggle mixes a further hash into an ID, or takes it out again. Both IDs have the same place in the table, so looking
// for both costs hardly more than looking for one.
func (id ID) Toggle(hash uint64) ID { return ID{id[0], max(id[1]^hash, 1)} }

// Verdict is what a deduplicator says about a row.
type Verdict uint8

// The verdicts.
const (
	First     Verdict = iota
	Duplicate         // it repeats an earlier row
	Unchecked         // it matches nothing, but it may repeat a forgotten row
)

// Deduplicator is the state of one partition.
type Deduplicator struct {
	Rules
	table  table
	starts starts

	stragglers    stragglers
	stragglersEnd int64 // the offset from which no straggler so far is within Reach, or 0 if there was none
	offset        int64 // of the record whose rows are being checked

	time    int64 // the current event time in ns, or None until a block is complete
	latest  int64 // the largest entry.since of any row so far, or None
	swept   int64 // the value of time when forgotten rows were last dropped
	dropped int64 // the largest event time of an overdue row that was dropped early, or None

	blockEnd    int64   // the first offset after the current block
	all, passed []int64 // event times of the block's records, and of those that where passes
}

// New returns a deduplicator that reads from a start on. Its verdicts are right from the offset exact on.
func New(r Rules, from Start, exact int64) *Deduplicator {
	return &Deduplicator{
		Rules:    r,
		starts:   starts{exact: exact, marks: []mark{{Start: from, latest: stream.None}}},
		time:     from.Time,
		latest:   stream.None,
		swept:    from.Time,
		dropped:  stream.None,
		blockEnd: r.Align(from.Offset) + r.Block,
	}
}

// Align returns the beginning of an offset's block.
func (r Rules) Align(offset int64) int64 { return offset - offset%r.Block }

// Before returns the time Within before another, or None.
func (r Rules) Before(t int64) int64 { return stream.Minus(t, r.Within) }

// Advance says that all records before an offset have been seen. It has to be called before the rows of each record.
func (d *Deduplicator) Advance(offset int64) {
	d.offset = offset
	if offset >= d.blockEnd {
		d.endBlock(d.Align(offset))
	}
}

// Note records the event time of the next record for the median of its block, whether or not the record has an
// identity. passes says whether it passes where.
func (d *Deduplicator) Note(at int64, passes bool) {
	d.all = append(d.all, at)
	if passes {
		d.passed = append(d.passed, at)
	}
}

// endBlock raises the deduplicator's time to the median of the block that has ended, and begins the block at the offset
// next. The median is taken over the records that pass where, so that where can exclude wrong clocks even if they are
// the majority. If few records pass, all records count: otherwise a single wrong clock could decide, and time would
// stand still while none pass.
func (d *Deduplicator) endBlock(next int64) {
	times := d.passed
	tooFewPassed := 8*int64(len(times)) < d.Block
	if tooFewPassed {
		times = d.all
	}
	slices.Sort(times)
	if len(times) > 0 {
		median := times[(len(times)-1)/2]
		d.time = max(d.time, median)
	}
	d.all = d.all[:0]
	d.passed = d.passed[:0]
	d.blockEnd = next + d.Block
	d.starts.add(mark{Start{next, d.time}, d.latest, d.stragglersEnd})
	d.stragglers.dropForgotten(next-d.Reach, d.Before(d.time))
	if d.Before(d.time) > d.swept { // so memory also shrinks when the rate falls
		d.sweep()
	}
}

// Expect makes the next calls of Check faster, if they are for these ids.
func (d *Deduplicator) Expect(ids []ID) { d.table.prefetch(ids) }

// Check returns the verdict on a row.
func (d *Deduplicator) Check(id ID, at int64) Verdict {
	oldest := d.Before(d.time) // The rows that are remembered since an earlier time are forgotten.
	switch {
	case d.table.has(id, at, oldest, d.Within):
		return Duplicate
	case at >= d.time: // All stragglers and all dropped rows are more than Within before this row.
		return First
	case d.repeatsStraggler(id, at):
		return Duplicate
	case at < oldest, d.dropped != stream.None && d.dropped >= d.Before(at):
		return Unchecked
	}
	return First
}

// Remembers reports whether a row repeats a remembered one that is no straggler. Unlike Check, it changes nothing, so it
// may be asked about the rows of another partition.
func (d *Deduplicator) Remembers(id ID, at int64) bool {
	return d.table.has(id, at, d.Before(d.time), d.Within)
}

func (d *Deduplicator) repeatsStraggler(id ID, at int64) bool {
	d.stragglers.dropForgotten(d.offset-d.Reach, d.Before(d.time))
	return d.stragglers.has(id, at, d.Within)
}

// Remember adds a row, whatever the verdict on it was.
func (d *Deduplicator) Remember(id ID, at int64) {
	row := entry{id: id, at: at, since: max(at, d.time)}
	d.latest = max(d.latest, row.since)
	if at < d.Before(d.time) {
		d.addStraggler(row, d.offset)
		d.stragglersEnd = d.offset + d.Reach + 1
		return
	}
	if d.table.full() {
		d.sweep()
	}
	d.table.add(row, d.Within)
}

func (d *Deduplicator) addStraggler(row entry, offset int64) {
	d.stragglers.add(row, offset, d.Within)
	if int64(len(d.stragglers.rows)) > d.Reach {
		d.dropped = max(d.dropped, d.stragglers.rows[0].at)
		d.stragglers.dropOldest()
	}
}

func (d *Deduplicator) sweep() {
	d.table.sweep(d.Before(d.time))
	d.swept = d.time
}

// DropOverdue frees the memory of the overdue rows in the table. A replay may drop other rows or none, and then finds
// duplicates among the rows that were Unchecked, or the other way round.
func (d *Deduplicator) DropOverdue() {
	d.dropped = max(d.dropped, d.table.expireOverdue(d.Before(d.time)))
	d.sweep()
}

// Behind returns how far a time is behind the deduplicator's, ns.
func (d *Deduplicator) Behind(at int64) int64 { return int64(min(uint64(d.time-at), 1<<62)) }

// Held returns how many rows were remembered when the forgotten ones were last dropped. Up to as many
// again may have come since. Overdue rows and stragglers are not counted.
func (d *Deduplicator) Held() int64 { return int64(d.table.kept - d.table.overdue) }

// Overdue is like Held for the overdue rows. Stragglers have their own limit, and are not counted.
func (d *Deduplicator) Overdue() int64 { return int64(d.table.overdue) }

// StartFor returns where a deduplicator has to start whose verdicts are to be right from an offset on. known is a
// start for an earlier offset, and is returned if this deduplicator has no later one.
func (d *Deduplicator) StartFor(offset int64, known Start) Start {
	s, ok := d.starts.find(offset, d.Rules)
	if ok && s.Offset > known.Offset {
		return s
	}
	return known
}
