package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// rollups returns the metrics of further window sizes. The counts and times of all others are those of the first size.
func rollups() []metric {
	return []metric{
		{"aggrun_rollup_records_total", "records", counter, nil, []string{"size", "fate"},
			"Committed records, by their outcome in a rollup: aggregated, late, dead_letter or skipped. aggrun_records_total reports " +
				"the outcomes for the windows defined by window.size, as well as the outcomes that do not depend on the window size.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for _, r := range p.Rollups {
					f := r.Counts.Records()
					out.add(float64(f.Aggregated), r.Size, "aggregated")
					out.add(float64(f.Late), r.Size, "late")
					out.add(float64(f.Bad), r.Size, "dead_letter")
					out.add(float64(f.Skipped), r.Size, "skipped")
				}
			}},
		{"aggrun_rollup_closed_through_timestamp_seconds", "seconds", gauge, nil, []string{"size"},
			"The event time up to which all of a rollup's windows have been closed and committed, as a Unix timestamp. This is the " +
				"minimum across all shards that report a value.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for i, r := range p.Rollups {
					if at, known := leastClosed(p, i); known {
						out.add(at, r.Size)
					}
				}
			}},
	}
}

func leastClosed(p *status.Pipeline, rollup int) (least float64, known bool) {
	for i := range p.Worker.Shards {
		sizes := p.Worker.Shards[i].Rollups
		if rollup >= len(sizes) { // a reload has just changed them
			continue
		}
		if at, ok := since1970(sizes[rollup].CommittedThrough); ok && (!known || at < least) {
			least, known = at, true
		}
	}
	return least, known
}
