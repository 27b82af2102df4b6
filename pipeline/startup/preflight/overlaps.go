package preflight

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// checkOverlaps refuses a topic that two sources read, or whose sink another pipeline writes.
func checkOverlaps(c *check, a *Topic) {
	if err := c.plan.CheckTopic(a.Name); err != nil {
		a.refuse(withCode(finding.SourcesOverlap, "", err))
	}
	for _, other := range c.Writers {
		if other.Spec.Name != c.plan.Spec.Name && slices.ContainsFunc(other.Sizes(), func(size *planner.Plan) bool { return writesSame(c, size, a) }) {
			a.refuse(stopf(finding.SinkConflict, "sink.topic", "pipelines %s and %s both write to topic %s. "+
				"Give one of them another sink.topic, such as \"{topic}-%[1]s\"", c.plan.Spec.Name, other.Spec.Name, a.Sink))
			return
		}
	}
}

// writesSame reports whether another plan writes to a topic's sink too, from this topic or by
// a fixed name.
func writesSame(c *check, other *planner.Plan, a *Topic) bool {
	return other.Sink(a.Name) == a.Sink && (other.Matches(a.Name, c.Writers) || other.Sink("") == a.Sink)
}
