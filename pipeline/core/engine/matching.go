package engine

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/spec"
)

// This file notices a lookup table whose keys do not fit the records at all, such as a table of subnets that is searched
// for addresses. A default hides that from the warning about misses. It affects no result, so replayed rows count too.

// manyUnmatched is how many rows a table must have failed to match before that deserves a warning.
const manyUnmatched = 100

// Matching says whether a table has matched any row.
type Matching struct {
	Lookup *planner.Lookup
	// Matched is set once the table has had the key of a row, even if only for a later time, or once a table has that it
	// is the fallback for. Nothing is counted after that.
	Matched bool
	// Unmatched counts the rows that have a key, and that the table was expected to match.
	Unmatched int64

	keys missedKeys
}

// note looks at the rows [from, to) of a batch.
func (m *Matching) note(j *joinedBatch, from, to int) {
	isDated := m.Lookup.Spec.Since != ""
	for row := from; row < to && !m.Matched; row++ {
		key := j.keys[row]
		switch {
		case j.found[row] != join.None || isDated && m.Lookup.Index.Has(key):
			m.Matched = true
		case !join.IsComplete(key) || !j.countsUnmatched(row):
		case j.deriver.Relies(planner.NoMatch, m.Lookup, row):
			m.Unmatched++
			m.keys.add(key, join.None)
		case m.Lookup.IsFallback: // An earlier table has matched, so this one may well list only rare keys.
			m.Matched = true
		}
	}
}

// Add adds what a later worker has seen of the same lookup, or the same worker at a later time.
func (m *Matching) Add(other Matching) {
	m.Matched = m.Matched || other.Matched
	m.Unmatched += other.Unmatched
	m.keys.addAll(other.keys)
}

// IsSuspect reports whether the table has matched none of many rows.
func (m *Matching) IsSuspect() bool { return !m.Matched && m.Unmatched >= manyUnmatched }

// TakeMatchings returns the state of each table that has been searched, with the rows since the last call.
func (w *Worker) TakeMatchings() (taken []Matching) {
	for _, m := range w.firstSize().matchings {
		taken = append(taken, Matching{m.Lookup, m.Matched, m.Unmatched, slices.Clone(m.keys)})
		m.Unmatched = 0
	}
	return taken
}

// unmatchedWarnings returns the warnings about the tables of a worker whose matchings are never taken.
func unmatchedWarnings(w *Worker) (warnings []finding.Finding) {
	for _, m := range w.firstSize().matchings {
		if m.IsSuspect() {
			f := m.Warning(w.firstSize().plan.Spec)
			warnings = append(warnings, f.Quoting(", "+m.keys.describe(m.Lookup), lookedUpBy(m.Lookup)))
		}
	}
	return warnings
}

// Warning words a suspect table. It shows one of the table's keys, because the difference is usually plain to see.
func (m *Matching) Warning(p spec.Pipeline) finding.Finding {
	l := m.Lookup
	ofTable := "no row with a key"
	for key := range l.Index.Keys() {
		ofTable = "keys such as " + join.ShowKey(key)
		break
	}
	return finding.New(finding.LookupUnmatched, "Lookup %s has matched none of %s, %s. The table %s has %s. Keys are compared "+
		"as exact text, and not as ranges or patterns, so check their spelling and the lookup's key setting. If the table lists "+
		"rare exceptions, compare its columns with nil instead of using ??.",
		l.Spec.Name, words.Plural(m.Unmatched, "record"), m.keys.describe(l), l.Spec.File, ofTable).At(p, l.Path).Keyed(l.Path)
}
