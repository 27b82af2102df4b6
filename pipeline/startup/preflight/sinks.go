package preflight

import (
	"context"
	"errors"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
)

// findSinks finds out which sinks exist, and refuses the topics whose sink is missing and is not to be
// created. list holds the topics that exist.
func findSinks(ctx context.Context, c *check, all Topics, list kadm.TopicDetails) {
	var unlisted []string
	for _, shared := range all.BySink() {
		name := shared[0].Sink
		c.report.Sinks[name] = &Sink{Name: name, Oldest: stream.None, earliest: stream.None}
		if d, ok := list[name]; !ok || d.Err != nil {
			unlisted = append(unlisted, name)
		}
	}
	missing, errs := c.cluster.Missing(ctx, unlisted)
	for _, a := range all {
		absent := missing[a.Sink]
		a.Err, c.report.Sinks[a.Sink].Exists = errs[a.Sink], errs[a.Sink] == nil && absent == nil
		switch {
		case absent == nil || c.plan.Spec.Sink.Create && !retry.Invalid.Has(absent):
		case errors.Is(absent, kerr.UnknownTopicOrPartition):
			a.refuse(stopf(finding.SinkMissing, "sink.create", "sink topic %s does not exist. Create it, or write %s",
				a.Sink, c.set("sink.create", true)))
		case c.plan.Spec.Sink.Create:
			a.Err = withCode(finding.SinkInvalid, "sink.topic", cluster.Denied(absent, "create topic "+a.Sink))
		default:
			a.Err = withCode(finding.SinkInvalid, "sink.topic", cluster.Denied(absent, "describe topic "+a.Sink))
		}
	}
}

// existing returns those of some sinks that exist.
func (c *check) existing(sinks []string) []string {
	return slices.DeleteFunc(sinks, func(name string) bool { return !c.report.Sinks[name].Exists })
}

// listEffects lists what has to be created and registered for some topics.
func listEffects(c *check, usable Topics) {
	for _, shared := range usable.BySink() {
		sink := c.report.Sinks[shared[0].Sink]
		if !sink.Exists {
			c.report.Create = append(c.report.Create, sink.Name)
		}
		if sink.Schema != nil && !sameSchema(sink.Schema, sink.Registered) {
			c.report.Register = append(c.report.Register, NewSchema{sink.Name + "-value", sink.Schema})
		}
	}
	slices.Sort(c.report.Create)
}
