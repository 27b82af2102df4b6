package reset

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// This file keeps the topics that nobody else is known to use, but that the pipeline is not known to have made either.

// checkEvidence decides about sinks, updates topics and dead letters first, since their records are evidence for the
// state topic and the groups.
func (l *List) checkEvidence(ctx context.Context) error {
	filled := map[string]bool{} // pipelines that are reset together may share a topic that only one of them has written
	for _, item := range l.doomedOutputs() {
		filled[item.Name] = filled[item.Name] || item.Records > 0
	}
	unfilled := slices.DeleteFunc(namesOf(l.doomedTopics()), func(name string) bool { return filled[name] })
	settings := l.request.Cluster.Settings(ctx, unfilled)

	for _, p := range l.request.Plans {
		sources := l.sourcesByOutput(p)
		read := l.checkpointsOf(l.groupsOf(p)...)
		ranWith := l.ranWith(p)
		for _, item := range l.doomedOutputs() {
			switch {
			case item.Plan != p:
			case !filled[item.Name]:
				checkEmpty(item, ranWith[item.Name], settings[item.Name])
			case item.Records > 0 && !isOriginal(item, sources[item.Name], read):
				item.keep("it may be a copy, because there is no evidence that the pipeline has read a source topic " +
					"that feeds this sink")
			}
		}
	}
	for _, kept := range l.where(func(i *Item) bool { return i.isTopic() && i.Kept != "" }) {
		keepAll(l.where(func(i *Item) bool { return i.isTopic() && i.Name == kept.Name }), "%s", kept.Kept)
	}

	for _, item := range l.Doomed() {
		switch {
		case item.Kind == Group:
			l.checkGroup(item)
		case item.Kind == ExportGroup:
			l.checkExportGroup(item)
		case item.Kind == State && !l.hasRun(item.Plan) && !isCreatedByAggrun(settings[item.Name]):
			item.keep("there is no evidence that the pipeline has run on this cluster, so a mirror or an " +
				"operator may have created it")
		}
	}
	return ctx.Err()
}

// isOriginal reports whether the pipeline wrote the records of a topic there, given that they have its header and were
// written in transactions. sources are the source topics that lead to the topic's name, and read has the pipeline's
// checkpoints by source topic.
//
// The doubt comes from patterns. With the source m* and the sink {topic}-out, a copy of m-out that is called
// m-archive-out looks like the sink of m-archive.
func isOriginal(item *Item, sources []string, read map[string][]checkpoint.Checkpoint) bool {
	p := item.Plan
	if item.seen.here || item.Kind == DeadLetters || !p.HasSeveralSinks() {
		return true
	}
	if slices.ContainsFunc(sources, func(source string) bool { return names(p, source) || len(read[source]) > 0 }) {
		return true
	}
	// The key of a result without groups is the name of its source topic, even if that was deleted since.
	// The keys of groups are JSON arrays.
	key := item.seen.key
	if keyIsSource := !p.OneSink() && key != "" && key[0] != '['; keyIsSource {
		return slices.Contains(p.Outputs(key), item.Name)
	}
	offsetsHaveExpired := len(read) == 0
	return offsetsHaveExpired && len(sources) > 0
}

// checkEmpty keeps an empty topic unless aggrun has created it for this pipeline. A start creates the sinks and commits
// a checkpoint before it reads any record, so that can be shown even for a run without results.
func checkEmpty(item *Item, ranWith bool, settings cluster.Settings) {
	item.empty = true
	switch {
	case item.Kind == DeadLetters:
		item.keep("it is empty, and pipelines in other spec files may use the same dead_letter_topic")
	case !ranWith:
		item.keep("it is empty, and there is no evidence that the pipeline has run with it on this cluster")
	case settings.Err != nil:
		item.keep("it is empty, and its settings could not be read to check who created it: %v", settings.Err)
	case !isCreatedByAggrun(settings):
		item.keep("it is empty, and aggrun does not seem to have created it, because it does not set %s", cluster.TimestampType)
	}
}

// isCreatedByAggrun reports whether a topic sets message.timestamp.type itself, as the topics that aggrun creates do.
// Few others do, and MirrorMaker does not copy this setting by default. It is a weak sign, so it only adds to a
// checkpoint, or to the name of a state topic, which contains the group and the pipeline's id.
func isCreatedByAggrun(s cluster.Settings) bool {
	_, isSet := s.Value[cluster.TimestampType]
	_, isDefault := s.Default[cluster.TimestampType]
	return isSet && !isDefault
}

// hasRun reports whether workers or backfills of a pipeline are known to have run on this cluster.
func (l *List) hasRun(p *planner.Plan) bool {
	return len(l.checkpointsOf(l.groupsOf(p)...)) > 0 || l.has(func(i *Item) bool { return i.Plan == p && i.isProof() })
}

// isProof reports whether a topic has records that its pipeline is known to have written on this cluster.
func (i *Item) isProof() bool { return i.seen.here || i.Records > 0 && i.Kept == "" }
