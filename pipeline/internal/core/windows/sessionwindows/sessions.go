// Package sessionwindows finds the sessions of a shard: a session ends where its group pauses for the gap.
//
//	Partition.Place, Pass (is a row late?) -> Partition.Accumulate ... Table.Closed -> Table.Forget
//
// Three rules let a replay find the same sessions without a state store:
//
//  1. Time is divided into panes as wide as the gap, so the records of a group in one pane are in one session.
//     A piece is a run of such panes in one partition, with one set of accumulators. It is never divided,
//     and pieces are merged only for a result. So memory does not grow with the length of a session.
//  2. A record is late if it is more than grace behind the newest one before it in its partition. The commits alone
//     cannot decide that: a replay does not know what committed-through was, and a late record could join a written
//     session to an open one.
//  3. A record before committed-through is late too. Where rule 2 has not said so, the commit keeps a floor.
//
// A session is cut at a multiple of max if it began less than the gap after the one before, or earlier. So a
// replay goes back at most twice max.
package sessionwindows

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// Rules say where sessions end, ns. Gap is at most Max.
type Rules struct {
	Gap, Max, Grace int64
	MaxGroups       int // in one pane of one partition
}

// Grain is the step in which sessions close, ns. A sink tells to a millisecond how far it was written.
const Grain = int64(1e6)

func floorTo(t, step int64) int64 { return t - (t%step+step)%step }

// paneOf returns the bounds of the pane that holds t. No pane reaches over a multiple of Max.
func (r Rules) paneOf(t int64) (start, end int64) {
	block := floorTo(t, r.Max)
	start = t - (t-block)%r.Gap
	return start, min(start+r.Gap, block+r.Max)
}

// closingTime is the closed-through at which a session closes whose last record has this time.
func (r Rules) closingTime(last int64) int64 { return floorTo(last+r.Gap+Grain-1, Grain) }

// piece is records of one group and partition without a pause, between two multiples of Max. It is released
// when its session is written. Its times stay as long as they show where an open session was cut.
type piece struct {
	windows.Loose
	group       *group
	partition   *Partition
	firstPane   *pane
	indexInPane int   // in begins.pieces
	lastPaneEnd int64 // of its last pane
}

// partitionPieces is the pieces of a group in one partition, in the order of time.
type partitionPieces struct {
	partition *Partition
	pieces    []*piece
}

// group has the pieces of one combination of group values.
type group struct {
	id          string
	byPartition []partitionPieces
	dueTime     int64 // no session that is still held closes before it
	queueIndex  int   // in Table.queue, or ripe

	neededFrom, neededFor int64 // what Table.needs has found for a committed-through; needsAt is unknown after a change
}

const (
	notQueued = -1
	notCached = math.MaxInt64
)

// Session is one session of one group.
type Session struct {
	Start, End int64 // the times of its first and its last record
	Closes     int64 // the closed-through from which on no record can join it

	group      *group
	pieces     []*piece
	neededFrom int64 // a replay finds the same session from the records since then
}

// sessionsOf yields the sessions of a group in the order of time. Their pieces are appended to t.swept.
func (t *Table) sessionsOf(g *group) iter.Seq[Session] {
	from := len(t.piecesBuf)
	for _, tr := range g.byPartition {
		t.piecesBuf = append(t.piecesBuf, tr.pieces...)
	}
	all := t.piecesBuf[from:]
	if len(g.byPartition) > 1 {
		slices.SortFunc(all, func(a, b *piece) int { return cmp.Compare(a.First, b.First) })
	}
	return func(yield func(Session) bool) {
		var s Session
		var began int64 // the first time after a pause, whatever was cut since
		for first := true; len(all) > 0; first = false {
			start := all[0].First
			needs := floorTo(start, t.Max) - t.Max
			if first || start-t.Gap >= s.End {
				began, needs = start, start
			}
			n, end := t.joinPieces(all, began)
			s, all = Session{start, end, t.closingTime(end), g, all[:n], needs}, all[n:]
			if !yield(s) {
				return
			}
		}
	}
}

// joinPieces returns how many pieces, from the first on, are one session, and the time of its last record.
func (r Rules) joinPieces(pieces []*piece, began int64) (n int, end int64) {
	end = pieces[0].Last
	for n = 1; n < len(pieces) && pieces[n].First-r.Gap < end; n++ {
		if block := floorTo(pieces[n].First, r.Max); end < block && began < block-r.Max+r.Gap {
			break
		}
		end = max(end, pieces[n].Last)
	}
	return n, end
}

// held reports whether the session has accumulators.
func (s *Session) held() bool {
	return slices.ContainsFunc(s.pieces, func(p *piece) bool { return p.Held() })
}

// States appends the accumulators of the session, in the order in which they are merged.
func (s *Session) States(dst []*windows.Loose) []*windows.Loose {
	slices.SortFunc(s.pieces, func(a, b *piece) int {
		return cmp.Or(a.partition.panes.ID.Compare(b.partition.panes.ID), cmp.Compare(a.First, b.First))
	})
	for _, p := range s.pieces {
		dst = append(dst, &p.Loose)
	}
	return dst
}
