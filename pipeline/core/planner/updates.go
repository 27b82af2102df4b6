package planner

import (
	"cmp"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file says which updates topics a plan has, and what is written there.

// Outputs returns the topics that get results of a source topic: its Sinks, and then their updates topics.
func (p *Plan) Outputs(topic string) []string {
	all := p.Sinks(topic)
	if updates := p.Spec.Updates; updates.Enabled() {
		for _, sink := range all {
			all = append(all, updates.TopicOf(sink))
		}
	}
	return all
}

// WritesUpdates reports whether a topic is the updates topic of a sink, in any window size.
func (p *Plan) WritesUpdates(topic string) bool {
	sink, ok := p.Spec.Updates.SinkOf(topic)
	return ok && slices.ContainsFunc(p.Sizes(), func(size *Plan) bool { return size.isSink(sink) })
}

// PartialEvery is the time between the partial results of a window, ns. It is 0 if windows of this size get none.
func (p *Plan) PartialEvery() int64 {
	if p.Spec.Window.Size <= p.Spec.Updates.Every {
		return 0
	}
	return int64(p.Spec.Updates.Every)
}

// Companion returns a plan of this window size whose sinks are the updates topics, so that they can be checked as such.
func (p *Plan) Companion() *Plan {
	other := *p
	other.Spec.Sink.Topic, other.Spec.Updates = p.Spec.Updates.TopicOf(p.Spec.Sink.Topic), spec.Updates{}
	return &other
}

// Encoding is a hash of all that changes the record of a result beside its names and values.
func (p *Plan) Encoding() uint32 {
	return checkpoint.Fingerprint{}.ResultVersion(p.Spec.Sink)
}

func (p *Plan) checkUpdates() spec.Errors {
	if !p.Spec.Updates.Enabled() {
		return nil
	}
	return append(p.checkUpdatesTopics(), p.checkRevise()...)
}

// CanRevise reports whether the kind of windows and the results of the pipeline allow updates.revise.
func (p *Plan) CanRevise() bool {
	return p.Spec.Window.Kind() == spec.KindClock && p.Spec.Having == "" && p.Spec.Top == nil && !p.Carries
}

// checkRevise refuses to revise windows whose results depend on those before them.
func (p *Plan) checkRevise() spec.Errors {
	if p.Spec.Updates.Revise == 0 || !p.Carries {
		return nil
	}
	return spec.Errors{p.Spec.Errorf("updates.revise", "cannot be used with %s, because a late record would also "+
		"change later windows. Remove this setting, and use the backfill command with --overwrite to correct results "+
		"after an outage",
		cmp.Or(strings.Join(p.CarriedFunctions(), " and "), "window.empty"))}
}

// checkUpdatesTopics finds updates topics that have another use in the pipeline.
func (p *Plan) checkUpdatesTopics() spec.Errors {
	updates, sizes := p.Spec.Updates, p.Spec.Sizes()
	for _, source := range append(p.Exact(), stream.Placeholder) {
		taken := append(p.Exact(), p.DeadLetter())
		var own []string
		for _, size := range sizes {
			sink := p.sinkBy(size.Sink.Topic, source)
			taken, own = append(taken, sink), append(own, updates.TopicOf(sink))
		}
		if i := slices.IndexFunc(own, func(name string) bool { return slices.Contains(taken, name) }); i >= 0 {
			return spec.Errors{p.Spec.Errorf("updates.topic", "%q is already a source, a sink or the dead-letter "+
				"topic of this pipeline. Choose a separate topic for updates", own[i])}
		}
	}
	return nil
}

// checkSinkIsNoUpdates refuses a source topic whose sink has the name of an updates topic: with the sink out-{topic},
// out-a-updates would get the results of a-updates, and the updates of a.
func (p *Plan) checkSinkIsNoUpdates(topic string) error {
	if sink := p.Sink(topic); p.WritesUpdates(sink) {
		return stream.StopAt(p.Spec.Errorf("updates.topic", "%s, the sink of topic %s, has a name that matches the "+
			`pattern of the updates topics. Choose a different updates.topic, such as "{sink}.latest"`, sink, topic))
	}
	return nil
}
