package openwindows

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file finds the open windows that have records of a topic which is no longer read.

// topic is what the commits of one topic say.
type topic struct {
	checkpoint.Checkpoint // with the largest event time and committed-through of all partitions
	name                  string
}

func topicsOf(commits map[stream.Partition]checkpoint.Committed) (all []topic) {
	byName := map[string]topic{}
	for id, c := range commits {
		k, err := checkpoint.DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || c.Offset < 0 {
			continue
		}
		if known, ok := byName[id.Topic]; ok {
			k.Largest, k.CommittedThrough = max(k.Largest, known.Largest), max(k.CommittedThrough, known.CommittedThrough)
		}
		byName[id.Topic] = topic{k, id.Topic}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		all = append(all, byName[name])
	}
	return all
}

// through is the end of the last window that has records up to an event time.
func (z size) through(largest int64) int64 {
	if largest == stream.None {
		return stream.None
	}
	return z.LastEnd(z.Pane(largest))
}

func (z size) leavers(commits map[stream.Partition]checkpoint.Committed, reads func(string) bool) (all []Cost) {
	if z.Spec.Window.Kind() != spec.KindClock || len(commits) == 0 {
		return nil
	}
	topics := topicsOf(commits)
	left := slices.DeleteFunc(slices.Clone(topics), func(t topic) bool { return reads(t.name) })
	goesOn := map[string]bool{} // by shard, also if another worker has it
	for _, t := range topics {
		if reads(t.name) && z.Spec.Shard != spec.ShardPartition {
			goesOn[z.Sink(t.name)] = true
		}
	}
	var shared, alone windows
	var sharers, loners []string
	for _, t := range left {
		through := z.through(t.Largest)
		if sink, ok := z.sharedSink(t); ok && through > z.closed[sink] {
			shared.add(sink, z.closed[sink], through)
			sharers = append(sharers, t.name)
		} else if !ok && !goesOn[sink] && through > t.CommittedThrough && z.Snapshots.Enabled && z.isDropping(t) {
			alone.add(z.Sink(t.name), t.CommittedThrough, through)
			loners = append(loners, t.name)
		}
	}
	if shared.exist() {
		all = append(all, z.cost(finding.WindowsPartial, shared, "%s %s written without the records of %s, which %s no longer read%s",
			z.name(shared), verb(z.isOne(shared), "is", "are"), list(sharers), verb(len(sharers) == 1, "is", "are"), z.keepUntil(sharers, shared)))
	}
	if alone.exist() {
		all = append(all, z.cost(finding.WindowsPartial, alone, "%s %s never written for %s, which %s no longer read%s",
			z.name(alone), verb(z.isOne(alone), "is", "are"), list(loners), verb(len(loners) == 1, "is", "are"), z.keepUntil(loners, alone)))
	}
	return append(all, z.deleted(topics, reads)...)
}

// sharedSink returns the sink of a topic that has left, if other topics still go there. The numbered parts of a sink's
// name cannot be told for a topic that no source matches. But the topics of a shard are committed together.
func (z size) sharedSink(t topic) (string, bool) {
	if z.Spec.Shard == spec.ShardPartition {
		return "", false
	}
	if _, ok := z.closed[z.Sink(t.name)]; ok || !stream.Captures.MatchString(z.Spec.Sink.Topic) {
		return z.Sink(t.name), ok
	}
	for _, pos := range z.positions {
		if k := &pos.Checkpoint; t.ShardTopics().Count > 0 && k.ShardTopics().Sink == t.ShardTopics().Sink {
			return z.Sink(pos.Topic), true
		}
	}
	return "", false
}

// isDropping reports whether it is this start that takes a topic out of the spec. Its commits stay for days.
func (z size) isDropping(t topic) bool {
	return slices.ContainsFunc(z.positions, func(pos *checkpoint.Position) bool {
		return changes(pos) && pos.Checkpoint.Settings == t.Settings && slices.Contains(pos.Takeover.Changed, specfields.HashTopics)
	})
}

// keepUntil advises how to get the windows whole, unless the spec still has the topics: then they were deleted.
func (z size) keepUntil(topics []string, w windows) string {
	if !slices.ContainsFunc(topics, func(name string) bool { _, matches := z.SourceOf(name); return !matches }) {
		return ""
	}
	return ". To avoid that, keep " + verb(len(topics) == 1, "it", "them") + " in the source until " +
		verb(z.isOne(w), "that window is", "these windows are") + " written, after " + z.moment(w.through+z.Grace)
}

// vanished counts, by sink, the topics that have left no commits: brokers remove those of a deleted topic. The
// checkpoints of the other topics say how many their shard had. through has the end of the last window with records of
// these others.
func (z size) vanished(topics []topic, reads func(string) bool) (counts map[string]int, through map[string]int64) {
	had := map[string]checkpoint.ShardTopics{}
	for _, pos := range z.positions {
		if sink, of := z.Sink(pos.Topic), pos.Checkpoint.ShardTopics(); of.Count > had[sink].Count {
			had[sink] = of
		}
	}
	found := map[string]int{}
	through = map[string]int64{}
	for _, t := range topics {
		sink := z.Sink(t.name)
		if !reads(t.name) {
			if sink, _ = z.sharedSink(t); t.ShardTopics() != had[sink] { // it has left earlier
				continue
			}
		}
		found[sink]++
		through[sink] = max(through[sink], z.through(t.Largest))
	}
	counts = map[string]int{}
	for sink, of := range had {
		if of.Count > found[sink] {
			counts[sink] = of.Count - found[sink]
		}
	}
	return counts, through
}

// deleted names the open windows that lack the topics which have vanished.
func (z size) deleted(topics []topic, reads func(string) bool) []Cost {
	counts, through := z.vanished(topics, reads)
	var w windows
	missing := 0
	for sink, count := range counts {
		if closed, ok := z.closed[sink]; ok {
			w.add(sink, closed, max(through[sink], z.after(max(closed, 0)).through))
			missing += count
		}
	}
	if !w.exist() {
		return nil
	}
	return []Cost{z.cost(finding.WindowsPartial, w, "%s %s written without the records of %s that shared the sink, and %s deleted",
		z.name(w), verb(z.isOne(w), "is", "are"), words.Count(missing, "topic"), verb(missing == 1, "was", "were"))}
}

// WarnOfLeavers gives windows-partial to the open windows of some positions that had records of a topic which is no
// longer read. Locate cannot do that, because it knows only the commits of the topics that are.
func WarnOfLeavers(plan *planner.Plan, start Start) {
	for i, p := range plan.Sizes() {
		z := sizeAt(p, i, start.Positions)
		topics := topicsOf(plan.Commits(i, start.Commits))
		for _, t := range topics {
			sink, isShared := z.sharedSink(t)
			if start.Reads(t.name) || !isShared || t.Largest == stream.None {
				continue
			}
			for _, pos := range z.positions {
				if z.Sink(pos.Topic) == sink {
					pos.Checkpoint.Warn(warned.Before(stream.WindowsPartial, t.Largest+1), z.Windows)
				}
			}
		}

		// Without its commits, nothing says how recent the records of a topic were, so they may reach up to the clock.
		vanished, _ := z.vanished(topics, start.Reads)
		for _, pos := range z.positions {
			if vanished[z.Sink(pos.Topic)] > 0 {
				pos.Checkpoint.Warn(warned.Before(stream.WindowsPartial, warned.Later(pos.End.Asked, 1)), z.Windows)
			}
		}
	}
}
