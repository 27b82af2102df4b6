package kafka

import (
	"maps"
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file reports the records for which a lookup table has no row or an empty cell, and the tables that match nothing.
//
// A miss is an event, so its problem is observed, and lingers even if its window is written at once. But the result of an
// open window stays short until the table is fixed, so the problem is observed again for as long as such a window carries
// the warning. A reload leaves it on the board, until the new version has rebuilt the open windows and knows better.

// unmatchedPatience is how long a table may match nothing. A busy topic has many records within a moment of the start,
// and these may well come from a few producers.
const unmatchedPatience = time.Minute

// lookupWatch is what a run knows about its lookups.
type lookupWatch struct {
	episodes []*missEpisode
	tables   []*watchedTable
	// settled is set once the run has rebuilt its open windows for the first time.
	settled bool
	// uncommitted says that the worker has found misses that are in no episode yet.
	uncommitted bool
}

// missEpisode has the misses with one cause since their problem appeared.
type missEpisode struct {
	*engine.Lack
	last time.Time // when the problem was last observed
}

type watchedTable struct {
	engine.Matching
	since time.Time // when it first failed to match
}

// announceLookups starts the count of each lookup at 0, so that a monitoring system sees the first misses as an increase.
func (r *run) announceLookups() {
	for _, source := range r.plan.Spec.Sources {
		for _, l := range source.Lookups {
			r.watch.addMisses(l.Name, 0)
		}
	}
}

// reportMisses counts and reports what the worker has found since the last call.
func (r *run) reportMisses(w *engine.Worker) {
	r.lookups.episodes = slices.DeleteFunc(r.lookups.episodes, func(e *missEpisode) bool { return time.Since(e.last) >= problems.Linger })
	for _, m := range engine.TakeMisses(w) {
		r.watch.addMisses(m.Lookup.Spec.Name, m.Rows)
		for _, lack := range m.Lacks {
			episode := r.lookups.addLack(lack)
			if lack.Rows > 0 { // Replayed misses matter only if their windows are still open.
				r.problems.Observe(r.warningOf(episode))
			}
		}
	}
	r.lookups.uncommitted = engine.HasUncommittedMisses(w)
	for _, m := range engine.TakeMatchings(w) {
		r.lookups.addMatching(m)
	}
	r.reportUnmatched(unmatchedPatience)
}

func (lw *lookupWatch) addLack(lack *engine.Lack) *missEpisode {
	for _, e := range lw.episodes {
		if e.Lookup == lack.Lookup && e.Column == lack.Column {
			e.Add(lack)
			e.last = time.Now()
			return e
		}
	}
	e := &missEpisode{lack, time.Now()}
	lw.episodes = append(lw.episodes, e)
	return e
}

func (r *run) warningOf(e *missEpisode) finding.Finding {
	subject := "lookup " + e.Lookup.Spec.Name
	if e.Column != "" {
		subject += ", column " + e.Column
	}
	return e.Warning(r.plan.Spec).In(subject)
}

// reportOpenMisses keeps the problem active while open windows carry the warning.
func (r *run) reportOpenMisses(s *engine.Status) {
	isRebuilt := s.Joined && !slices.ContainsFunc(s.Shards, func(shard engine.ShardStatus) bool { return shard.Replaying })
	from, carried := firstWindowWithMisses(s.Shards)
	var current []finding.Finding
	for _, e := range r.lookups.episodes {
		if carried && e.Latest >= from {
			e.last = time.Now()
			current = append(current, r.warningOf(e))
		}
	}
	if carried && current == nil && isRebuilt && !r.lookups.uncommitted {
		current = append(current, r.unexplainedMisses())
	}
	if isRebuilt && !r.lookups.settled {
		r.lookups.settled = true
		r.clearRepairedMisses(current)
	}
	if current != nil {
		r.problems.Observe(current...)
	}
}

// firstWindowWithMisses returns the event time at which the first open window with the warning starts, in any size.
func firstWindowWithMisses(shards []engine.ShardStatus) (start int64, found bool) {
	start = math.MaxInt64
	for i := range shards {
		for _, affected := range shards[i].Warned {
			if affected.Warning == stream.LookupMisses {
				start = min(start, affected.From)
			}
		}
		ofRollups, _ := firstWindowWithMisses(shards[i].Rollups)
		start = min(start, ofRollups)
	}
	return start, start != math.MaxInt64
}

// unexplainedMisses describes a warning whose records this run has not read. They are in a snapshot, or were read by a
// first stage.
func (r *run) unexplainedMisses() finding.Finding {
	f := finding.Problem(finding.LookupMisses, "Open windows will be written with the warning lookup-misses, because a lookup "+
		"table had no row or an empty cell for some of their records.").Titled("Open windows lack values from a lookup table")
	if !planner.Open(r.plan).ReadsTables() {
		return f.Do("If this pipeline reads the results of another one, fix that pipeline's table and backfill both. " +
			"The problem clears after these windows have been written.")
	}
	return f.Do("These records were read earlier, so look for their keys in the log, and fix the table. The problem clears " +
		"once the windows have been recomputed or written.")
}

// clearRepairedMisses ends what an earlier version has left on the board, unless it is current or has happened again.
// A reload repairs only open windows, so nothing ends early if a result has just been written with the warning.
func (r *run) clearRepairedMisses(current []finding.Finding) {
	if time.Since(r.watch.missesWritten) < problems.Linger {
		return
	}
	for _, e := range r.lookups.episodes {
		if e.Rows > 0 {
			current = append(current, r.warningOf(e))
		}
	}
	r.problems.ClearExcept(finding.LookupMisses, current...)
}

func (lw *lookupWatch) addMatching(m engine.Matching) {
	i := slices.IndexFunc(lw.tables, func(t *watchedTable) bool { return t.Lookup == m.Lookup })
	if i < 0 {
		i = len(lw.tables)
		lw.tables = append(lw.tables, &watchedTable{Matching: engine.Matching{Lookup: m.Lookup}})
	}
	t := lw.tables[i]
	if t.Unmatched == 0 {
		t.since = time.Now()
	}
	t.Add(m)
}

// reportUnmatched reports the tables that have matched none of many records, over a period of at least patience.
func (r *run) reportUnmatched(patience time.Duration) {
	if len(r.lookups.tables) == 0 {
		return
	}
	var found []finding.Finding
	for _, t := range r.lookups.tables {
		if t.IsSuspect() && time.Since(t.since) >= patience {
			found = append(found, t.Warning(r.plan.Spec).In("lookup "+t.Lookup.Spec.Name))
		}
	}
	r.problems.Set(finding.LookupUnmatched, found...)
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
