package stages

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says what the option --topic of audit and backfill selects.
//
// A result cannot be computed from a part of its records, so the option selects whole sinks. If dome-1 and dome-2 both feed
// the sink dome-1m, --topic dome-1 also reads dome-2. If a second pipeline of the command adds dome-1m and mount-1m up to
// site-1h, that sink is selected too, but the sink mount-1m is only read.

// Selection has the sinks that a command is limited to.
type Selection struct {
	plans  map[string]*planner.Plan // those of the command, by name
	loaded []*planner.Plan
	topics []string // those that exist, or that the plans name
	sinks  map[selectedSink]bool
}

// selectedSink is a sink of the first window size. Rollups share its source topics.
type selectedSink struct{ pipeline, sink string }

// Select returns the sinks of some plans that are fed by the topics which match the globs. existing has the
// topics of the cluster. A glob that selects nothing is an error, since the user would take its topics for checked.
func Select(globs, existing []string, plans, loaded []*planner.Plan) (*Selection, error) {
	s := &Selection{plans: map[string]*planner.Plan{}, loaded: loaded, topics: slices.Clone(existing), sinks: map[selectedSink]bool{}}
	for _, plan := range plans {
		s.plans[plan.Spec.Name] = plan
		s.topics = append(s.topics, plan.Exact()...)
	}
	for _, glob := range globs {
		isUsed := false
		for _, topic := range s.topics {
			if stream.GlobMatches(glob, topic) && s.addReaders(topic, nil) {
				isUsed = true
			}
		}
		if !isUsed {
			return nil, fmt.Errorf("--topic %s matches no source topic of the selected pipelines%s", glob, planner.DidYouMean(glob, s.allSources()))
		}
	}
	return s, nil
}

// addReaders selects the sinks that a topic feeds, and reports whether there are any. writer is the plan that writes the
// topic, or nil. Its own sinks are left out, so that the topics of a command for one pipeline say all that it writes.
func (s *Selection) addReaders(topic string, writer *planner.Plan) (isRead bool) {
	for _, reader := range s.plans {
		var sources []string
		if reader != writer && reader.Matches(topic, s.loaded) {
			sources = []string{topic}
		} else if reader != writer && reader.Declares(topic) {
			sources = s.sourcesOf(reader)
		}
		for _, source := range sources {
			s.add(reader, source)
			isRead = true
		}
	}
	return isRead
}

// add selects the sinks of a source topic, and those of the later stages.
func (s *Selection) add(plan *planner.Plan, source string) {
	id := selectedSink{plan.Spec.Name, plan.Sink(source)}
	if s.sinks[id] {
		return
	}
	s.sinks[id] = true
	for _, sink := range plan.Sinks(source) {
		s.addReaders(sink, plan)
		if updates := plan.Spec.Updates.TopicOf(sink); updates != "" {
			s.addReaders(updates, plan)
		}
	}
}

func (s *Selection) sourcesOf(plan *planner.Plan) []string {
	return slices.DeleteFunc(slices.Clone(s.topics), func(topic string) bool { return !plan.Matches(topic, s.loaded) })
}

func (s *Selection) allSources() (read []string) {
	for _, plan := range s.plans {
		read = append(read, s.sourcesOf(plan)...)
	}
	slices.Sort(read)
	return read
}

// HasPipeline reports whether any sink of a pipeline is selected.
func (s *Selection) HasPipeline(name string) bool {
	for id := range s.sinks {
		if id.pipeline == name {
			return true
		}
	}
	return false
}

// Has reports whether the sinks of a source topic are selected in one of the command's pipelines.
func (s *Selection) Has(pipeline, source string) bool {
	return s.sinks[selectedSink{pipeline, s.plans[pipeline].Sink(source)}]
}
