package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file stores and restores the series state, or carry, and limits its memory.
//
// A series is the samples of one counter or gauge. The carry of a shard, which is the set of partitions whose records
// are aggregated together, has the last sample of each series before the first window that is not final. Windows are
// final if they end by the event time committed-through. Such a sample may be older than anything in the source topic,
// so reading records again cannot rebuild the carry. Instead, each commit that changes the carry first writes it to the
// state topic, and the checkpoints in the commit point to it.
//
// The state topic has the carry as a chain of links: a base with the whole table, and then a delta for each commit.
// A commit goes through these steps:
//
//  1. Listing its results changes the table, provisionally (carrying.go).
//  2. changes returns the link that has to be written, and sets nextChain, to which the checkpoints point.
//  3. If the commit succeeds, keepChanges makes all this permanent. Otherwise, the changes of the table are discarded
//     before the next attempt.
//
// Each parameter stateTopic is the range of offsets that the state topic has, and now is the clock time in ns.
// plan.MaxGap is max_gap, for which a value holds and a group is known. plan.DifferenceGap is how long a series is
// remembered, and is at least as long. Both are in ns.

// keeper holds the carry of one shard.
type keeper struct {
	shard *shard
	table *carry.Table
	// tableThrough is the committed-through time that the table belongs to, leaving aside its provisional changes. It
	// is None in a new keeper.
	tableThrough int64
	// restored is set once the table has been taken from an assigned partition.
	restored bool
	// chain is where the state topic has the committed table.
	chain state.Chain
	// nextChain is the chain of the commit that is being made. It equals chain if that commit writes no link.
	nextChain state.Chain
	// needsBase is set if the next commit has to write a new base, even if the table has not changed.
	needsBase bool
}

func newKeeper(s *shard) *keeper {
	return &keeper{shard: s, table: carry.New(), tableThrough: stream.None}
}

// restore takes the stored carry that comes with an assigned partition, unless the keeper has one that is at least as
// recent. That is the case if the worker has kept another partition of the shard, since nobody else could commit then.
func (k *keeper) restore(pos checkpoint.Position) {
	stored := pos.Carry
	if stored == nil {
		return
	}
	storedThrough := stored.CommittedThrough
	if k.restored && storedThrough <= k.tableThrough {
		return
	}
	k.table = stored.Table
	k.tableThrough = storedThrough
	k.restored = true
	k.chain = stored.Chain
	k.needsBase = stored.Rewrite // It is set if no delta can be added to the stored chain.
}

// changes returns what the commit that is being made writes to the state topic: a base, a delta or nothing. The results
// of the commit must have been listed by now, and hasResults says whether the shard has any, including those that
// having and top leave out.
func (k *keeper) changes(hasResults bool, stateTopic state.Extent, now int64) []state.Link {
	if !hasResults {
		// A commit without results changes nothing, but the table may still have the changes of an aborted one.
		k.table.Discard()
	}
	// A chain wants a new base if it has none, if its deltas have outgrown the base, if its links are spread over too
	// many offsets, or if it has aged (see renew).
	var link state.Link
	switch {
	case k.needsBase || (k.table.Changed() && k.chain.WantsBase(stateTopic, now)):
		k.nextChain, link = state.Begin(k.table.Base(), stateTopic, now)
	case k.table.Changed():
		k.nextChain, link = k.chain.Extend(k.table.Delta())
	default:
		k.nextChain = k.chain
		return nil
	}
	return []state.Link{link}
}

// keepChanges makes the changes of a commit permanent. It is called when the commit has succeeded, and the shard's
// committed-through has been raised.
func (k *keeper) keepChanges() {
	k.table.Keep()
	k.chain = k.nextChain
	k.tableThrough = k.shard.committedThrough
	k.needsBase = false
	k.expire(k.shard.plan.MaxGap / 4)
}

// expire drops the series that no window needs any more, because their last sample is more than DifferenceGap before
// the first window that is not final. Those whose last sample is more than MaxGap before it are marked as silent.
//
// That takes a walk through all series. To save doing so for each window, nothing happens until event time has advanced
// by the duration slack since the last walk.
func (k *keeper) expire(slack int64) {
	s := k.shard
	if s.committedThrough == stream.None {
		return
	}
	start := s.plan.EarliestOpenStart(s.committedThrough)
	if start <= stream.None+s.plan.DifferenceGap { // The subtractions below could overflow.
		return
	}
	k.table.Expire(start-s.plan.DifferenceGap, start-s.plan.MaxGap, slack)
}

// renew asks for a new base if the old one is a day old, so that retention does not remove it, or if the state topic
// has lost it. All partitions are committed again, so that their checkpoints point to the new base.
func (k *keeper) renew(stateTopic state.Extent, now int64) {
	if k.needsBase || !k.chain.Aged(stateTopic, now) {
		return
	}
	k.needsBase = true
	for _, p := range k.shard.partitions {
		p.commitAgain()
	}
}

// shrink drops all that no window needs right now, without the slack that expire is normally given.
func (k *keeper) shrink() {
	k.table.Discard() // A table can expire series only while it has no provisional changes.
	k.expire(0)
}

// checkKeepers renews each stored carry that has aged. It pauses the largest shard if the series of all together take
// more than max_samples, because forgetting some of them would lose their increases. Series that have long been silent
// do not count, since they have a limit of their own.
func (size *Size) checkKeepers() error {
	if !size.plan.Carries {
		return nil // Its shards have no keepers.
	}
	for _, s := range size.shards {
		s.keeper.renew(size.stateTopic, size.now)
	}
	values, series := size.carrySize()
	if values > size.plan.MaxSamples {
		for _, s := range size.shards {
			s.keeper.shrink()
		}
		values, series = size.carrySize()
	}
	if values <= size.plan.MaxSamples {
		return nil
	}
	err := stream.Stopf("remembering the last samples of %d series takes %d values, which exceeds the memory limit "+
		"max_samples (%d values of 8 bytes). Raise max_samples, or shorten max_gap so that silent series are "+
		"forgotten sooner",
		series, values, size.plan.MaxSamples)
	return size.pauseLargest(err, func(s *shard) int64 { return s.keeper.table.Size() })
}

// carrySize returns how many values of 8 bytes the carry of all shards takes, and how many series it has. It leaves out
// the paused shards, whose memory is about to be freed.
func (size *Size) carrySize() (values int64, series int) {
	for _, s := range size.shards {
		if s.paused != nil {
			continue
		}
		values += s.keeper.table.Size()
		series += len(s.keeper.table.Series())
	}
	return values, series
}
