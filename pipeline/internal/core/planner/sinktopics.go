package planner

import "slices"

// This file finds the source topics by which a command can select a sink.

// HasSeveralSinks reports whether the sink of a plan depends on the source topic, through its name or a capture group.
func HasSeveralSinks(p *Plan) bool { return p.Sink("") != p.Spec.Sink.Topic }

// mostNamed is how many topics a worker's command names. One for more than that covers the whole pipeline.
const mostNamed = 20

// TopicsFor returns the values of --topic that select some sinks of a plan, which may be of any window size. sources has
// the topics that the plan reads, sorted. It returns nil if the command should cover the whole pipeline.
func TopicsFor(plan *Plan, sources, sinks []string) (topics []string) {
	if len(sinks) > mostNamed {
		return nil
	}
	isSeen := map[string]bool{}
	for _, source := range sources {
		own := plan.Sinks(source)
		if !isSeen[own[0]] && slices.ContainsFunc(own, func(sink string) bool { return slices.Contains(sinks, sink) }) {
			topics = append(topics, source)
		}
		isSeen[own[0]] = true
	}
	if len(topics) == len(isSeen) || len(topics) > mostNamed {
		return nil
	}
	return topics
}
