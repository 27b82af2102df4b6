package main

import (
	"cmp"
	"fmt"
	"time"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// zoneFor returns the zone in which the dates of some flags are read: that of the pipelines' windows, or UTC.
func zoneFor(plans []*planner.Plan, times ...*flags.When) (*time.Location, error) {
	if len(plans) == 0 {
		return time.UTC, nil
	}
	zone := func(p *planner.Plan) *time.Location { return cmp.Or(p.Spec.Window.Timezone, time.UTC) }
	first := plans[0]
	for _, when := range times {
		for _, p := range plans {
			if when.Local() && zone(p).String() != zone(first).String() {
				return nil, fmt.Errorf("%s means a different time for pipeline %s (%s) than for %s (%s). Choose one "+
					"pipeline with --pipeline, or give a time with its UTC offset, such as 2026-01-31T00:00:00+01:00",
					when, first.Spec.Name, zone(first), p.Spec.Name, zone(p))
			}
		}
	}
	return zone(first), nil
}
