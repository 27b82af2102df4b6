package sessionwindows

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file puts the rows of one partition into pieces, and finds the offset at which a replay of it has to begin.
//
// A pane is a stretch of event time as wide as the gap that ends a session. A piece holds the records of one group in
// neighbouring panes, as long as they have no pause and cross no multiple of Max, where sessions can be cut. A session
// is one or more pieces. A replay reads the records of the open sessions again after a restart. Committed-through is
// the time up to which sessions are final: those that close by then are written. Times are event times in ns, and None
// is before any time. First and Last of a piece are the times of its earliest and its latest record.
//
// A table catches up if the pipeline began without a commit that tells where the open sessions begin. It then reads
// from earlier, and takes no session for final until committed-through has passed catchUpThrough. That is None if
// there is nothing to catch up on.

// Partition has the pieces that one source partition contributes to a Table.
type Partition struct {
	// Lateness decides which records are late: those before its bar.
	Lateness
	table *Table
	// panes identifies the partition to the store of accumulators, which counts in panes.Held how many it holds. Sessions
	// keep no panes there.
	panes *windows.Panes
	// open lists the panes in which pieces begin or can still begin, in the order of time.
	open []*pane
	// horizon is the time before which no session needs a record, or None. It only rises.
	horizon int64
	// lastTime is the latest time of a record in any piece, or None.
	lastTime int64
}

// pane is the stretch [start, end) of event time in one partition.
type pane struct {
	start, end int64
	// replayFrom is the place just before the first record that belongs to this pane or to a later one.
	replayFrom replayStart
	// groups is how many groups have records in the pane, which max_groups limits.
	groups int
	// pieces lists the pieces that begin in the pane, in no order.
	pieces []*piece
}

// replayStart is a place at which a replay can begin.
type replayStart struct {
	offset int64
	bar    int64 // the event time before which records were late at that offset
}

// Add adds a partition to the table. stored is what the partition's last commit remembers about sessions.
func (t *Table) Add(panes *windows.Panes, stored checkpoint.Sessions) *Partition {
	// Sessions reach across partitions, so the whole table catches up if one partition has to.
	t.catchUpThrough = max(t.catchUpThrough, stored.CatchUp)
	return &Partition{
		Lateness: newLateness(t.Grace, stored),
		table:    t,
		panes:    panes,
		horizon:  stored.Horizon,
		lastTime: stream.None,
	}
}

// Drop removes all pieces of the partition from its table, and releases their accumulators.
func (p *Partition) Drop() {
	for _, pn := range p.open {
		// Each round drops this partition's pieces of one group, which also takes them out of pn.pieces.
		for len(pn.pieces) > 0 {
			// Without these pieces, the group's other sessions may close at any earlier time. None makes it due at once.
			g := p.table.groupOf(pn.pieces[0].group.id, stream.None)
			g.drop(func(pc *piece) bool {
				if pc.partition != p {
					return false
				}
				p.table.store.Release(p.panes, &pc.Loose)
				return true
			})
		}
	}
}

// Place finds the pane for a row with an offset and an event time, and opens it if necessary. committedThrough is None
// unless the record is read for the first time and counts. writtenThrough is None too, unless the record has also
// arrived after a resume from the sink. It is then the time up to which the sink had sessions, and a row before it is
// late even while the table catches up.
//
// ok is false if the row is late, or if no session needs it any more. Otherwise end is the end of the pane, by which the
// other methods identify it. All times in [from, end) are in that pane too, and are neither before committedThrough nor
// before the horizon.
func (p *Partition) Place(offset, eventTime, committedThrough, writtenThrough int64) (from, end int64, ok bool) {
	finalThrough := p.table.finalThrough(committedThrough) // None while the table catches up
	finalThrough = max(finalThrough, writtenThrough)
	late := p.isLate(offset, eventTime, finalThrough)
	// A replay reads the panes before the horizon only in part. It must leave them out, or it could take records that
	// max_groups had refused.
	if late || eventTime < p.horizon {
		return 0, 0, false
	}
	start, end := p.table.paneOf(eventTime)
	if i, found := p.searchPanes(end); !found {
		replayFrom := replayStart{offset: offset, bar: p.bar}
		if i < len(p.open) {
			replayFrom = p.open[i].replayFrom // a later pane was opened by an earlier record
		}
		p.open = slices.Insert(p.open, i, &pane{start: start, end: end, replayFrom: replayFrom})
	}
	return max(start, p.horizon, finalThrough), end, true
}

// searchPanes returns the index in p.open of the pane that ends at end, or where it belongs, and whether it is there.
func (p *Partition) searchPanes(end int64) (int, bool) {
	if n := len(p.open); n > 0 && p.open[n-1].end == end { // most records are in the newest pane
		return n - 1, true
	}
	return slices.BinarySearchFunc(p.open, end, func(pn *pane, end int64) int { return cmp.Compare(pn.end, end) })
}

// paneAt returns the pane that ends at end. Place must have opened it.
func (p *Partition) paneAt(end int64) *pane {
	i, _ := p.searchPanes(end)
	return p.open[i]
}

// Groups returns how many groups have records in the pane that ends at end.
func (p *Partition) Groups(end int64) int { return p.paneAt(end).groups }

// Has reports whether the group with an id has records in the pane that ends at end.
func (p *Partition) Has(id string, end int64) bool {
	g := p.table.groups[id]
	if g == nil {
		return false
	}
	_, found := searchPieces(g.piecesIn(p), end)
	return found
}

// piecesIn returns the pieces that the group has in one partition, in the order of time.
func (g *group) piecesIn(p *Partition) []*piece {
	for _, own := range g.byPartition {
		if own.partition == p {
			return own.pieces
		}
	}
	return nil
}

// searchPieces looks among the pieces of one group and partition for the one that covers the pane which ends at paneEnd.
// It returns its index and true, or else the index at which a piece for that pane belongs.
func searchPieces(pieces []*piece, paneEnd int64) (int, bool) {
	i, _ := slices.BinarySearchFunc(pieces, paneEnd, func(pc *piece, end int64) int {
		return cmp.Compare(pc.lastPaneEnd, end)
	})
	return i, i < len(pieces) && pieces[i].firstPane.end <= paneEnd
}

// Accumulate adds rows of a batch to the pieces of their groups. All rows are in the pane that ends at end. It returns
// the rows that are refused, because their group values are too long or the pane has max_groups other groups.
func (p *Partition) Accumulate(b *stream.Batch, end int64, rows windows.Selection) []windows.Refusal {
	t := p.table
	pn := p.paneAt(end)
	dueTime := t.closingTime(pn.start) // no session with a record in this pane closes earlier
	refused := t.store.AccumulateLoose(p.panes, b, rows, func(id string, firstTime int64) *windows.Loose {
		if pn.groups >= t.MaxGroups && !p.Has(id, end) {
			return nil
		}
		g := t.groupOf(id, dueTime)
		pc := p.pieceOf(g, pn, firstTime)
		t.touched = append(t.touched, pc)
		return &pc.Loose
	})
	// The store has updated the times of the pieces by now.
	for _, pc := range t.touched {
		p.lastTime = max(p.lastTime, pc.Last)
	}
	clear(t.touched)
	t.touched = t.touched[:0]
	return refused
}

// pieceOf returns the piece that takes a record of a group in the pane pn. If no piece covers the pane yet, it extends
// a neighbouring piece, or makes a new one.
//
// The group's first record in a pane decides for all that follow there. So pieces do not depend on how records were cut
// into batches.
func (p *Partition) pieceOf(g *group, pn *pane, eventTime int64) *piece {
	pieces := g.piecesIn(p)
	i, found := searchPieces(pieces, pn.end)
	if found {
		return pieces[i]
	}
	pn.groups++

	// A neighbour can take the record if there is neither a pause nor a multiple of Max between them.
	t := p.table
	blockStart := floorTo(eventTime, t.Max)
	if i > 0 {
		previous := pieces[i-1]
		if eventTime-t.Gap < previous.Last && previous.Last >= blockStart {
			previous.lastPaneEnd = pn.end
			return previous
		}
	}
	if i < len(pieces) {
		next := pieces[i]
		if next.First-t.Gap < eventTime && next.First < blockStart+t.Max {
			next.leave()
			next.enter(pn)
			return next
		}
	}

	created := &piece{group: g, partition: p, lastPaneEnd: pn.end}
	created.enter(pn)
	g.insert(created, i)
	// A group leaves the table's queue when one of its sessions has closed. Its closed sessions were then added to
	// ripeSessions, the estimate of what waits for a commit, and the new piece may be one more.
	if g.queueIndex == notQueued {
		t.ripeSessions++
	}
	return created
}

// insert makes a piece the i-th of those that the group has in the piece's partition.
func (g *group) insert(pc *piece, i int) {
	k := slices.IndexFunc(g.byPartition, func(own partitionPieces) bool { return own.partition == pc.partition })
	if k < 0 {
		k = len(g.byPartition)
		g.byPartition = append(g.byPartition, partitionPieces{partition: pc.partition})
	}
	g.byPartition[k].pieces = slices.Insert(g.byPartition[k].pieces, i, pc)
}

// enter makes pn the pane in which the piece begins, and lists the piece there.
func (pc *piece) enter(pn *pane) {
	pc.firstPane = pn
	pc.indexInPane = len(pn.pieces)
	pn.pieces = append(pn.pieces, pc)
}

// leave removes the piece from the list of the pane in which it begins. The last piece of that list takes its place.
func (pc *piece) leave() {
	pieces := pc.firstPane.pieces
	last := len(pieces) - 1
	moved := pieces[last]
	pieces[pc.indexInPane] = moved
	moved.indexInPane = pc.indexInPane
	pieces[last] = nil
	pc.firstPane.pieces = pieces[:last]
}

// End returns the closed-through time (the watermark minus grace) at which all sessions with records of this partition
// are closed, as far as these records tell. It returns None if the partition holds no accumulators.
func (p *Partition) End() int64 {
	if p.panes.Held == 0 {
		return stream.None
	}
	// No session is dropped until committed-through has passed the time up to which the table catches up. Grain, one
	// millisecond, is the step in which sessions close.
	return max(p.table.closingTime(p.lastTime), p.table.catchUpThrough+Grain)
}

// Replay returns what a commit with the given committedThrough has to store for this partition: the offset at which a
// replay begins, and what the replay needs beside the log. nextOffset is the offset up to which records are applied. The
// replay begins there if no open session needs a record.
//
// A replay always reads whole panes, because max_groups has to refuse the same groups as before.
func (p *Partition) Replay(committedThrough, nextOffset int64) (offset int64, stored checkpoint.Sessions) {
	t := p.table
	from := replayStart{offset: nextOffset, bar: p.bar}
	stored = checkpoint.Sessions{Horizon: p.horizon, CatchUp: t.catchUpThrough}

	finalThrough := t.finalThrough(committedThrough)
	if finalThrough != stream.None {
		// The table has caught up. Records before finalThrough are late from now on, but its own pane can get more.
		stored.Horizon, _ = t.paneOf(finalThrough)
		stored.CatchUp = stream.None
	}

	// The replay begins with the first pane in which a piece begins that an open session needs. neededFrom is None if
	// all pieces of the group are needed, and MaxInt64 if none is.
	isNeeded := func(pc *piece) bool { return pc.Last >= t.neededFrom(pc.group, finalThrough) }
	for _, pn := range p.open {
		if slices.ContainsFunc(pn.pieces, isNeeded) {
			from = pn.replayFrom
			stored.Horizon = min(stored.Horizon, pn.start)
			break
		}
	}

	stored.Horizon = max(stored.Horizon, p.horizon) // the horizon never goes back
	stored.Bar = from.bar
	stored.Changes = p.changesFrom(from.offset) // the decisions on lateness that do not follow from the log
	return from.offset, stored
}

// Forget drops the panes and the changes of lateness that are no longer needed after a successful commit. Its arguments
// are those of Replay. Table.Forget has to be called first, since that drops the pieces.
func (p *Partition) Forget(committedThrough, nextOffset int64) {
	_, stored := p.Replay(committedThrough, nextOffset)
	p.horizon = stored.Horizon
	p.keepChanges(stored.Changes)

	finalThrough := p.table.finalThrough(committedThrough)
	p.open = slices.DeleteFunc(p.open, func(pn *pane) bool {
		// A pane that can still get records keeps its number of groups for max_groups, even if no piece begins in it.
		countMatters := pn.end > finalThrough && pn.groups != 0
		return len(pn.pieces) == 0 && !countMatters
	})
}
