package checkpoint

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/unique"
)

// This file says where the filter of source.unique starts. It needs the rows that it remembers at the first
// offset which windows read, so it starts earlier than they do, unless a snapshot has these rows. One filter
// serves all window sizes, and each of them has a start for its own replay_from.

// UniqueStart returns where a filter starts whose verdicts are right from the replay_from of the commit on.
func (c *Checkpoint) UniqueStart() unique.Start {
	if start, label := unique.StartOf(c.Sections[SectionUnique]); label != 0 {
		return start
	}
	return unique.Start{Offset: c.Replay, Time: stream.None}
}

// FilterSection returns the SectionUnique of a filter that starts at an offset, and knows nothing of those before.
func FilterSection(rules unique.Rules, offset int64) string {
	return unique.Start{Offset: offset, Time: stream.None}.Section(rules.Label)
}

// HasFilter reports whether the snapshot of a position holds the filter that it needs.
func (pos *Position) HasFilter() bool {
	_, label := unique.StartOf(pos.Checkpoint.Sections[SectionUnique])
	return label != 0 && pos.Snapshot != nil && pos.Snapshot.Filter == label
}

// firstOffset is the first offset that a size needs, for its windows or for the filter.
func (pos *Position) firstOffset() int64 {
	if pos.HasFilter() || pos.Checkpoint.Sections[SectionUnique] == "" {
		return pos.Checkpoint.Replay
	}
	return min(pos.Checkpoint.UniqueStart().Offset, pos.Checkpoint.Replay)
}

// Earliest returns the position of the window size that reads from the earliest offset. Its filter serves the
// others too. Of several, it is the one whose filter is the most complete.
func (pos *Position) Earliest() *Position {
	lacks := func(size *Position) int64 {
		if size.HasFilter() {
			return -1
		}
		return size.firstOffset()
	}
	return slices.MinFunc(pos.Sizes(), func(a, b *Position) int {
		return cmp.Or(cmp.Compare(a.Checkpoint.Replay, b.Checkpoint.Replay), cmp.Compare(lacks(a), lacks(b)))
	})
}

func (p Rules) dedupRules(topic string) unique.Rules {
	if p.Unique == nil {
		return unique.Rules{}
	}
	return p.Unique(topic)
}

// locateDedupStarts gives each position a start for its filter. That of its commit holds, unless the commit has
// remembered other rows, or windows now begin earlier.
func (p Rules) locateDedupStarts(positions []Position, closed map[string]int64, bounds map[stream.Partition]Bounds, log Log) error {
	byOpen := map[int64][]*Position{} // by the first event time of the open windows
	for i := range positions {
		pos := &positions[i]
		k, rules := &pos.Checkpoint, p.dedupRules(pos.Topic)
		_, label := unique.StartOf(k.Sections[SectionUnique])
		if label != rules.Label || k.Replay < pos.replayWithoutSnapshot || pos.Takeover != nil && pos.Takeover.Fate == Recomputed {
			k.Sections[SectionUnique] = ""
		}
		open := k.Closed
		if ofShard, ok := closed[p.Shard(pos.Partition)]; ok {
			open = max(open, ofShard)
		}
		if open != stream.None {
			open = p.Undecided(open)
		}
		if rules.Label != 0 {
			byOpen[open] = append(byOpen[open], pos)
		}
	}
	for _, open := range slices.Sorted(maps.Keys(byOpen)) {
		if err := p.searchDedupStarts(byOpen[open], open, bounds, log); err != nil {
			return err
		}
	}
	return nil
}

// searchDedupStarts gives the positions that have no start one that is early enough for all rows with an event time
// from open on. What their filters do not see is earlier than anything that these rows can repeat.
func (p Rules) searchDedupStarts(positions []*Position, open int64, bounds map[stream.Partition]Bounds, log Log) error {
	byRules := map[unique.Rules][]*Position{}
	for _, pos := range positions {
		if rules := p.dedupRules(pos.Topic); rules.Label != 0 && pos.Checkpoint.Sections[SectionUnique] == "" {
			byRules[rules] = append(byRules[rules], pos)
		}
	}
	for rules, some := range byRules {
		at, err := p.searchEventTime(partitionsOf(some), max(rules.Before(open), 0), bounds, log)
		if err != nil {
			return err
		}
		for _, pos := range some {
			k := &pos.Checkpoint
			first := min(at[pos.Partition], k.Replay, k.Leads.firstOffset(rules.Before(open)))
			if first <= bounds[pos.Partition].Start { // a search cannot see what was removed
				first = 0
			}
			k.Sections[SectionUnique] = FilterSection(rules, rules.Align(first))
		}
	}
	return p.clampDedupStarts(positions, open, bounds, log)
}

// clampDedupStarts moves the starts of filters past the records that retention has removed. It notes where rows from
// open on may repeat one of these that has counted.
func (p Rules) clampDedupStarts(positions []*Position, open int64, bounds map[stream.Partition]Bounds, log Log) error {
	var cut []*Position
	for _, pos := range positions {
		k := &pos.Checkpoint
		if start, label := unique.StartOf(k.Sections[SectionUnique]); label != 0 && start.Offset < bounds[pos.Partition].Start && !pos.HasFilter() {
			start.Offset = bounds[pos.Partition].Start
			if k.Sections[SectionUnique] = start.Section(label); pos.Committed {
				cut = append(cut, pos)
			}
		}
	}
	if cut == nil {
		return nil
	}
	kept, err := log.AtTime(partitionsOf(cut), 0)
	for _, pos := range cut {
		removed, next := kept[pos.Partition].Time, open
		if removed == stream.None { // the log is empty
			removed, next = pos.Checkpoint.Largest, bounds[pos.Partition].End.Asked
		}
		pos.Forgot = removed >= p.dedupRules(pos.Topic).Before(next)
	}
	return err
}

func partitionsOf(positions []*Position) []stream.Partition {
	ids := make([]stream.Partition, len(positions))
	for i, pos := range positions {
		ids[i] = pos.Partition
	}
	return ids
}
