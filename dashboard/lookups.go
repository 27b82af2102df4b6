package dashboard

import (
	"time"

	"github.com/aggrun/aggrun/pipeline/status"
)

// lookups returns the metrics of pipelines that have lookup tables.
func lookups() []metric {
	return []metric{
		{"aggrun_lookup_misses_total", "rows", counter, nil, []string{"lookup"},
			"Committed rows that matched nothing in a lookup table, or whose match has an empty cell that an aggregate computes with. " +
				"Filtered rows count only if they matched nothing and the filter depends on that table. " +
				"This metric is reported only for pipelines that use lookup tables.",
			func(p *status.Pipeline, _ time.Time, out *values) {
				for name, rows := range p.LookupMisses {
					out.add(float64(rows), name)
				}
			}},
	}
}
