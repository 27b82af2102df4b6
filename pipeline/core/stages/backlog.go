package stages

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file makes marks for the results that are already in a sink, from a first reading of their timestamps.
//
// The watermark at an offset is the earliest time of all results from there on. If three blocks of results have the
// earliest times 10, 40 and 30, and the mark at their end has reached 50, then the blocks begin with the watermarks 10,
// 30 and 30. This holds for any number of shards, even if one of them was silent for weeks.

// backlogMarks is about the largest number of marks that a Backlog makes.
const backlogMarks = 4096

// Backlog collects the times of the results that lie before a mark.
type Backlog struct {
	end       Mark
	stop      int64
	blockSize int64  // in offsets
	blocks    []Mark // the first offset and the earliest time of each block

	latestLive    int64            // the latest window end of the results that no backfill has written, or None
	latestByShard map[string]int64 // the latest window end of each shard of the first stage
	// Repeats counts the results that go back to earlier windows, and have no label that explains it.
	Repeats int64
}

// NewBacklog begins a backlog that reaches from an offset to a mark. stop is the offset at which a run under
// --until-end stops reading, or None. A block begins there, so that the run closes all the windows that it can.
func NewBacklog(from, stop int64, end Mark) *Backlog {
	b := &Backlog{
		end:           end,
		stop:          stop,
		blockSize:     (end.Offset-from)/backlogMarks + 1,
		latestLive:    stream.None,
		latestByShard: map[string]int64{},
	}
	b.beginBlock(from)
	return b
}

// Result is a record of which the headers say where it belongs.
type Result struct {
	Offset          int64
	Time, WindowEnd int64
	Shard           string
	Backfilled      bool
	Rewrite         stream.Rewrite
	Withdrawn       bool // it is a tombstone
}

// AddResult is like Add, but keeps no window open for a record that replaces an earlier result.
//
//	the record                                                          keeps its window open
//	is labelled as the first of its window                              yes
//	withdraws a result, or a backfill has labelled it as a repeat       no, since it is not counted
//	goes back to a window that its shard had passed                     no
//	is from a backfill, and goes back behind any live result            no
//	is anything else                                                    yes
//
// The third and the fourth row are for releases up to 0.5.0, which wrote no labels, so that both results would be counted.
// A first stage that starts over labels all windows up to the last one in its sink, including those that a slow shard
// had never written. These are not counted either, but their windows have to stay open to get the warning.
func (b *Backlog) AddResult(r Result) {
	if r.Rewrite == stream.RewritesNothing {
		b.Add(r.Offset, r.Time)
		return
	}
	if r.Withdrawn || r.Backfilled && r.Rewrite.Repeats() {
		return
	}
	latest, known := b.latestByShard[r.Shard]
	behindOwnShard := known && r.WindowEnd < latest
	behindLiveRun := r.Backfilled && r.WindowEnd <= b.latestLive
	if behindOwnShard || behindLiveRun {
		if !r.Rewrite.Repeats() {
			b.Repeats++
		}
		return
	}
	b.latestByShard[r.Shard] = r.WindowEnd
	if !r.Backfilled {
		b.latestLive = max(b.latestLive, r.WindowEnd)
	}
	b.Add(r.Offset, r.Time)
}

// Add notes a record. The offsets must ascend.
func (b *Backlog) Add(offset, eventTime int64) {
	b.splitAtStop(offset)
	if offset-b.lastBlock().Offset >= b.blockSize {
		b.beginBlock(offset)
	}
	block := b.lastBlock()
	block.Reached = min(block.Reached, eventTime)
}

// AddUnknown notes records that cannot be read. They may be of any window, so none closes before them.
func (b *Backlog) AddUnknown(offset int64) { b.Add(offset, stream.None) }

// Marks returns the marks of the backlog in the order of their offsets. The last one is the mark at its end.
func (b *Backlog) Marks() []Mark {
	b.splitAtStop(b.end.Offset - 1)
	earliest := b.end.Reached
	for i, block := range slices.Backward(b.blocks) {
		earliest = min(earliest, block.Reached)
		b.blocks[i].Progress = Busy(earliest)
	}
	rising := slices.CompactFunc(b.blocks, func(x, y Mark) bool { return x.Reached == y.Reached })
	return append(rising, b.end)
}

// splitAtStop begins a block at the stop, once an offset has come that far.
func (b *Backlog) splitAtStop(offset int64) {
	if b.stop != stream.None && b.lastBlock().Offset < b.stop && b.stop <= offset {
		b.beginBlock(b.stop)
	}
}

func (b *Backlog) beginBlock(offset int64) {
	block := b.end
	block.Offset = offset
	block.Reached = math.MaxInt64
	b.blocks = append(b.blocks, block)
}

func (b *Backlog) lastBlock() *Mark { return &b.blocks[len(b.blocks)-1] }
