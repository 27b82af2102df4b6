package stages

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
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

	latestLive       int64            // the latest time of the results that no backfill has written, or None
	latestBackfilled map[string]int64 // the latest time of the others, by shard of the first stage
}

// NewBacklog begins a backlog that reaches from an offset to a mark. stop is the offset at which a run under
// --until-end stops reading, or None. A block begins there, so that the run closes all the windows that it can.
func NewBacklog(from, stop int64, end Mark) *Backlog {
	b := &Backlog{
		end:              end,
		stop:             stop,
		blockSize:        (end.Offset-from)/backlogMarks + 1,
		latestLive:       stream.None,
		latestBackfilled: map[string]int64{},
	}
	b.beginBlock(from)
	return b
}

// Add notes a result. The offsets must ascend.
func (b *Backlog) Add(offset, eventTime int64) {
	b.latestLive = max(b.latestLive, eventTime)
	b.add(offset, eventTime)
}

// AddBackfilled notes a result that a backfill has written. shard is its aggrun-shard header.
//
// The result is ignored if it goes back in time, and so is usually late for the second stage. It may replace an earlier
// result, and keeping its window open would count both.
func (b *Backlog) AddBackfilled(offset, eventTime int64, shard string) {
	latest, known := b.latestBackfilled[shard]
	if eventTime <= b.latestLive || known && eventTime < latest {
		return
	}
	b.latestBackfilled[shard] = eventTime
	b.add(offset, eventTime)
}

func (b *Backlog) add(offset, eventTime int64) {
	b.splitAtStop(offset)
	if offset-b.lastBlock().Offset >= b.blockSize {
		b.beginBlock(offset)
	}
	block := b.lastBlock()
	block.Reached = min(block.Reached, eventTime)
}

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
