package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/windows/carry"
)

// This file compares what an argument means in the sources of two versions of a spec. All sources feed the same column
// of the carry, and each may compute the argument in its own way. For example, increase(n) reads the field n in one
// source, and the field k in another that has map: {k: n}. The column continues if each source that both versions have
// computes what it did before, wherever it is in the list now.

// pooled is what the samples of a column mean in the sources that feed it.
type pooled struct {
	whole    uint64   // the meaning that all sources share, or else a digest of bySource, which depends on its order
	bySource []uint64 // nil if all sources share a meaning, and in carries of earlier releases
}

func poolOf(bySource []uint64) pooled {
	if distinct := slices.Compact(slices.Clone(bySource)); len(distinct) > 1 {
		return pooled{digest(distinct), bySource}
	}
	return pooled{whole: bySource[0]}
}

func meaningOfColumn(c carry.Column) pooled { return pooled{c.Meaning, c.MeaningBySource} }

// valuesOfColumn leaves out the condition, the max_rate and the modulus of a counter.
func valuesOfColumn(c carry.Column) pooled {
	if c.Values == 0 {
		return meaningOfColumn(c)
	}
	return pooled{c.Values, c.ValuesBySource}
}

func (m pooled) in(source int) uint64 {
	if source < len(m.bySource) {
		return m.bySource[source]
	}
	return m.whole
}

func (m pooled) all() []uint64 {
	if m.bySource == nil {
		return []uint64{m.whole}
	}
	return m.bySource
}

// continues reports whether m has the stored meaning in each source that both versions have.
func (m pooled) continues(stored pooled, moves checkpoint.Moves) bool {
	stored = m.explain(stored, moves)
	differs := func(move checkpoint.Move) bool { return m.in(move.To) != stored.in(move.From) }
	return len(moves) > 0 && !slices.ContainsFunc(moves, differs)
}

// explain adds the list of meanings to what an earlier release has stored, if the meanings of m give the stored digest
// when they are put in the stored order.
func (m pooled) explain(stored pooled, moves checkpoint.Moves) pooled {
	if stored.bySource != nil {
		return stored
	}
	var guess []uint64
	for from := range len(m.bySource) {
		to := moves.Destinations(from)
		if to == nil {
			break
		}
		guess = append(guess, m.in(to[0]))
		hasAll := !slices.ContainsFunc(moves, func(move checkpoint.Move) bool { return move.From > from })
		if hasAll && poolOf(guess).whole == stored.whole {
			return poolOf(guess)
		}
	}
	return stored
}

// retired returns the values that removed sources have fed into a stored column, and that no source of the own column
// computes. Their series keep their last samples, since the carry does not say which source a series is of.
//
// mayReplace reports that the own column also has values which the stored one never had. A removed source may then be
// back with another formula, such as k * 1000 in place of k, and the step from the one to the other would count as growth.
func retired(own, stored carry.Column, moves checkpoint.Moves) (values []uint64, mayReplace bool) {
	has := valuesOfColumn(own)
	had := slices.Concat(stored.Retired, has.explain(valuesOfColumn(stored), moves).all())
	for _, v := range had {
		if !slices.Contains(has.all(), v) {
			values = appendNew(values, v)
		}
	}
	isNew := func(v uint64) bool { return !slices.Contains(had, v) }
	return values, values != nil && slices.ContainsFunc(has.all(), isNew)
}
