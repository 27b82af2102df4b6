package detect

import (
	"math"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file reports the records for which a lookup table has no row or an empty cell.
//
// A miss is an event, so its problem is observed, and lingers even if its window is written at once. But the result of an
// open window stays short until the table is fixed, so the problem is observed again for as long as such a window carries
// the warning. A reload leaves it on the board, until the new version has rebuilt the open windows and knows better.

// Misses follows the misses of the lookups in one run.
type Misses struct {
	plan     *planner.Plan
	episodes []*missEpisode
	// settled is set once the run has rebuilt its open windows for the first time.
	settled bool
	// uncommitted says that the worker has found misses that are in no episode yet.
	uncommitted bool
}

// NewMisses returns the detector for a run of a plan.
func NewMisses(plan *planner.Plan) *Misses { return &Misses{plan: plan} }

// missEpisode has the misses with one cause since their problem appeared.
type missEpisode struct {
	*engine.Lack
	last time.Time // when the problem was last observed
}

// Check takes the misses that the worker has committed or replayed since the last call. uncommitted says that it has more.
func (m *Misses) Check(taken []*engine.Misses, uncommitted bool, now time.Time) (found []finding.Finding) {
	m.episodes = slices.DeleteFunc(m.episodes, func(e *missEpisode) bool { return now.Sub(e.last) >= problems.Linger })
	m.uncommitted = uncommitted
	for _, ofLookup := range taken {
		for _, lack := range ofLookup.Lacks {
			episode := m.addLack(lack, now)
			if lack.Rows > 0 { // Replayed misses matter only if their windows are still open.
				found = append(found, m.warningOf(episode))
			}
		}
	}
	return found
}

func (m *Misses) addLack(lack *engine.Lack, now time.Time) *missEpisode {
	for _, e := range m.episodes {
		if e.Lookup == lack.Lookup && e.Column == lack.Column {
			e.Add(lack)
			e.last = now
			return e
		}
	}
	e := &missEpisode{lack, now}
	m.episodes = append(m.episodes, e)
	return e
}

func (m *Misses) warningOf(e *missEpisode) finding.Finding {
	subject := "lookup " + e.Lookup.Spec.Name
	if e.Column != "" {
		subject += ", column " + e.Column
	}
	return e.Warning(m.plan.Spec).In(subject)
}

// CheckOpen returns the findings that are current because open windows carry the warning. hasSettled is true once in a
// run, when its open windows have been rebuilt, and Unrepaired can tell what the reload has achieved.
func (m *Misses) CheckOpen(s *engine.Status, now time.Time) (current []finding.Finding, hasSettled bool) {
	rebuilt := isRebuilt(s)
	from, carried := firstWindowWithMisses(s.Shards)
	for _, e := range m.episodes {
		if carried && e.Latest >= from {
			e.last = now
			current = append(current, m.warningOf(e))
		}
	}
	if carried && current == nil && rebuilt && !m.uncommitted {
		current = append(current, m.unexplained())
	}
	hasSettled = rebuilt && !m.settled
	m.settled = m.settled || rebuilt
	return current, hasSettled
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

// unexplained describes a warning whose records this run has not read. They are in a snapshot, or were read by a
// first stage.
func (m *Misses) unexplained() finding.Finding {
	f := finding.Problem(finding.LookupMisses, "Open windows will be written with the warning lookup-misses, because a lookup "+
		"table had no row or an empty cell for some of their records.").Titled("Open windows lack values from a lookup table")
	if !m.plan.ReadsTables() {
		return f.Do("If this pipeline reads the results of another one, fix that pipeline's table and backfill both. " +
			"The problem clears after these windows have been written.")
	}
	return f.Do("These records were read earlier, so look for their keys in the log, and fix the table. The problem clears " +
		"once the windows have been recomputed or written.")
}

// Unrepaired returns what is current or has happened again. Whatever else an earlier version has reported is repaired. A
// reload repairs only open windows, so known is false if a result with the warning was written only a short time ago.
func (m *Misses) Unrepaired(current []finding.Finding, sinceWritten time.Duration) (left []finding.Finding, known bool) {
	if sinceWritten < problems.Linger {
		return nil, false
	}
	left = slices.Clone(current)
	for _, e := range m.episodes {
		if e.Rows > 0 {
			left = append(left, m.warningOf(e))
		}
	}
	return left, true
}
