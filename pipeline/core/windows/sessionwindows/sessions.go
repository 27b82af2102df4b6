// Package sessionwindows finds the sessions of a shard. A session is a window that ends where the records of its group
// pause for at least the gap. A shard is the partitions that one worker aggregates together.
//
//	Partition.Place and Pass (is a row late?) -> Partition.Accumulate ... Table.Closed -> Table.Forget
//
// Sessions have no state store. After a restart, a replay reads the records of the open sessions again, and it has to
// find the same sessions as the first reading did. Three rules make sure of that:
//
//  1. Time is divided into panes as wide as the gap, so the records of a group in one pane are always in one session.
//     A piece is a stretch of such panes in one partition, with one set of accumulators. A piece is never divided, and
//     pieces are merged only to compute a result. So memory does not grow with the length of a session.
//  2. A record is late if it is more than grace behind the newest one before it in its partition. That follows from the
//     log. Commits alone cannot decide it: a replay does not know what committed-through was when a record was first
//     read, and a late record could join a written session to an open one.
//  3. A record before committed-through, the time up to which sessions are final, is late too. Where rule 2 has not
//     said so already, the commit stores that time as a floor, which a replay applies at the same offset.
//
// A session that never pauses is cut at a multiple of max, if it began less than the gap after the previous multiple,
// or earlier. So a replay goes back at most twice max.
//
// For example, take a gap of 30 s and a max of 10 minutes:
//
//   - Records at 10:00:05, 10:00:20 and 10:00:45 are one session. It closes when closed-through, the watermark minus
//     grace, reaches 10:01:15. A record at 10:01:15 begins the next session.
//   - If the records go on without a pause, a session that began at 10:00:05 is cut at 10:10. One that began at
//     10:00:45 is cut only at 10:20.
//   - To find the cut at 10:10 again, a replay needs the records from 10:00 on. It then sees one before 10:00:30,
//     however long before that the session really began.
//
// Times are event times in ns, unless a comment says otherwise, and stream.None means that there is no such time.
package sessionwindows

import (
	"cmp"
	"iter"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// Rules say where sessions end. The durations are in ns.
type Rules struct {
	Gap       int64 // a pause of this length or more ends a session; it is at most Max
	Max       int64 // a session that goes on is cut at a multiple of this
	Grace     int64 // how far the records of a partition may be out of order
	MaxGroups int   // how many groups one pane of one partition may have
}

// Grain is the step in which sessions close: one millisecond. A pipeline that resumes from its sink can tell only to a
// millisecond how far results were written.
const Grain = int64(1e6)

// floorTo rounds t down to a multiple of step, also if t is negative.
func floorTo(t, step int64) int64 { return t - (t%step+step)%step }

// paneOf returns the bounds [start, end) of the pane that holds the time t. Panes begin anew at each multiple of Max,
// and the last one before it may be shorter than the gap. So cutting a session never divides a pane.
func (r Rules) paneOf(t int64) (start, end int64) {
	block := floorTo(t, r.Max)
	start = t - (t-block)%r.Gap
	end = min(start+r.Gap, block+r.Max)
	return start, end
}

// closingTime returns the closed-through time at which a session closes, if its last record is at lastTime. That is one
// gap later, rounded up to the Grain.
func (r Rules) closingTime(lastTime int64) int64 { return floorTo(lastTime+r.Gap+Grain-1, Grain) }

// piece holds records of one group and partition that have no pause between them, and no multiple of Max.
//
// Its accumulators are released when its session is written. The piece itself stays for as long as its times show
// where an open session was cut.
type piece struct {
	// Loose has the accumulators, and the times of the First and the Last record.
	windows.Loose
	group     *group
	partition *Partition
	// firstPane is the pane in which the piece begins, and indexInPane is its index in firstPane.pieces.
	firstPane   *pane
	indexInPane int
	// lastPaneEnd is the end of the last pane that has a record of the piece.
	lastPaneEnd int64
}

// partitionPieces are the pieces that a group has in one partition, in the order of time.
type partitionPieces struct {
	partition *Partition
	pieces    []*piece
}

// group has the pieces of one combination of group_by values.
type group struct {
	id string
	// byPartition has an entry for each partition in which the group has pieces.
	byPartition []partitionPieces
	// dueTime is a lower bound: no session of the group that still has accumulators closes before it.
	dueTime int64
	// queueIndex is the index of the group in Table.queue, or notQueued while the group is in Table.ripe.
	queueIndex int
	// neededFrom caches the result of Table.neededFrom for the committed-through time neededFor. Any change of the group
	// sets neededFor to notCached.
	neededFrom int64
	neededFor  int64
}

const (
	notQueued = -1
	notCached = math.MaxInt64
)

// Session is one session of one group.
type Session struct {
	Start, End int64 // the times of its first and its last record
	Closes     int64 // the closed-through time from which on no record can join it

	group  *group
	pieces []*piece
	// neededFrom is the time from which a replay needs the records of the group to find this session again. It is Start,
	// or earlier if the session begins at a cut.
	neededFrom int64
}

// sessionsOf yields the sessions of a group in the order of time, including written ones whose pieces are still there.
// Their lists of pieces are appended to t.piecesBuf, and are valid until the caller empties that.
func (t *Table) sessionsOf(g *group) iter.Seq[Session] {
	from := len(t.piecesBuf)
	for _, own := range g.byPartition {
		t.piecesBuf = append(t.piecesBuf, own.pieces...)
	}
	pieces := t.piecesBuf[from:]
	if len(g.byPartition) > 1 { // the pieces of one partition are in order already
		slices.SortFunc(pieces, func(a, b *piece) int { return cmp.Compare(a.First, b.First) })
	}
	return func(yield func(Session) bool) {
		var previousEnd int64
		var activeSince int64 // the first record after the last real pause, whatever was cut since
		for isFirst := true; len(pieces) > 0; isFirst = false {
			start := pieces[0].First
			// A session that follows no pause begins at a cut. A replay cuts there only if it has the Max before it.
			neededFrom := floorTo(start, t.Max) - t.Max
			followsPause := isFirst || start-t.Gap >= previousEnd
			if followsPause {
				activeSince = start
				neededFrom = start
			}
			count, end := t.joinPieces(pieces, activeSince)
			session := Session{
				Start:      start,
				End:        end,
				Closes:     t.closingTime(end),
				group:      g,
				pieces:     pieces[:count],
				neededFrom: neededFrom,
			}
			pieces = pieces[count:]
			previousEnd = end
			if !yield(session) {
				return
			}
		}
	}
}

// joinPieces returns how many pieces, from the first one on, make up one session, and the time of its last record. The
// pieces are sorted by their first records. activeSince is the time since which the group has had no pause.
func (r Rules) joinPieces(pieces []*piece, activeSince int64) (count int, end int64) {
	end = pieces[0].Last
	for count = 1; count < len(pieces); count++ {
		next := pieces[count]
		followsPause := next.First-r.Gap >= end
		if followsPause {
			break
		}
		block := floorTo(next.First, r.Max)
		crossesMultiple := end < block
		// The group has been active since less than the gap after the previous multiple, or since earlier.
		longEnoughToCut := activeSince < block-r.Max+r.Gap
		if crossesMultiple && longEnoughToCut {
			break
		}
		end = max(end, next.Last)
	}
	return count, end
}

// held reports whether the session still has accumulators. It has none once it is written.
func (s *Session) held() bool {
	return slices.ContainsFunc(s.pieces, func(pc *piece) bool { return pc.Held() })
}

// States appends the accumulators of the session's pieces to dst, in the order in which they have to be merged: by
// partition, and then by time. A fixed order gives the same bits in each reading.
func (s *Session) States(dst []*windows.Loose) []*windows.Loose {
	slices.SortFunc(s.pieces, func(a, b *piece) int {
		byPartition := a.partition.panes.ID.Compare(b.partition.panes.ID)
		return cmp.Or(byPartition, cmp.Compare(a.First, b.First))
	})
	for _, pc := range s.pieces {
		dst = append(dst, &pc.Loose)
	}
	return dst
}
