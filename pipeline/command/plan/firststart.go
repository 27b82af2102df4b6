package plan

import (
	"strings"
	"time"

	"github.com/aggrun/aggrun/internal/report/advice"
	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/spec"
)

// This file finds settings that startup follows for a new pipeline or a new sink, and that cost results.

func (c *change) atFirstStart(v *version) (found []finding.Finding) {
	p := v.Spec
	if p.Start.Kind == spec.StartTime && p.Start.Time.After(time.Now()) && v.deployed == nil && !c.has(finding.StartIgnored) {
		found = append(found, finding.New(finding.StartInFuture, "The start is in the future, so there will be no "+
			"results before %s. To begin now, write %s.",
			specfields.StartText(p.Start), p.Advise(advice.Set("start", "latest"))).Keyed().At(p, "start"))
	}
	if policy := p.Sink.Config[cluster.CleanupPolicy]; strings.Contains(policy, "compact") && p.Sink.Create && len(v.existing) < len(v.sinks()) {
		f := finding.New(finding.SinkCompacted, "With cleanup.policy=%s, the sink would keep only the last result of "+
			"each key, and lose earlier windows. Remove %s.",
			policy, p.Advise(advice.Remove(advice.Join("sink.config", cluster.CleanupPolicy))))
		found = append(found, f.At(p, "sink.config."+cluster.CleanupPolicy))
	}
	return found
}
