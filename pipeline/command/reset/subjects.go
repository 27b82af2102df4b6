package reset

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/format/registry"
)

// This file finds the subjects of sinks and updates topics.
//
// Several clusters may share a registry, and a subject does not say which of them use it. So the evidence has to come
// from this cluster: its records use one of the subject's schemas, or its checkpoints show that the pipeline has run
// with the topic, in the same format. Neither rules out that another cluster uses the subject as well. Only the user
// knows that, so Notes asks, and KeepSubjects takes the answer.

// KeepSubjects keeps all subjects.
func (l *List) KeepSubjects() {
	keepAll(l.where(func(i *Item) bool { return i.Kind == Subject }), "--keep-subjects is set")
}

func (l *List) findSubjects(ctx context.Context) error {
	for _, p := range l.request.Plans {
		if !p.Spec.Sink.NeedsRegistry() {
			continue
		}
		topics := l.where(func(i *Item) bool { return i.Plan == p && i.hasResults() })
		ranWith := l.ranWith(p, specfields.HashSinkFormat)
		for _, topic := range append(topics, l.goneOutputs(p)...) {
			if err := l.findSubject(ctx, topic, ranWith[topic.Name]); err != nil {
				return fmt.Errorf("subject %s-value: %w", topic.Name, err)
			}
		}
	}
	return nil
}

// goneOutputs returns the sinks and updates topics of a pipeline that do not exist, and that no other pipeline writes.
// They are not items of the list, but a subject outlives its topic.
func (l *List) goneOutputs(p *planner.Plan) (gone []*Item) {
	listed := namesOf(l.Items)
	for _, name := range l.resultTopics(p) {
		isShared := slices.ContainsFunc(l.request.All, func(other *planner.Plan) bool { return other != p && other.Writes(name) })
		if !isShared && !slices.Contains(listed, name) {
			gone = append(gone, &Item{Plan: p, Kind: l.kindOf(p, name), Name: name, empty: true})
		}
	}
	return gone
}

// findSubject adds the subject of a topic, if there is one. ranWith says that checkpoints name the topic and its format.
func (l *List) findSubject(ctx context.Context, topic *Item, ranWith bool) error {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	subject := topic.Name + "-value"
	if l.has(func(i *Item) bool { return i.Kind == Subject && i.Name == subject && i.Kept == "" }) {
		return nil // pipelines that are reset together share the topic
	}
	schema, err := l.request.Registry.Latest(ctx, subject)
	if errors.As(err, new(*registry.SchemaError)) {
		l.add(topic.Plan, Subject, subject).keep("its schema does not describe aggrun results")
		return nil
	}
	if err != nil || schema == nil {
		return err
	}

	item := l.add(topic.Plan, Subject, subject)
	_, ofResults := schema.Number("window_size")
	ids := l.schemasIn(topic.Name)
	switch {
	case !ofResults:
		item.keep("its schema does not describe aggrun results")
	case topic.Kept != "" && !topic.empty:
		item.keep("its topic is kept")
	case len(ids) > 0:
		used, err := l.request.Registry.HasAnyOf(ctx, subject, ids)
		if err != nil {
			return err
		}
		if !used {
			item.keep("no record in its topic uses one of its schemas, so it may belong to another cluster that shares the registry")
		}
	case !ranWith:
		item.keep("there is no evidence that the pipeline registered it from this cluster, so it may belong to " +
			"another cluster that shares the registry")
	}
	return nil
}

// schemasIn returns the schema ids of the results in a topic, whichever of the pipelines wrote them.
func (l *List) schemasIn(topic string) (ids []int32) {
	for _, item := range l.Items {
		if item.hasResults() && item.Name == topic {
			ids = slices.AppendSeq(ids, maps.Keys(item.seen.schemas))
		}
	}
	return ids
}
