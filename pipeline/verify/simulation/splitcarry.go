package simulation

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
)

// This file finds the carry that a worker continues if the offsets of a shard are split over several commits.
//
// Suppose that a new spec has committed partition 0, but not yet partition 1, and that no window has closed since.
// The two checkpoints then point to the carries of two specs, and both are right at the same committed-through. The
// next worker may continue either of them. The judge looks which one it has loaded, and expects the results of that.

// storedCarry is the carry that the last commit of a partition points to.
type storedCarry struct {
	script  *script // with the spec that made the commit; nil if there is none
	closed  int64
	pointer state.Pointer
	history history
}

// takesOverInParts reports whether a shard can have the commits of two specs at once. That is so if commits are split,
// and if a new rollup makes the first commit, since that leaves out the partitions without new records.
func (s *script) takesOverInParts() bool {
	return s.next != nil && (s.offsets > 0 || !slices.Equal(s.spec.Rollups, s.next.Rollups))
}

// storeCarry notes the shard's history after a commit that includes a partition.
func (l *shardModel) storeCarry(b *partitionModel, metadata string, at int64) {
	k, _ := checkpoint.DecodeCheckpoint(metadata, at)
	_, pointer := k.Carried()
	b.carry = storedCarry{script: l.script, closed: l.closed, pointer: pointer, history: l.history.clone()}
}

// noteCarries notes which carry a session has loaded for each shard whose commits are of two specs.
func (w *world) noteCarries(s *session, positions []checkpoint.Position) {
	if !w.script.takesOverInParts() {
		return
	}
	for size, j := range w.referee.sizesOf(s) {
		for i := range positions {
			pos := positions[i].Sizes()[size]
			if l := j.ledger(pos.Partition); pos.Carry != nil && len(s.cursorsOf(l)) == 0 {
				s.carries[l] = j.loadedCarry(l, pos.Carry.Chain.Pointer)
			}
		}
	}
}

func (s *session) cursorsOf(l *shardModel) []*cursor {
	return slices.DeleteFunc(slices.Clone(s.cursors), func(c *cursor) bool { return l.book(c.id) == nil })
}

// loadedCarry returns the history that follows from loading a pointer, which is zero if nothing was loaded. It
// returns nil if that is no choice of the worker's, and the shard's own history holds.
func (j *judge) loadedCarry(l *shardModel, loaded state.Pointer) history {
	var latest []storedCarry
	for _, b := range l.books {
		b.committed = b.begun || b.replaced
		if b.committed && b.carry.script != nil && b.carry.closed == l.closed {
			latest = append(latest, b.carry)
		}
	}
	if !slices.ContainsFunc(latest, func(c storedCarry) bool { return c.script != latest[0].script }) {
		return nil
	}
	for _, c := range latest {
		model := *l
		model.history = c.history.clone()
		j.forgetHistory(&model, c.script)
		isEmpty := c.pointer.IsZero() || len(model.history) == 0
		if c.pointer == loaded || loaded.IsZero() && isEmpty {
			return model.history
		}
	}
	return nil
}

func (h history) clone() history {
	all := history{}
	for column, groups := range h {
		all[column] = maps.Clone(groups) // the series of a group are replaced, not changed
	}
	return all
}
