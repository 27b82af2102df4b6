package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// keeper holds the state of a shard that no replay can rebuild: the carry, which has the last sample of each
// series before the first undecided window. That sample may be older than anything in the source. So the carry
// goes to the state topic with each commit that changes it, and the checkpoints point to it.
//
// Listing results changes the table. These changes are kept when their commit has succeeded, and are
// discarded before the next attempt otherwise.
type keeper struct {
	shard        *shard
	table        *carry.Table
	tableThrough int64 // the committed-through at which the table is right
	restored     bool
	chain        state.Chain // that has the committed table
	nextChain    state.Chain // of the commit that is being made
	needsBase    bool        // the next commit needs a new base
}

func newKeeper(s *shard) *keeper {
	return &keeper{shard: s, table: carry.New(), tableThrough: stream.None}
}

// restore takes the stored carry, unless the worker has it already. It has if it kept a partition of the
// shard, since nobody else could commit.
func (k *keeper) restore(pos checkpoint.Position) {
	if c := pos.Carry; c != nil && (!k.restored || c.Closed > k.tableThrough) {
		k.table, k.tableThrough, k.restored, k.chain, k.needsBase = c.Table, c.Closed, true, c.Chain, c.Rewrite
	}
}

// changes returns what a commit writes to the state topic: a base, a delta or nothing. Its results are listed
// by now. A commit without results changes nothing, though an aborted one before it may have.
func (k *keeper) changes(hasResults bool, log state.Extent, now int64) []state.Link {
	if !hasResults {
		k.table.Discard()
	}
	var link state.Link
	switch k.nextChain = k.chain; {
	case k.needsBase || k.table.Changed() && k.chain.WantsBase(log, now):
		k.nextChain, link = state.Begin(k.table.Base(), log, now)
	case k.table.Changed():
		k.nextChain, link = k.chain.Extend(k.table.Delta())
	default:
		return nil
	}
	return []state.Link{link}
}

// keepChanges keeps what a commit has changed, once it has succeeded.
func (k *keeper) keepChanges() {
	k.table.Keep()
	k.chain, k.tableThrough, k.needsBase = k.nextChain, k.shard.committedThrough, false
	k.expire(k.shard.plan.MaxGap / 4)
}

// expire drops the series that no window needs any more. slack saves doing so for each window.
func (k *keeper) expire(slack int64) {
	if s := k.shard; s.committedThrough != stream.None {
		if start := s.plan.Undecided(s.committedThrough); start > stream.None+s.plan.DifferenceGap {
			k.table.Expire(start-s.plan.DifferenceGap, start-s.plan.MaxGap, slack)
		}
	}
}

// renew has all partitions commit a new base, before retention removes the old one.
func (k *keeper) renew(log state.Extent, now int64) {
	if k.needsBase || !k.chain.Aged(log, now) {
		return
	}
	k.needsBase = true
	for _, p := range k.shard.partitions {
		p.lastCommit.own, p.lastCommit.metadata = false, ""
	}
}

// carried is how many values and series are kept. If tight is set, it first drops all that no window needs.
func (k *keeper) carried(tight bool) (int64, int) {
	if tight {
		k.table.Discard()
		k.expire(0)
	}
	return k.table.Size(), len(k.table.Series())
}

// checkKeepers renews what is old. It ends the pipeline if the series of its shards take more than
// max_samples: forgetting some would lose their increases. Those that have long been silent have a limit of their own.
func (z *Size) checkKeepers() error {
	if !z.plan.Carries {
		return nil
	}
	for _, t := range z.shards {
		t.keeper.renew(z.stateTopic, z.now)
	}
	size, series := z.carried(false)
	if size > z.plan.MaxSamples {
		size, series = z.carried(true)
	}
	if size <= z.plan.MaxSamples {
		return nil
	}
	return stream.Stopf("the last samples of %d series take %d values, more than max_samples (%d, of 8 bytes each): raise max_samples, "+
		"or shorten max_gap, after which a silent series is forgotten", series, size, z.plan.MaxSamples)
}

// carried is how many values and series the carry of all shards has.
func (z *Size) carried(tight bool) (size int64, series int) {
	for _, t := range z.shards {
		values, n := t.keeper.carried(tight)
		size, series = size+values, series+n
	}
	return size, series
}
