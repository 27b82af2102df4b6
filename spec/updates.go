package spec

import (
	"strings"
	"time"
)

// Updates configures partial results of open windows, and revised results after late records. Both go to an updates
// topic next to each sink. The sink itself still gets each window once.
type Updates struct {
	// Every is the interval between the partial results of an open window. Zero means that there are none.
	Every time.Duration
	// Revise is for how long after its end a window is recomputed when late records arrive. Zero means never.
	Revise time.Duration
	// Topic is a template for the name of the updates topic, in which {sink} stands for the sink topic. The default is
	// "{sink}-updates". It is empty if the pipeline has no updates.
	Topic string
}

const (
	sinkPlaceholder = "{sink}"
	defaultUpdates  = sinkPlaceholder + "-updates"
)

// Enabled reports whether the pipeline has updates topics.
func (u Updates) Enabled() bool { return u.Topic != "" }

// TopicOf returns the updates topic of a sink, or "" if the pipeline has none.
func (u Updates) TopicOf(sink string) string {
	return strings.Replace(u.Topic, sinkPlaceholder, sink, 1)
}

// SinkOf is the inverse of [Updates.TopicOf]: it returns the sink whose updates topic is topic. It returns false if the
// name does not fit the template, or if the pipeline has no updates.
func (u Updates) SinkOf(topic string) (string, bool) {
	before, after, enabled := strings.Cut(u.Topic, sinkPlaceholder)
	rest, begins := strings.CutPrefix(topic, before)
	sink, ends := strings.CutSuffix(rest, after)
	return sink, enabled && begins && ends && sink != ""
}

func (d decoder) updates() (u Updates) {
	if !lookup(d.v, "updates").Exists() {
		return u
	}
	u.Topic = defaultUpdates
	parsed(d, &u.Every, parseSpan, "updates", "every")
	parsed(d, &u.Revise, parseSpan, "updates", "revise")
	d.into(&u.Topic, "updates", "topic")
	return u
}
