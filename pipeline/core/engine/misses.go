package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/join"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file finds misses. A miss is a row that matches nothing in a lookup table, or whose match has an empty cell that an
// aggregate computes with. Its windows get a warning unless the spec provides for it. Like outcomes, misses are counted
// only in the first reading of a record, and reported only after its commit, so no restart counts one twice. A replay
// only collects their keys, so that a new worker can say why its open windows have the warning.

// Misses describes the misses of one lookup.
type Misses struct {
	Lookup *planner.Lookup
	// Rows counts them, including the rows without a match for which the spec provides.
	Rows int64
	// Lacks describes those that have given their windows a warning.
	Lacks []*Lack
}

// Lack describes the misses of a lookup that have the same cause.
type Lack struct {
	Lookup *planner.Lookup
	// Column is the column whose cells are empty, or "" if the table has no row.
	Column string
	// Rows counts the misses that were read for the first time.
	Rows int64
	// Latest is the largest event time of all the misses, in ns.
	Latest int64

	fresh, replayed missedKeys
}

// missedKey is the key of a miss, and the row that it has found in the table or join.None.
type missedKey struct {
	key string
	row int32
}

// missedKeys has the first few different ones.
type missedKeys []missedKey

const mostMissedKeys = 5

func (keys *missedKeys) add(key []byte, row int32) {
	isSame := func(known missedKey) bool { return known.row == row && known.key == string(key) }
	if len(*keys) < mostMissedKeys && !slices.ContainsFunc(*keys, isSame) {
		*keys = append(*keys, missedKey{string(key), row})
	}
}

func (keys *missedKeys) addAll(others missedKeys) {
	for _, other := range others {
		keys.add([]byte(other.key), other.row)
	}
}

// Add adds other misses with the same cause.
func (l *Lack) Add(other *Lack) {
	l.Rows += other.Rows
	l.Latest = max(l.Latest, other.Latest)
	l.fresh.addAll(other.fresh)
	l.replayed.addAll(other.replayed)
}

func (m *Misses) lackOf(column string) *Lack {
	for _, l := range m.Lacks {
		if l.Column == column {
			return l
		}
	}
	l := &Lack{Lookup: m.Lookup, Column: column, Latest: stream.None}
	m.Lacks = append(m.Lacks, l)
	return l
}

// missList has an entry for each lookup with misses.
type missList []*Misses

func (list *missList) of(l *planner.Lookup) *Misses {
	m := findOrAdd(list, func(m *Misses) bool { return m.Lookup == l })
	m.Lookup = l
	return m
}

// findOrAdd returns the wanted entry of a short list. If there is none, it appends an empty one.
func findOrAdd[List ~[]*T, T any](list *List, isWanted func(*T) bool) *T {
	if i := slices.IndexFunc(*list, isWanted); i >= 0 {
		return (*list)[i]
	}
	*list = append(*list, new(T))
	return (*list)[len(*list)-1]
}

// add adds misses as those of a lookup. Each window size has its own copy of that lookup.
func (list *missList) add(l *planner.Lookup, other *Misses) {
	m := list.of(l)
	m.Rows += other.Rows
	for _, lack := range other.Lacks {
		m.lackOf(lack.Column).Add(lack)
	}
}

// joinedBatch is what one lookup has found for the batch that was evaluated last.
type joinedBatch struct {
	*stream.Batch
	lookup  *planner.Lookup
	deriver *planner.Deriver
	keys    [][]byte
	found   []int32   // the row of the table for each row of the batch, or join.None
	passes  []float64 // 1 for each row that passes the filter and is no duplicate; nil if all do

	timeLimit int64 // the largest event time that max_future accepts
}

// counts reports whether a row that has passed the filter can be a miss. A row that a backfill has hidden cannot, because
// it was looked up with a time that is not its own.
func (j *joinedBatch) counts(row int) bool {
	return !j.isHidden(row) && (j.passes == nil || j.passes[row] == 1)
}

// countsUnmatched is counts for a row without a match. It also counts if the filter has dropped it and depends on the
// table, because the miss may then be the reason.
func (j *joinedBatch) countsUnmatched(row int) bool {
	return j.counts(row) || j.lookup.InWhere && !j.isHidden(row) && len(j.DuplicatesIn(row, row+1)) == 0
}

func (j *joinedBatch) isHidden(row int) bool {
	return j.OwnTimes != nil && j.OwnTimes[row] != j.Times[row]
}

// noteMisses notes the misses among the rows [from, to) of the batch that was evaluated last. Every window size gives
// its windows their warnings, and the first one also counts the misses.
func (s *shard) noteMisses(p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool) {
	j := joinedBatch{Batch: b, deriver: s.store.Deriver(p.Source), passes: s.store.Passes(p.Source), timeLimit: timeLimit}
	for _, l := range s.plan.Sources[p.Source].Lookups {
		if len(l.Columns) == 0 {
			continue
		}
		j.lookup = l
		j.keys, j.found = j.deriver.Joined(l)
		if l.ExpectsMatches && !s.isRollup {
			matching := findOrAdd(&s.matchings, func(m *Matching) bool { return m.Lookup == l })
			matching.Lookup = l
			matching.note(&j, from, to)
		}
		if !l.ExpectsMisses || firstReading && !s.isRollup {
			s.noteMissingRows(p, &j, from, to, firstReading)
		}
		if j.deriver.MayLackCells(l, from, to) {
			s.noteEmptyCells(p, &j, from, to, firstReading)
		}
	}
}

func (s *shard) noteMissingRows(p *partition, j *joinedBatch, from, to int, firstReading bool) {
	found := j.found[:to]
	for row := from; row < len(found); row++ {
		if found[row] != join.None || !j.countsUnmatched(row) {
			continue
		}
		if !j.lookup.ExpectsMisses && j.deriver.Relies(planner.MissingRow, j.lookup, row) {
			s.noteLack(p, j, row, "", firstReading)
		}
		if firstReading && !s.isRollup {
			p.uncommitted.misses.of(j.lookup).Rows++
		}
	}
}

func (s *shard) noteEmptyCells(p *partition, j *joinedBatch, from, to int, firstReading bool) {
	for row := from; row < to; row++ {
		isMiss := false
		for i := range j.lookup.Computed {
			column := &j.lookup.Computed[i]
			if j.found[row] != join.None && j.deriver.LacksCell(column, row) && j.counts(row) {
				s.noteLack(p, j, row, column.Name, firstReading)
				isMiss = true
			}
		}
		if isMiss && firstReading && !s.isRollup {
			p.uncommitted.misses.of(j.lookup).Rows++
		}
	}
}

// noteLack gives the windows of a row their warning, and remembers the row for the message. column is a Lack.Column.
func (s *shard) noteLack(p *partition, j *joinedBatch, row int, column string, firstReading bool) {
	s.warnOfMiss(p, j, row)
	switch {
	case !firstReading: // A rollup replays more than the first size does.
		lack := s.replayedMisses.of(j.lookup).lackOf(column)
		lack.Latest = max(lack.Latest, j.Times[row])
		lack.replayed.add(j.keys[row], j.found[row])
	case !s.isRollup:
		lack := p.uncommitted.misses.of(j.lookup).lackOf(column)
		lack.Latest = max(lack.Latest, j.Times[row])
		lack.fresh.add(j.keys[row], j.found[row])
		lack.Rows++
	}
}

func (s *shard) warnOfMiss(p *partition, j *joinedBatch, row int) {
	if j.Times[row] > warned.Later(j.timeLimit, warned.FutureHorizon) {
		return
	}
	// Only the filter has saved such a row from being rejected. Fixing the table clears lookup-misses, but does not bring
	// back a row that came long before its window.
	if j.Times[row] > j.timeLimit {
		s.warnOfRow(p, stream.FutureRecords, j.Batch, row)
	}
	s.warnOfRow(p, stream.LookupMisses, j.Batch, row)
}

// commitMisses takes over the misses of a partition whose offset has been committed.
func (size *Size) commitMisses(p *partition) {
	for _, m := range p.uncommitted.misses {
		size.misses.add(m.Lookup, m)
	}
	p.uncommitted.misses = nil
}

// TakeMisses returns the misses that have been committed or replayed since the last call.
func (w *Worker) TakeMisses() []*Misses {
	first := w.firstSize()
	taken := first.misses
	first.misses = nil
	for _, size := range w.sizes {
		for _, m := range size.replayedMisses {
			taken.add(first.plan.SameLookup(m.Lookup), m)
		}
		size.replayedMisses = nil
	}
	return taken
}

// HasUncommittedMisses reports whether TakeMisses will have further misses after the next commits. Their windows carry the
// warning already.
func (w *Worker) HasUncommittedMisses() bool {
	for _, s := range w.firstSize().shards {
		for _, p := range s.partitions {
			if len(p.uncommitted.misses) > 0 {
				return true
			}
		}
	}
	return false
}
