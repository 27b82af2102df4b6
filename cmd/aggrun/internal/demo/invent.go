package demo

import (
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// inventTopics returns names of topics that the plans would read: their exact
// names, and three that fit each glob. It leaves out topics that another plan
// writes.
func inventTopics(plans []*planner.Plan) ([]string, error) {
	var topics []string
	for _, p := range plans {
		before := len(topics)
		for _, src := range p.Spec.Sources {
			for _, glob := range src.Topics {
				topics = append(topics, fitting(p, plans, glob)...)
			}
			if src.Regex != "" {
				topics = append(topics, fitting(p, plans, "example-*")...)
			}
		}
		if len(topics) == before && !chained(p, plans) {
			return nil, fmt.Errorf("pipeline %s: cannot generate topic names that match its sources. List at least "+
				"one exact topic name", p.Spec.Name)
		}
	}
	slices.Sort(topics)
	return slices.Compact(topics), nil
}

// fitting fills the gaps of a glob. It keeps the names that p reads and that no
// plan writes.
func fitting(p *planner.Plan, all []*planner.Plan, glob string) []string {
	var names []string
	for i := range 3 {
		name := strings.NewReplacer("*", fmt.Sprintf("%03d", i), "?", fmt.Sprint(i)).Replace(glob)
		if !strings.Contains(name, "[") && p.Matches(name, all) && !written(name, all) && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// written reports whether a plan writes the topic. The source topic follows from
// the topic's name.
func written(topic string, all []*planner.Plan) bool {
	for _, p := range sizesOf(all) {
		source := topic
		if before, after, ok := strings.Cut(p.Sink("\x00"), "\x00"); ok {
			source = strings.TrimSuffix(strings.TrimPrefix(topic, before), after)
		}
		if source != topic && p.Sink(source) == topic && p.Matches(source, nil) || p.Sink("") == topic {
			return true
		}
	}
	return false
}

func sizesOf(plans []*planner.Plan) (all []*planner.Plan) {
	for _, p := range plans {
		all = append(all, p.Sizes()...)
	}
	return all
}

// chained reports whether the other plans write everything that p reads.
func chained(p *planner.Plan, all []*planner.Plan) bool {
	for _, topic := range p.Exact() {
		if !written(topic, all) {
			return false
		}
	}
	return len(p.Exact()) > 0
}

// sinks returns the topics that the plans write when they read these topics and
// each other's sinks.
func sinks(plans []*planner.Plan, topics []string) []string {
	known := slices.Clone(topics)
	var found []string
	for i := 0; i < len(known); i++ {
		for _, p := range sizesOf(plans) {
			sink := p.Sink(known[i])
			if p.Matches(known[i], plans) && !slices.Contains(found, sink) {
				found, known = append(found, sink), append(known, sink)
			}
		}
	}
	return found
}
