package status

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/outlook"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file counts the results that were written with warnings, and lists the windows that will be.

// WarnedResults counts the results with warnings in sinks, by code. A result with several warnings counts for each.
type WarnedResults map[string]int64

// WithAllCodes returns a copy of the counts that has an entry for every warning, including those that have not occurred.
func (counts WarnedResults) WithAllCodes() WarnedResults {
	all := WarnedResults{}
	for _, code := range stream.KnownWarnings.Codes() {
		all[code] = counts[code]
	}
	return all
}

// Plus returns the counts after a commit has succeeded. It does not modify counts, which earlier snapshots may share.
func (counts WarnedResults) Plus(c *engine.Commit) WarnedResults {
	var sum WarnedResults // nil until a result has warnings
	add := func(warnings stream.Warnings, n int) {
		if warnings == 0 || n == 0 {
			return
		}
		if sum == nil {
			sum = WarnedResults{}
			maps.Copy(sum, counts)
		}
		for _, code := range warnings.Codes() {
			sum[code] += int64(n)
		}
	}
	for first := 0; first < len(c.Results); {
		warnings := c.Results[first].Warnings
		end := first + 1
		for end < len(c.Results) && c.Results[end].Warnings == warnings {
			end++
		}
		add(warnings, end-first)
		first = end
	}
	if c.Unlisted > 0 { // These belong to the window of the last result.
		ofWindow := (c.Results[len(c.Results)-1].Warnings &^ stream.OfSingleResults).Shown()
		add(ofWindow, c.Unlisted)
		add(stream.ValuesUnfit.Shown()&^ofWindow, c.UnlistedUnfit)
		for warning, n := range c.UnlistedWarned {
			add(warning.Shown()&^ofWindow, n)
		}
	}
	if sum == nil {
		return counts
	}
	return sum
}

// WindowsWithWarnings lists the windows that are not written yet and will carry a warning, with the longest window
// size first. plan is that of the pipeline.
func (p *Pipeline) WindowsWithWarnings(plan *planner.Plan) []outlook.Entry {
	var list outlook.List
	for size, ofSize := range slices.Backward(plan.Sizes()) {
		for i := range p.Worker.Shards {
			shard := &p.Worker.Shards[i]
			if size > len(shard.Rollups) { // A reload has just added this size.
				continue
			}
			if size > 0 {
				shard = &shard.Rollups[size-1]
			}
			for _, affected := range shard.Warned {
				list.Add(entryOf(&ofSize.Spec.Window, shard.Sink, affected))
			}
		}
	}
	return list
}

func entryOf(window *spec.Window, sink string, a warned.Affected) outlook.Entry {
	zone := cmp.Or(window.Timezone, time.UTC)
	e := outlook.Entry{
		Code:     a.Warning.String(),
		Cause:    a.Warning.Cause(),
		Size:     window.Length(),
		To:       time.Unix(0, a.To).In(zone),
		Zone:     zone.String(),
		Sparse:   a.Sparse,
		Upcoming: a.Upcoming,
		Shards:   1,
		Sinks:    []string{sink},
	}
	if a.From != stream.None {
		e.From = time.Unix(0, a.From).In(zone)
	}
	switch window.Kind() {
	case spec.KindSessions:
		e.Size = outlook.Sessions
	case spec.KindSpans:
		e.Size = outlook.Spans
	}
	return e
}
