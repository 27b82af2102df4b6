package reset

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file finds topics by their names, and keeps those that the specs give to others.

func (l *List) findTopics(ctx context.Context) error {
	for _, p := range l.request.Plans {
		for _, name := range l.topics.Names() {
			if name == l.stateOf(p) || p.Writes(name) {
				if err := l.checkSpecs(l.add(p, l.kindOf(p, name), name)); err != nil {
					return err
				}
			}
		}
		l.findDenied(ctx, p)
	}
	return nil
}

func (l *List) stateOf(p *planner.Plan) string { return planner.StateTopic(l.groupsOf(p)[0]) }

func (l *List) kindOf(p *planner.Plan, topic string) Kind {
	switch {
	case topic == l.stateOf(p):
		return State
	case topic == p.DeadLetter():
		return DeadLetters
	case p.WritesUpdates(topic):
		return Updates
	}
	return Sink
}

// findDenied adds the topics that brokers do not list for us, so that nobody takes them for deleted.
func (l *List) findDenied(ctx context.Context, p *planner.Plan) {
	names := append(l.resultTopics(p), p.DeadLetter())
	if p.UsesState() {
		names = append(names, l.stateOf(p))
	}
	_, errs := l.request.Cluster.Missing(ctx, slices.DeleteFunc(names, l.topics.Has))
	for _, name := range slices.Sorted(maps.Keys(errs)) {
		l.add(p, l.kindOf(p, name), name).keep("could not check whether it exists: %v", errs[name])
	}
}

// resultTopics returns the sinks and updates topics of the sources that a pipeline names, matches or has read.
func (l *List) resultTopics(p *planner.Plan) []string {
	return slices.Sorted(maps.Keys(l.sourcesByOutput(p)))
}

// sourcesByOutput returns the source topics of each of the resultTopics. They need not exist any more.
func (l *List) sourcesByOutput(p *planner.Plan) map[string][]string {
	sources := append(p.Exact(), l.topics.Names()...)
	for id := range l.commits[l.groupsOf(p)[0]] {
		sources = append(sources, id.Topic)
	}
	slices.Sort(sources)

	byOutput := map[string][]string{}
	if !p.HasSeveralSinks() {
		for _, output := range p.Outputs("") {
			byOutput[output] = nil
		}
	}
	for _, source := range slices.Compact(sources) {
		if !p.Matches(source, l.request.All) {
			continue
		}
		for _, output := range p.Outputs(source) {
			byOutput[output] = append(byOutput[output], source)
		}
	}
	return byOutput
}

// checkSpecs keeps a topic that is not only a product of its pipeline.
func (l *List) checkSpecs(item *Item) error {
	if names(item.Plan, item.Name) || l.hasRead(item.Plan, item.Name) {
		item.keep("it is a source of the pipeline")
	}
	for _, other := range l.request.All {
		if !slices.Contains(l.request.Plans, other) && other.Writes(item.Name) {
			item.keep("pipeline %s also writes to it", other.Spec.Name)
		}
	}
	for _, other := range l.request.All {
		if !slices.Contains(l.request.Plans, other) && names(other, item.Name) && item.Kept == "" {
			return fmt.Errorf("%s is a source of pipeline %s. Reset both with `--pipeline %s,%[2]s`", item.Name, other.Spec.Name, item.Plan.Spec.Name)
		}
	}
	return nil
}

// names reports whether a pipeline reads a topic by its name. Patterns do not take what pipelines write.
func names(p *planner.Plan, topic string) bool {
	return slices.ContainsFunc(p.Spec.AllSources(), func(s spec.Source) bool { return slices.Contains(s.Topics, topic) })
}

func (l *List) hasRead(p *planner.Plan, topic string) bool {
	for id := range l.commits[l.groupsOf(p)[0]] {
		if id.Topic == topic {
			return true
		}
	}
	return false
}
