package sessionwindows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file puts the rows of a partition in pieces, and finds where its replay begins.

// Partition has the pieces of one partition of a table.
type Partition struct {
	Lateness
	table    *Table
	panes    *windows.Panes // counts its accumulators
	open     []*pane        // those in which pieces begin or can begin, ascending
	horizon  int64          // no session needs a record before it; None
	lastTime int64          // the largest time in a piece
}

// pane is one pane of one partition.
type pane struct {
	start, end int64
	replayFrom replayStart // before the first record of it or a later pane
	groups     int         // that have records in it
	pieces     []*piece    // that begin in it
}

// replayStart is a place at which a replay can begin.
type replayStart struct{ offset, bar int64 }

// Add adds a partition, with what its last commit remembers.
func (t *Table) Add(panes *windows.Panes, m checkpoint.Sessions) *Partition {
	t.catchUpThrough = max(t.catchUpThrough, m.CatchUp)
	return &Partition{Lateness: newLateness(t.Grace, m), table: t, panes: panes, horizon: m.Horizon, lastTime: stream.None}
}

// Drop removes the partition from its table.
func (p *Partition) Drop() {
	for _, pn := range p.open {
		for len(pn.pieces) > 0 {
			p.table.groupOf(pn.pieces[0].group.id, stream.None).drop(func(piece *piece) bool {
				if piece.partition == p {
					p.table.store.Release(p.panes, &piece.Loose)
				}
				return piece.partition == p
			})
		}
	}
}

// Place returns the times that share a pane with that of a record, and are in time like it. ok is false if the
// record is late, or no session needs it any more. closed is committed-through if the record is read for the
// first time and counts, else None.
func (p *Partition) Place(offset, at, closed int64) (from, end int64, ok bool) {
	if closed = p.table.writtenThrough(closed); p.isLate(offset, at, closed) || at < p.horizon {
		return 0, 0, false
	}
	start, end := p.table.paneOf(at)
	if i, found := p.searchPanes(end); !found {
		first := replayStart{offset, p.bar}
		if i < len(p.open) {
			first = p.open[i].replayFrom
		}
		p.open = slices.Insert(p.open, i, &pane{start: start, end: end, replayFrom: first})
	}
	return max(start, p.horizon, closed), end, true
}

func (p *Partition) searchPanes(end int64) (int, bool) {
	if n := len(p.open); n > 0 && p.open[n-1].end == end {
		return n - 1, true
	}
	return slices.BinarySearchFunc(p.open, end, func(pn *pane, end int64) int { return cmp.Compare(pn.end, end) })
}

// paneAt returns a pane that Place has made, by its end.
func (p *Partition) paneAt(end int64) *pane {
	i, _ := p.searchPanes(end)
	return p.open[i]
}

// Groups is how many groups have records in the pane that ends at end.
func (p *Partition) Groups(end int64) int { return p.paneAt(end).groups }

// Has reports whether a group has records in the pane that ends at end.
func (p *Partition) Has(id string, end int64) bool {
	if g := p.table.groups[id]; g != nil {
		_, found := searchPieces(g.piecesIn(p), end)
		return found
	}
	return false
}

// piecesIn returns the pieces of a group in one partition.
func (g *group) piecesIn(p *Partition) []*piece {
	for _, tr := range g.byPartition {
		if tr.partition == p {
			return tr.pieces
		}
	}
	return nil
}

// searchPieces finds the piece that has the pane which ends at end, or the place for one.
func searchPieces(pieces []*piece, end int64) (int, bool) {
	i, _ := slices.BinarySearchFunc(pieces, end, func(p *piece, end int64) int { return cmp.Compare(p.lastPaneEnd, end) })
	return i, i < len(pieces) && pieces[i].firstPane.end <= end
}

// Accumulate adds rows of the pane that ends at end to their pieces, and returns those whose group is refused.
func (p *Partition) Accumulate(b *stream.Batch, end int64, rows windows.Selection) []windows.Refusal {
	t, pn := p.table, p.paneAt(end)
	due := t.closingTime(pn.start)
	refused := t.store.AccumulateLoose(p.panes, b, rows, func(id string, at int64) *windows.Loose {
		if pn.groups >= t.MaxGroups && !p.Has(id, end) {
			return nil
		}
		piece := p.pieceOf(t.groupOf(id, due), pn, at)
		t.touched = append(t.touched, piece)
		return &piece.Loose
	})
	for _, piece := range t.touched {
		p.lastTime = max(p.lastTime, piece.Last)
	}
	clear(t.touched)
	t.touched = t.touched[:0]
	return refused
}

// pieceOf returns the piece for a record of a group. The group's first record in a pane decides for all that
// follow there, so pieces do not depend on how batches are cut.
func (p *Partition) pieceOf(g *group, pn *pane, at int64) *piece {
	pieces := g.piecesIn(p)
	i, found := searchPieces(pieces, pn.end)
	if found {
		return pieces[i]
	}
	pn.groups++
	t := p.table
	switch block := floorTo(at, t.Max); {
	case i > 0 && at-t.Gap < pieces[i-1].Last && pieces[i-1].Last >= block:
		pieces[i-1].lastPaneEnd = pn.end
		return pieces[i-1]
	case i < len(pieces) && pieces[i].First-t.Gap < at && pieces[i].First < block+t.Max:
		pieces[i].leave()
		pieces[i].enter(pn)
		return pieces[i]
	}
	made := &piece{group: g, partition: p, lastPaneEnd: pn.end}
	made.enter(pn)
	g.insert(made, i)
	if g.queueIndex == notQueued {
		t.ripeSessions++
	}
	return made
}

// insert makes a piece the i-th of its partition.
func (g *group) insert(p *piece, i int) {
	k := slices.IndexFunc(g.byPartition, func(tr partitionPieces) bool { return tr.partition == p.partition })
	if k < 0 {
		k, g.byPartition = len(g.byPartition), append(g.byPartition, partitionPieces{partition: p.partition})
	}
	g.byPartition[k].pieces = slices.Insert(g.byPartition[k].pieces, i, p)
}

func (p *piece) enter(pn *pane) {
	p.firstPane, p.indexInPane, pn.pieces = pn, len(pn.pieces), append(pn.pieces, p)
}

func (p *piece) leave() {
	all := p.firstPane.pieces
	last := len(all) - 1
	all[p.indexInPane] = all[last]
	all[p.indexInPane].indexInPane = p.indexInPane
	all[last], p.firstPane.pieces = nil, all[:last]
}

// End is the closed-through at which all sessions with records of the partition are closed, as far as these records tell; None
// if it holds none.
func (p *Partition) End() int64 {
	if p.panes.Held == 0 {
		return stream.None
	}
	return max(p.table.closingTime(p.lastTime), p.table.catchUpThrough+Grain)
}

// Replay returns the offset from which on the partition is read again if closed is committed, and what else a commit
// has to remember. next is the offset up to which it is read. Panes are replayed whole, because of max_groups.
func (p *Partition) Replay(closed, next int64) (offset int64, m checkpoint.Sessions) {
	t, first := p.table, replayStart{next, p.bar}
	m = checkpoint.Sessions{Horizon: p.horizon, CatchUp: t.catchUpThrough}
	if closed = t.writtenThrough(closed); closed != stream.None {
		m.Horizon, _ = t.paneOf(closed)
		m.CatchUp = stream.None
	}
	for _, pn := range p.open {
		if slices.ContainsFunc(pn.pieces, func(piece *piece) bool { return piece.Last >= t.neededFrom(piece.group, closed) }) {
			first, m.Horizon = pn.replayFrom, min(m.Horizon, pn.start)
			break
		}
	}
	m.Horizon, m.Bar, m.Changes = max(m.Horizon, p.horizon), first.bar, p.changesFrom(first.offset)
	return first.offset, m
}

// Forget drops what a commit through closed has made needless. It follows Table.Forget.
func (p *Partition) Forget(closed, next int64) {
	_, m := p.Replay(closed, next)
	p.horizon = m.Horizon
	p.keepChanges(m.Changes)
	closed = p.table.writtenThrough(closed)
	p.open = slices.DeleteFunc(p.open, func(pn *pane) bool { return len(pn.pieces) == 0 && (pn.end <= closed || pn.groups == 0) })
}
