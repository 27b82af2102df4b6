package dashboard

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file decides /startedz, by which a rollout replaces the next worker. It must not wait for
// what the old workers could not do either, such as reading one bad topic: half a rollout is worse
// than none. But it waits where the new worker would do nothing, or spoil a pipeline that works.

// unstarted returns why a process may not replace the next one yet.
func unstarted(all []status.Pipeline, now time.Time) (found []Trouble) {
	works := slices.ContainsFunc(all, func(p status.Pipeline) bool { return hasJoined(&p) })
	for i := range all {
		p := &all[i]
		if !standsBy(p) && (hasJoined(p) || lacksTopics(p) || works && hasFailed(p)) {
			continue
		}
		found = append(found, troublesOf(p, now)...)
	}
	return found
}

func hasJoined(p *status.Pipeline) bool { return p.Synced > 0 || p.State == status.Finished }

// lacksTopics reports whether the brokers have answered, and a pipeline has no topic to read. One
// that waits with unusable topics does not count: it may have been given the wrong registry.
func lacksTopics(p *status.Pipeline) bool {
	noMatch := p.NoTopic || hasProblem(p, finding.NoTopic)
	return p.State == status.Preparing && noMatch || p.State == status.Stopped && (noMatch || p.Unusable.Topics > 0)
}

// hasFailed reports whether a pipeline has tried to start.
func hasFailed(p *status.Pipeline) bool {
	return p.Error != "" || p.State == status.Preparing && p.Unusable.Topics > 0 ||
		slices.ContainsFunc(p.Registries, func(r status.Registry) bool { return !r.Silent.IsZero() })
}
