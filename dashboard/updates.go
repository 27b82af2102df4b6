package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// updates returns the metrics of pipelines that have updates topics.
func updates() []metric {
	return []metric{
		{"aggrun_updates_total", "records", counter, nil, []string{"status"},
			"Results written to updates topics and committed, by window_status: partial, final or revised. This metric is reported " +
				"only for pipelines that use the updates setting.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				if u := p.Updates; u.Enabled {
					out.add(float64(u.Partial), "partial")
					out.add(float64(u.Final), "final")
					out.add(float64(u.Revised), "revised")
				}
			}},
		{"aggrun_revision_lag_seconds", "seconds", gauge, nil, nil,
			"How long the oldest late record has been waiting for its window to be revised, or 0 if none is waiting. After a restart, " +
				"the wait is measured from the time of the restart. This metric is reported only for pipelines that use the updates " +
				"setting.",
			func(p *status.Pipeline, now time.Time, out *values) {
				if p.Updates.Enabled {
					out.add(p.RevisionLag(now).Seconds())
				}
			}},
	}
}
