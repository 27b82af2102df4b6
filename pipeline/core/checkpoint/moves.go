package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds out where the sources of another version of the spec are in this one.
//
// Stored state refers to a source by its position, which in this file means its index in the spec's list of sources.
// That changes when sources are reordered, inserted or removed. What stays the same is the topics: a source continues
// another one if it reads a topic that the other one has read. For example, if the sources [a, b] become [c, a, b],
// the moves are 0 to 1 and 1 to 2, and c continues nothing.
//
// A commit has two clues. Its Identity.Frame is one hash of the groups, series, event time, windows and position of the
// partition's source. Its hash of topics covers which topics each source reads, in the order of the sources.
//
// A shard is the set of partitions that are aggregated together. Its series state, or carry, is the last sample of each
// series, and all sources of the shard share it.

// SourceRules are what Locate has to know about the sources of a plan. They may be zero.
type SourceRules struct {
	Spec *spec.Pipeline
	// Of returns the position of the source that reads a topic, and false if none does.
	Of func(topic string) (int, bool)

	// PositionOf returns the position at which the source of a topic would have a stored Identity.Frame. It reports
	// false if that frame has other groups, series, event times or windows.
	PositionOf func(topic string, frame uint32) (int, bool)
}

// several reports whether the spec has more than one source.
func (s SourceRules) several() bool { return s.Spec != nil && len(s.Spec.Sources) > 1 }

// Move says that the source at position To continues the one that another version had at position From.
type Move struct{ From, To int }

// Moves has a Move for each source that is known to continue another one, even if its position is the same.
type Moves []Move

// Destinations returns the positions of the sources that continue the one at a stored position. If nothing is known
// about that one, it is continued by the source that has its position now, unless that continues another. So a series
// goes on when its topic is replaced by a new one.
func (moves Moves) Destinations(from int) []int {
	var destinations []int
	for _, m := range moves {
		if m.From == from {
			destinations = append(destinations, m.To)
		}
	}
	if destinations != nil {
		return destinations
	}
	positionIsTaken := slices.ContainsFunc(moves, func(m Move) bool { return m.To == from })
	if positionIsTaken {
		return nil
	}
	return []int{from}
}

// moveOf returns how the source of a topic has moved since the commit with the checkpoint k. It reports false if the
// commit has no Identity, or if the source has other groups, series, event times or windows now.
func (r Rules) moveOf(topic string, k *Checkpoint) (Move, bool) {
	if r.Sources.Spec == nil || k.Identity() == (Identity{}) {
		return Move{}, false
	}
	from, sameFrame := r.Sources.PositionOf(topic, k.Identity().Frame)
	to, _ := r.Sources.Of(topic)
	return Move{From: from, To: to}, sameFrame
}

// carryMoves returns, by shard, the sorted moves since the version that stored the shard's latest carry. last has, by
// shard, the checkpoint that points to that carry.
func (r Rules) carryMoves(committed map[stream.Partition]Committed, last map[string]*Checkpoint) map[string]Moves {
	moves := map[string]Moves{}
	add := func(shard string, m Move) {
		if !slices.Contains(moves[shard], m) {
			moves[shard] = append(moves[shard], m)
		}
	}

	// Each commit tells where the source of its own topic was.
	for p, c := range committed {
		shard := r.Shard(p)
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || last[shard] == nil {
			continue
		}
		// The commit of a topic that was left out for a while may have other positions than the carry.
		if k.Settings.topicsHash() != last[shard].Settings.topicsHash() {
			continue
		}
		if m, ok := r.moveOf(p.Topic, &k); ok {
			add(shard, m)
		}
	}

	// The hash of topics also tells where the sources are that have no commits in the shard. An order has the present
	// position of each stored source, or is nil if that cannot be found. The search is slow, so orders caches it.
	orders := map[uint32][]int{r.Settings.topicsHash(): r.ownOrder()}
	for shard, k := range last {
		order, cached := orders[k.Settings.topicsHash()]
		if !cached {
			order = storedOrder(r.Sources.Spec, k.Settings)
			orders[k.Settings.topicsHash()] = order
		}
		if order == nil && moves[shard] == nil { // Without any clue, the sources are taken to be where they were.
			order = r.ownOrder()
		}
		for from, to := range order {
			add(shard, Move{From: from, To: to})
		}
		slices.SortFunc(moves[shard], func(a, b Move) int {
			return slices.Compare([]int{a.From, a.To}, []int{b.From, b.To})
		})
	}
	return moves
}

// ownOrder returns the order in which no source has moved: 0, 1, 2 and so on.
func (r Rules) ownOrder() []int {
	order := make([]int, len(r.Sources.Spec.Sources))
	for i := range order {
		order[i] = i
	}
	return order
}

// splitSources maps a partition to true if its state cannot continue, because the topics of its former source are now
// in several sources of one shard. Snapshots and the carry list the fields with operations by source, and not by
// topic. Each of the new sources would inherit all of these fields, and results would have each of them twice. A spec
// without operations has no such fields.
func (r Rules) splitSources(commits map[stream.Partition]*Checkpoint) map[stream.Partition]bool {
	if len(r.Sources.Spec.Operations) == 0 {
		return nil
	}
	// formerSource is a source of another version, within one shard. The hash of topics tells the versions apart.
	type formerSource struct {
		shard      string
		topicsHash uint32
		position   int
	}
	formerOf := map[stream.Partition]formerSource{}
	destinations := map[formerSource][]int{} // the positions of the sources that have its topics now
	for p, k := range commits {
		m, ok := r.moveOf(p.Topic, k)
		if !ok {
			continue
		}
		source := formerSource{shard: r.Shard(p), topicsHash: k.Settings.topicsHash(), position: m.From}
		formerOf[p] = source
		if !slices.Contains(destinations[source], m.To) {
			destinations[source] = append(destinations[source], m.To)
		}
	}
	split := map[stream.Partition]bool{}
	for p, source := range formerOf {
		split[p] = len(destinations[source]) > 1
	}
	return split
}
