package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out where the sources of another version of the spec are in this one. Stored state refers to a source
// by its position in the spec, which changes when sources are reordered, inserted or removed. What stays the same is
// the topics: a source continues another one if it reads a topic that the other one has read.

// SourceRules are what Locate has to know about the sources of a plan. They may be zero.
type SourceRules struct {
	Spec *spec.Pipeline
	Of   func(topic string) (int, bool) // the source of a topic

	// PositionOf returns the position at which the source of a topic would have a stored Identity.Frame. It reports
	// false if that frame has other groups, series, event times or windows.
	PositionOf func(topic string, frame uint32) (int, bool)
}

func (s SourceRules) several() bool { return s.Spec != nil && len(s.Spec.Sources) > 1 }

// Move says that the source at position To continues the one that another version had at position From.
type Move struct{ From, To int }

// Moves has a Move for each source that is known to continue another one, also if its position is the same.
type Moves []Move

// Destinations returns the sources that continue the one at a stored position. If nothing is known about that one, it
// is continued by the source that has its position now, unless that continues another. So a series goes on when its
// topic is replaced by a new one.
func (all Moves) Destinations(from int) (to []int) {
	for _, m := range all {
		if m.From == from {
			to = append(to, m.To)
		}
	}
	if to == nil && !slices.ContainsFunc(all, func(m Move) bool { return m.To == from }) {
		return []int{from}
	}
	return to
}

// moveOf returns how the source of a topic has moved since a commit. Only a commit with an Identity can tell.
func (p Rules) moveOf(topic string, k *Checkpoint) (Move, bool) {
	if p.Sources.Spec == nil || k.Identity() == (Identity{}) {
		return Move{}, false
	}
	from, ok := p.Sources.PositionOf(topic, k.Identity().Frame)
	to, _ := p.Sources.Of(topic)
	return Move{from, to}, ok
}

// carryMoves returns, by shard, the moves since the version that stored its last carry.
func (p Rules) carryMoves(committed map[stream.Partition]Committed, last map[string]*Checkpoint) map[string]Moves {
	moves := map[string]Moves{}
	add := func(shard string, m Move) {
		if !slices.Contains(moves[shard], m) {
			moves[shard] = append(moves[shard], m)
		}
	}
	for id, c := range committed {
		shard := p.Shard(id)
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || last[shard] == nil || k.Settings.topicsHash() != last[shard].Settings.topicsHash() {
			continue // the commit of a topic that was left out for a while may have other positions than the carry
		}
		if m, ok := p.moveOf(id.Topic, &k); ok {
			add(shard, m)
		}
	}
	// The hash of the topics also tells where the sources are that have no commits in the shard.
	orders := map[uint32][]int{p.Settings.topicsHash(): p.ownOrder()}
	for shard, k := range last {
		order, ok := orders[k.Settings.topicsHash()]
		if !ok {
			order = storedOrder(p.Sources.Spec, k.Settings)
			orders[k.Settings.topicsHash()] = order
		}
		if order == nil && moves[shard] == nil {
			order = p.ownOrder()
		}
		for from, to := range order {
			add(shard, Move{from, to})
		}
		slices.SortFunc(moves[shard], func(a, b Move) int { return slices.Compare([]int{a.From, a.To}, []int{b.From, b.To}) })
	}
	return moves
}

func (p Rules) ownOrder() []int {
	order := make([]int, len(p.Sources.Spec.Sources))
	for i := range order {
		order[i] = i
	}
	return order
}

// splitSources returns the partitions whose state cannot continue because the topics of their former source are now
// in several sources of one shard. Snapshots and the carry list the fields with operations by source, and not by
// topic. Each of the new sources would inherit all of these fields, and results would have each of them twice.
func (p Rules) splitSources(commits map[stream.Partition]*Checkpoint) map[stream.Partition]bool {
	if len(p.Sources.Spec.Operations) == 0 {
		return nil
	}
	type former struct {
		shard    string
		topics   uint32
		position int
	}
	formerOf, destinations := map[stream.Partition]former{}, map[former][]int{}
	for id, k := range commits {
		m, ok := p.moveOf(id.Topic, k)
		if !ok {
			continue
		}
		source := former{p.Shard(id), k.Settings.topicsHash(), m.From}
		formerOf[id] = source
		if !slices.Contains(destinations[source], m.To) {
			destinations[source] = append(destinations[source], m.To)
		}
	}
	split := map[stream.Partition]bool{}
	for id, source := range formerOf {
		split[id] = len(destinations[source]) > 1
	}
	return split
}
