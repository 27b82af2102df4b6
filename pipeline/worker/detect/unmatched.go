package detect

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/spec"
)

// This file reports the lookup tables that match nothing.

// unmatchedPatience is how long a table may match nothing. A busy topic has many records within a moment of the start,
// and these may well come from a few producers.
const unmatchedPatience = time.Minute

// Unmatched follows the lookup tables that a run has searched.
type Unmatched struct{ tables []*watchedTable }

type watchedTable struct {
	engine.Matching
	since time.Time // when it first failed to match
}

// Follow takes the state of each table, with the rows since the last call.
func (u *Unmatched) Follow(matchings []engine.Matching, now time.Time) {
	for _, m := range matchings {
		i := slices.IndexFunc(u.tables, func(t *watchedTable) bool { return t.Lookup == m.Lookup })
		if i < 0 {
			i = len(u.tables)
			u.tables = append(u.tables, &watchedTable{Matching: engine.Matching{Lookup: m.Lookup}})
		}
		t := u.tables[i]
		if t.Unmatched == 0 {
			t.since = now
		}
		t.Add(m)
	}
}

// Check returns all tables that have matched none of many records. isFinal says that no more records will come, so that
// there is no point in waiting. judged is false until a table has been searched.
func (u *Unmatched) Check(pipeline *spec.Pipeline, now time.Time, isFinal bool) (found []finding.Finding, judged bool) {
	for _, t := range u.tables {
		if t.IsSuspect() && (isFinal || now.Sub(t.since) >= unmatchedPatience) {
			found = append(found, t.Warning(*pipeline).In("lookup "+t.Lookup.Spec.Name))
		}
	}
	return found, len(u.tables) > 0
}
