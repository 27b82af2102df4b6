package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file tells second stages what they cannot see in the results of a shard. Its checkpoints say which windows it has
// skipped and which topics it reads (checkpoint.SinkHistory), and a result that repeats records of earlier ones gets a label.
//
// A shard is the set of partitions whose records are aggregated together, and its windows are final up to
// committed-through. Times are event times in ns, and None is less than any other.

// sinkHistory is the history of a shard, which all its partitions store.
type sinkHistory struct {
	checkpoint.SinkHistory
	section string // its encoding
}

// encode has to be called after each change.
func (h *sinkHistory) encode() { h.section = h.Section() }

// restore takes in the checkpoint of a partition that has just been assigned.
func (h *sinkHistory) restore(stored *checkpoint.Checkpoint) {
	if stored.Sections[checkpoint.SectionSink] == "" { // Locate has given a section to each position that needs one.
		return
	}
	h.Merge(stored.SinkHistory())
	h.encode()
}

// forgetRewrites is called after a commit. It forgets that the shard has started over, once it has passed the old results.
func (s *shard) forgetRewrites() {
	if through := s.history.RewritesThrough; through != stream.None && through <= s.committedThrough {
		s.history.RewritesThrough = stream.None
		s.history.encode()
	}
}

// updateTopics notes in the history of each shard which topics lead to its sink, and has the shard commit if that has
// changed. It is called after the assignment or the unused topics have changed.
func (size *Size) updateTopics() {
	if !size.plan.HasPatterns() || size.plan.Spec.Window.Kind() != spec.KindClock {
		return
	}
	used := map[string]int{}        // by sink
	unused := map[string][]string{} // by sink
	for topic := range size.leaderCounts {
		used[size.plan.Sink(topic)]++
	}
	for _, topic := range size.unusedTopics {
		sink := size.plan.Sink(topic)
		unused[sink] = append(unused[sink], topic)
	}
	marks := map[string]uint32{} // by sink
	for sink, topics := range unused {
		marks[sink] = checkpoint.TopicsMark(topics)
	}

	for _, s := range size.shards {
		topics := 0
		if used[s.sink] > 1 {
			topics = used[s.sink]
		}
		if s.history.Topics == topics && s.history.Unused == marks[s.sink] {
			continue
		}
		s.history.Topics = topics
		s.history.Unused = marks[s.sink]
		s.history.encode()
		s.changed = true
		for _, p := range s.partitions {
			if p.lastCommit.own { // Any other commit is compared with the next checkpoint anyway.
				p.commitAgain()
			}
		}
	}
}

// takeTopics applies what a poll says about the source topics. It runs after the poll's events.
func (size *Size) takeTopics(fetch *Fetch) {
	size.untiledSources = fetch.Untiled
	if len(fetch.Events) > 0 || !slices.Equal(size.unusedTopics, fetch.Unused) {
		size.unusedTopics = fetch.Unused
		size.updateTopics()
	}
}

// labelRewrites labels those of some final results whose records the sink has in earlier results too.
//
//	the shard has started over under --start, and the sink had windows up to 15:00
//	    windows that end by 15:00       are written again
//	    one from 12:00 to 18:00         overlaps the old ones
//	the size has changed from 1h to 6h, when committed-through was 15:00
//	    the one from 12:00 to 18:00     overlaps the old ones
//
// Only such a change can put committed-through inside a tumbling window, and it stays there until that window is written.
// Hopping windows overlap each other anyway.
func (s *shard) labelRewrites(results []stream.Result) {
	if len(results) == 0 || s.plan.Spec.Window.Kind() != spec.KindClock {
		return
	}
	writtenThrough := s.history.RewritesThrough
	if s.committedThrough > s.skippedThrough() {
		writtenThrough = max(writtenThrough, s.committedThrough)
	}
	isTumbling := s.plan.Size == s.plan.Advance
	for i := range results {
		r := &results[i]
		switch {
		case r.End <= s.history.RewritesThrough:
			r.Rewrite = stream.RewritesWindow
		case isTumbling && r.Start < writtenThrough:
			r.Rewrite = stream.Overlaps
		default:
			return // The results are in the order of their windows.
		}
	}
}
