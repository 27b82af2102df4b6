package kafka

import (
	"maps"
	"time"

	"github.com/aggrun/aggrun/internal/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file reports the records that match nothing in a lookup table.

// missEpisode has the misses of a lookup since its problem appeared.
type missEpisode struct {
	engine.Misses
	last time.Time // when the last ones were reported
}

// announceLookups starts the count of each lookup at 0, so that a monitoring system sees the first misses as an increase.
func (r *run) announceLookups() {
	r.misses = map[*planner.Lookup]missEpisode{}
	for _, source := range r.plan.Spec.Sources {
		for _, l := range source.Lookups {
			r.watch.addMisses(l.Name, 0)
		}
	}
}

func (r *run) reportMisses(w *engine.Worker) {
	for _, m := range engine.TakeMisses(w) {
		r.watch.addMisses(m.Lookup.Spec.Name, m.Rows)
		if m.Lookup.ExpectsMisses {
			continue
		}
		episode := r.misses[m.Lookup]
		if time.Since(episode.last) >= problems.Linger {
			episode.Misses = engine.Misses{Lookup: m.Lookup}
		}
		episode.Add(m)
		episode.last = time.Now()
		r.misses[m.Lookup] = episode
		r.problems.Observe(episode.Warning(r.plan.Spec).In("lookup " + m.Lookup.Spec.Name))
	}
}

// addMisses replaces the map of counts, because earlier snapshots of the status share it.
func (w *watch) addMisses(lookup string, rows int64) {
	w.update(func(is *status.Pipeline) {
		counts := map[string]int64{}
		maps.Copy(counts, is.LookupMisses)
		counts[lookup] += rows
		is.LookupMisses = counts
	})
}
