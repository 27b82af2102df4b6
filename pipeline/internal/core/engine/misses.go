package engine

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/join"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file finds misses, which are rows that match nothing in a lookup table. Their windows get a warning. Like outcomes,
// they are counted only in the first reading of a record, and reported only after its commit, so no restart counts one
// twice.

// Misses describes the rows that matched nothing in one table.
type Misses struct {
	Lookup *planner.Lookup
	Rows   int64
	keys   []string // the first few different ones
}

const mostMissedKeys = 5

func (m *Misses) addKey(key []byte) {
	if len(m.keys) < mostMissedKeys && !slices.ContainsFunc(m.keys, func(known string) bool { return known == string(key) }) {
		m.keys = append(m.keys, string(key))
	}
}

// Add adds other misses of the same lookup.
func (m *Misses) Add(other *Misses) {
	m.Rows += other.Rows
	for _, key := range other.keys {
		m.addKey([]byte(key))
	}
}

// missList has an entry for each lookup with misses.
type missList []*Misses

func (list *missList) of(l *planner.Lookup) *Misses {
	for _, m := range *list {
		if m.Lookup == l {
			return m
		}
	}
	m := &Misses{Lookup: l}
	*list = append(*list, m)
	return m
}

// noteMisses notes the misses among the rows [from, to) of the batch that was evaluated last. Each gives its windows a
// warning unless the spec expects it, and the first window size also counts it in a first reading.
//
// A row that the filter drops is a miss only if the filter depends on the table, because the miss may then be the reason.
// A row that a backfill has hidden is none, because it was looked up with a time that is not its own.
func (s *shard) noteMisses(p *partition, b *stream.Batch, from, to int, firstReading bool) {
	counts := firstReading && !s.isRollup
	passes := s.store.Passes(p.Source)
	for _, l := range s.plan.Sources[p.Source].Lookups {
		if len(l.Columns) == 0 || l.ExpectsMisses && !counts {
			continue
		}
		keys, found := s.store.Joined(p.Source, l)
		for row := from; row < to; row++ {
			if found[row] != join.None {
				continue
			}
			isHidden := b.OwnTimes != nil && b.OwnTimes[row] != b.Times[row]
			passed := passes == nil || passes[row] == 1
			mayBeDroppedForMiss := !passed && l.InWhere && len(b.DuplicatesIn(row, row+1)) == 0
			if isHidden || !passed && !mayBeDroppedForMiss {
				continue
			}
			if !l.ExpectsMisses {
				s.warnOfRow(p, stream.LookupMisses, b, row)
			}
			if counts {
				m := p.uncommitted.misses.of(l)
				m.Rows++
				m.addKey(keys[row])
			}
		}
	}
}

// commitMisses takes over the misses of a partition whose offset has been committed.
func (size *Size) commitMisses(p *partition) {
	for _, m := range p.uncommitted.misses {
		size.misses.of(m.Lookup).Add(m)
	}
	p.uncommitted.misses = nil
}

// TakeMisses returns the misses that have been committed since the last call.
func TakeMisses(w *Worker) []*Misses {
	taken := w.firstSize().misses
	w.firstSize().misses = nil
	return taken
}

// MissWarnings returns the warnings about the misses that TakeMisses has not taken.
func MissWarnings(w *Worker) (warnings []finding.Finding) {
	for _, m := range w.firstSize().misses {
		if !m.Lookup.ExpectsMisses {
			warnings = append(warnings, m.Warning(w.firstSize().plan.Spec))
		}
	}
	return warnings
}

// Warning words the misses.
func (m *Misses) Warning(p spec.Pipeline) finding.Finding {
	l := m.Lookup
	var examples []string
	for _, key := range m.keys {
		example := join.ShowKey(key)
		if l.Index.Versions(key) != nil {
			example += " (before its first " + l.Spec.Since + ")"
		}
		examples = append(examples, example)
	}
	effect := "so aggregates leave those values out"
	if l.InWhere {
		effect = "so where may filter them out"
	} else if l.InGroups {
		effect = "so they may be grouped under null"
	}
	return finding.New(finding.LookupMisses, "Lookup %s found no row in %s for %s, with %s %s. The table's columns are "+
		"missing in such records, %s. Add rows for them, with the keys spelled exactly as in the records, or use ?? to give "+
		"each column a default.", l.Spec.Name, l.Spec.File, words.Plural(m.Rows, "record"),
		words.Choose(len(examples), "the key", "keys such as"), strings.Join(examples, ", "), effect).At(p, l.Path).Keyed(l.Path)
}
