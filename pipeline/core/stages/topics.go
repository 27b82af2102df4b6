package stages

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds out which topics a first stage really reads, if its sources have a pattern. The second stage matches the
// same pattern against its own list of topics, and that can go wrong in three ways:
//
//	the list has                          so the second stage would           what prevents it
//	a topic that the first stage skips    wait for it for ever                the commits have a hash of such topics
//	fewer topics, for lack of permission  drop their results as late          the commits say how many topics there are
//	fewer topics, because it is too old   drop a new topic's first results    a newer list has to confirm each advance
//
// Without shard: partition, all topics of a sink are one shard, whose committed-through time is in the commits of any of
// them. A missing topic can then only make that shard seem idle.

// usedPartitions returns the partitions whose results go to the topic of a link.
//
// A topic without commits is either one that the first stage cannot use, such as a compacted one, or a new one that it is
// about to read. They are left out only if a commit has the hash of exactly these topics. So while a new topic is among
// them, all are waited for. That ends within seconds, when the first stage commits the new topic or another hash.
func (r *reading) usedPartitions(link Link, checkpoints checkpoints) []stream.Partition {
	all := r.sources[link.Topic]
	commits := r.Commits[link.Writer.Spec.Identity()]
	hasCommits := map[string]bool{}
	for _, id := range all {
		if commit, found := commits[id]; found && commit.Offset >= 0 {
			hasCommits[id.Topic] = true
		}
	}
	uncommitted := slices.DeleteFunc(topicsOf(all), func(topic string) bool { return hasCommits[topic] })
	if len(uncommitted) == 0 {
		return all
	}
	mark := checkpoint.TopicsMark(uncommitted)
	for _, stored := range checkpoints {
		if stored.SinkHistory().Unused == mark {
			return slices.DeleteFunc(slices.Clone(all), func(id stream.Partition) bool { return !hasCommits[id.Topic] })
		}
	}
	return all
}

// topicsOf returns the topics of some sorted partitions.
func topicsOf(ids []stream.Partition) []string {
	var topics []string
	for _, id := range ids {
		if id.ID == 0 {
			topics = append(topics, id.Topic)
		}
	}
	return topics
}

// hiddenTopics returns how many more topics the first stage reads than its shards have in the View. Brokers hide a topic,
// and its commits, from a user who may not describe it.
//
// The first stage commits all its partitions again when the number changes, but not all at once. The largest number counts, so
// a topic that has just been deleted seems hidden for a moment. Commits of a spec that names other topics say nothing.
//
// A new topic could hide a hidden one. If the commits speak of two topics, and the View has one with commits and one without,
// then the first stage either has just found the new topic, or has not found it and reads a hidden one. So the shard of the new
// topic is waited for until its first commit tells.
func hiddenTopics(link Link, shards []*Shard, checkpoints checkpoints) int {
	read := 0
	committed := map[string]bool{}
	for id, stored := range checkpoints {
		committed[id.Topic] = true
		if stored.NamesSameTopics(link.Size().Settings) {
			read = max(read, stored.SinkHistory().Topics)
		}
	}
	visible := map[string]bool{}
	for _, s := range shards {
		for _, topic := range s.topics {
			visible[topic] = true
			if !committed[topic] && read > len(committed) {
				s.waitFor(NotStarted)
			}
		}
	}
	return max(0, read-len(visible))
}

// Topics returns the topics of the last View. The next one has to look for them too, since its list may be older.
func (f *Follower) Topics() []string { return f.lastTopics }

// NeedsNewList reports whether the marks of the last View may be used only once Confirm has accepted a list of all topics.
// standings are those of that View.
//
// Say that a topic is created at 12:00:58 and gets a record at once, and that the other shards commit the minute at 12:01:01.
// A list from 12:00:55 lacks the topic, so the second stage would close that minute without it. A list that is newer than
// the commits has every topic that existed when they were made. It is needed only if the marks move the watermark, which is
// about once in each of the first stage's windows, or if a topic seems to be hidden.
func (f *Follower) NeedsNewList(standings []Standing) bool {
	if !slices.ContainsFunc(f.writers, func(p *planner.Plan) bool { return p.HasPatterns() }) {
		return false
	}
	return slices.ContainsFunc(standings, func(s Standing) bool {
		confirmed, known := f.confirmed[s.Topic]
		return !known || confirmed != s.confirmable()
	})
}

// Confirm takes a list of all topics that is newer than the last View, and reports whether that View had all it needs. If it
// had not, its marks must be dropped, and the next View has the new topics.
func (f *Follower) Confirm(standings []Standing, topics []string) bool {
	isKnown := func(topic string) bool {
		_, found := slices.BinarySearch(f.lastTopics, topic)
		return found || !f.Needs(topic)
	}
	if added := slices.DeleteFunc(slices.Clone(topics), isKnown); len(added) > 0 {
		f.lastTopics = slices.Concat(f.lastTopics, added)
		slices.Sort(f.lastTopics)
		return false
	}
	for _, s := range standings {
		f.confirmed[s.Topic] = s.confirmable()
	}
	return true
}

// confirmable is the part of a standing that depends on whether its View had all topics.
type confirmable struct {
	Progress
	hiddenTopics int
	starting     bool
}

func (s *Standing) confirmable() confirmable {
	return confirmable{Progress: s.Progress, hiddenTopics: s.HiddenTopics, starting: s.History != nil && s.History.Starting}
}
