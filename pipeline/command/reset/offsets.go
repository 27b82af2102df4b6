package reset

import (
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file reads what the offsets of a pipeline's groups prove, and decides which of them are the pipeline's own.

// checkpointsOf returns the checkpoints that aggrun has committed in some groups on this cluster, by source topic and
// for all window sizes. A mirror that translates offsets copies their checkpoints too, but those name the id that
// the topic has on the other cluster, so they are left out.
func (l *List) checkpointsOf(groups ...string) map[string][]checkpoint.Checkpoint {
	byTopic := map[string][]checkpoint.Checkpoint{}
	for _, group := range groups {
		for id, commit := range l.commits[group] {
			k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
			today := checkpoint.MarkOf(l.topics[id.Topic].ID)
			ofAnotherTopic := k.Topic != 0 && today != 0 && k.Topic != today
			if err != nil || ofAnotherTopic {
				continue
			}
			byTopic[id.Topic] = append(byTopic[id.Topic], k)
			for _, nested := range k.Rollups() {
				if rollup, err := checkpoint.DecodeCheckpoint(nested.Metadata, commit.Offset); err == nil {
					byTopic[id.Topic] = append(byTopic[id.Topic], rollup)
				}
			}
		}
	}
	return byTopic
}

// ranWith returns the sinks that a pipeline had when it committed its checkpoints, and their updates topics. The spec
// may have changed since then, so a checkpoint counts only if it has the same sink.topic, and the same further settings.
func (l *List) ranWith(p *planner.Plan, further ...string) map[string]bool {
	matter := append([]string{specfields.HashSink}, further...)
	checkpoints := l.checkpointsOf(l.groupsOf(p)...)
	outputs := map[string]bool{}
	for _, size := range p.Sizes() {
		settings := checkpoint.SettingsOf(size.Spec)
		isSame := func(k checkpoint.Checkpoint) bool {
			return !slices.ContainsFunc(settings.Changed(k.Settings), func(name string) bool { return slices.Contains(matter, name) })
		}
		for source, all := range checkpoints {
			if !slices.ContainsFunc(all, isSame) {
				continue
			}
			sink := size.Sink(source)
			outputs[sink] = true
			if p.Spec.Updates.Enabled() {
				outputs[p.Spec.Updates.TopicOf(sink)] = true
			}
		}
	}
	return outputs
}

// checkGroup keeps a group that has offsets of another program. If the pipeline has offsets there too, only these are
// deleted, since the next run would otherwise continue from them and not compute the deleted results again.
func (l *List) checkGroup(item *Item) {
	own, foreign := l.splitOffsets(item.Plan, item.Name)
	switch {
	case len(foreign) > 0:
		item.keep("its offsets for %s have no checkpoint from this cluster, so another program or a mirror "+
			"may have committed them", words.List(foreign, 3))
	case len(own) == 0 && !l.hasRun(item.Plan):
		item.keep("it has no offsets, and there is no evidence that the pipeline has run on this cluster")
	}
	if len(foreign) > 0 && len(own) > 0 {
		offsets := &Item{Plan: item.Plan, Kind: Offsets, Name: item.Name, sources: own}
		l.Items = slices.Insert(l.Items, slices.Index(l.Items, item)+1, offsets)
	}
}

// splitOffsets sorts the topics in which a group has offsets by who has committed these.
//
// kafka-consumer-groups.sh --reset-offsets removes the checkpoints of the offsets that it moves. So the offsets of a
// source count as the pipeline's own without them, if something else shows that its workers have used the group.
func (l *List) splitOffsets(p *planner.Plan, group string) (own, foreign []string) {
	topics := map[string]bool{}
	for id := range l.commits[group] {
		if l.commits[group].Has(id) {
			topics[id.Topic] = true
		}
	}
	checkpoints := l.checkpointsOf(group)
	isOfWorkers := group == l.groupsOf(p)[0]
	used := len(checkpoints) > 0 || isOfWorkers && l.has(func(i *Item) bool { return i.Plan == p && i.isProof() && i.seen.byWorker })
	for _, topic := range slices.Sorted(maps.Keys(topics)) {
		_, isSource := p.SourceOf(topic)
		if len(checkpoints[topic]) > 0 || isSource && used {
			own = append(own, topic)
		} else {
			foreign = append(foreign, topic)
		}
	}
	return own, foreign
}
