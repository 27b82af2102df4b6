package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file counts what waits for a commit. A shard is counted again only when something came
// for it, so that a step costs nothing for idle shards.

// pending is what waits for a commit, in one shard or in all shards of a size.
type pending struct {
	ready             bool            // the shard can be part of a commit
	hasNewPartition   bool            // a partition has no commit yet
	allRead           bool            // in a bounded run: all records that were there at the start are applied, or belong to a blocked shard
	results           int             // an estimate
	shardsWithResults int             // with results
	states            int             // groups that the commit frees, an estimate
	deadLetters       int             // dead letters
	blockedShards     int             // shards
	heldBlocked       windows.Holding // by blocked shards
	closedThrough     int64           // the largest closed-through of the shards in which something waits; None
}

// pendingWork counts what waits in a shard. A blocked shard has nothing for a commit.
func (s *shard) pendingWork() pending {
	if s.blocked != nil {
		return pending{blockedShards: 1, heldBlocked: s.heldInWindows(), allRead: s.bounded(), closedThrough: stream.None}
	}
	d := pending{ready: s.readyToCommit(), closedThrough: stream.None}
	results, states := s.kind.waiting()
	if results > 0 {
		d.closedThrough = s.closedThrough
	}
	if !d.ready {
		return d
	}
	d.results, d.states, d.allRead = results, states, true
	for _, p := range s.partitions {
		d.deadLetters += len(p.uncommitted.deadLetters)
		d.hasNewPartition = d.hasNewPartition || p.lastCommit.offset == stream.None
		d.allRead = d.allRead && p.atBound()
	}
	if d.deadLetters > 0 {
		d.closedThrough = s.closedThrough
	}
	return d
}

// readyToCommit reports whether every partition is here, and no committed record has to be read
// again.
func (s *shard) readyToCommit() bool {
	return s.hadAllPartitions && s.hasAllPartitions() && !s.replaying() && !slices.ContainsFunc(s.otherSizes, (*shard).replaying)
}

func (s *shard) replaying() bool { return slices.ContainsFunc(s.partitions, (*partition).replaying) }

// sumPending adds up what waits in all shards.
func (z *Size) sumPending() {
	all := pending{allRead: true, closedThrough: stream.None}
	for _, t := range z.shards {
		d := &t.pending
		all.hasNewPartition = all.hasNewPartition || d.hasNewPartition
		all.allRead = all.allRead && (d.allRead || t.partitionCount == 0)
		all.results += d.results
		if d.results > 0 {
			all.shardsWithResults++
		}
		all.states += d.states
		all.deadLetters += d.deadLetters
		all.blockedShards += d.blockedShards
		all.heldBlocked.Cells += d.heldBlocked.Cells
		all.heldBlocked.Values += d.heldBlocked.Values
		all.closedThrough = max(all.closedThrough, d.closedThrough)
	}
	z.pending = all
	z.store.SetBlocked(all.heldBlocked)
}

// heldInWindows is what the shard's open windows hold.
func (s *shard) heldInWindows() (h windows.Holding) {
	for _, p := range s.partitions {
		held := p.Holds()
		h.Cells += held.Cells
		h.Values += held.Values
	}
	return h
}
