package sessionwindows

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file finds the sessions that close, and drops those that are written.
//
// A session closes when closed-through (the watermark minus grace) is one gap past its last record, rounded up to the
// Grain of a millisecond. It is final once committed-through has reached that time too. The table does not store
// sessions. It stores pieces, each with some records of one group and partition, and sessionsOf joins them on demand. A
// piece is held while it has accumulators, that is, until its session is written. Times are event times in ns.
//
// Groups wait in a queue by their dueTime, the earliest time at which one of their sessions can close. A record that
// prolongs a session does not change the queue. The group is looked at only when closed-through reaches its dueTime. It
// then either gets a later dueTime, or leaves the queue and is ripe until the next commit.
//
// sessionsOf yields the sessions of a group in the order of time, each with the closed-through time at which it Closes.
// A session that never pauses is cut at multiples of Max. A session's neededFrom is the time from which a replay needs
// the group's records to find it again: its start, or earlier if it begins at a cut. None is before any time.

// Table has the sessions of one shard, the partitions that one worker aggregates together.
type Table struct {
	Rules
	// store makes and releases the accumulators of pieces.
	store *windows.Store
	// groups has all groups by their ids. Each is either in queue or in ripe.
	groups map[string]*group
	queue  queue
	// ripe lists the groups that had a closed session, or no piece at all, when they left the queue.
	ripe []*group
	// ripeSessions estimates how many closed sessions the ripe groups have.
	ripeSessions int
	// lastRipeDue is the latest dueTime with which a group became ripe, or None if none is ripe.
	lastRipeDue int64

	// catchUpThrough is set if the pipeline began at some committed-through time without a commit that tells where the
	// open sessions begin, as after a start at a time. It then reads from earlier, to get these sessions complete. While
	// committed-through is at most catchUpThrough, the records before it are read for the first time. They are not late,
	// and a session that seems to be written may turn out to go on. It is None if there is nothing to catch up on.
	catchUpThrough int64

	// These slices are reused from call to call.
	piecesBuf []*piece  // the pieces of the sessions that sessionsOf yields
	closedBuf []Session // the result of Closed
	touched   []*piece  // the pieces that Partition.Accumulate is adding rows to
}

// NewTable returns a table without partitions, which takes its accumulators from store.
func NewTable(r Rules, store *windows.Store) *Table {
	return &Table{
		Rules:          r,
		store:          store,
		groups:         map[string]*group{},
		lastRipeDue:    stream.None,
		catchUpThrough: stream.None,
	}
}

// groupOf returns the group with an id, and creates it if necessary. The caller is about to change the pieces of the
// group, in a way that affects no session which closes before dueTime. So the group has to be due by then.
func (t *Table) groupOf(id string, dueTime int64) *group {
	g := t.groups[id]
	if g == nil {
		g = &group{id: id, dueTime: dueTime}
		t.groups[id] = g
		heap.Push(&t.queue, g)
	}
	g.neededFor = notCached // the cached result of neededFrom may no longer hold
	if dueTime < g.dueTime {
		g.dueTime = dueTime
		if g.queueIndex != notQueued {
			heap.Fix(&t.queue, g.queueIndex)
		}
	}
	return g
}

// ripen moves the groups that have a session which closes by closedThrough from the queue to t.ripe, the earliest first.
//
// It may stop once limit groups are ripe. But it always takes the groups that are due by mustThrough, so that the caller
// makes progress. It also takes those that are due together with a ripe one, because sessions that close at the same
// time have to be in the same commit.
func (t *Table) ripen(mustThrough, closedThrough int64, limit int) {
	for len(t.queue) > 0 {
		g := t.queue[0]
		if g.dueTime > closedThrough {
			return
		}
		canWait := g.dueTime > max(mustThrough, t.lastRipeDue)
		if len(t.ripe) >= limit && canWait {
			return
		}

		// The dueTime of a group is only a lower bound, since later records may have prolonged its session. A group
		// without pieces becomes ripe all the same, so that Forget deletes it.
		dueTime, closedSessions := t.dueOf(g, closedThrough, limit-t.ripeSessions)
		if dueTime > g.dueTime && len(g.byPartition) > 0 {
			g.dueTime = dueTime
			heap.Fix(&t.queue, 0)
			continue
		}
		heap.Pop(&t.queue)
		t.ripe = append(t.ripe, g)
		t.ripeSessions += closedSessions
		t.lastRipeDue = max(t.lastRipeDue, g.dueTime)
	}
}

// dueOf looks at the sessions of a group that are not written yet. It returns when the first of them closes, or MaxInt64
// if there is none, and how many close by closedThrough. It stops counting at limit, or at 1 if limit is less.
func (t *Table) dueOf(g *group, closedThrough int64, limit int) (dueTime int64, closedSessions int) {
	dueTime = math.MaxInt64
	t.piecesBuf = t.piecesBuf[:0]
	for s := range t.sessionsOf(g) {
		if !s.held() {
			continue
		}
		dueTime = min(dueTime, s.Closes)
		if s.Closes > closedThrough {
			break
		}
		closedSessions++
		if closedSessions >= limit {
			break
		}
	}
	return dueTime, closedSessions
}

// Waiting estimates how many sessions close in (committedThrough, closedThrough], and so wait for a commit. It counts up
// to about limit, and returns 0 only if no session waits. The engine uses that to decide when to commit.
func (t *Table) Waiting(committedThrough, closedThrough int64, limit int) int {
	if closedThrough <= committedThrough {
		return 0
	}
	t.ripen(committedThrough+Grain, closedThrough, limit)
	return t.ripeSessions
}

// Closed lists the sessions that close in (committedThrough, closedThrough], sorted by that time and then by group. Once
// it has limit sessions, it adds only those that close together with the last one.
//
// No session that closes by through is left out, so a commit with these sessions can raise committed-through to it. The
// list is valid until the next call of a method of the table.
func (t *Table) Closed(committedThrough, closedThrough int64, limit int) (sessions []Session, through int64) {
	if closedThrough <= committedThrough || limit <= 0 {
		return nil, committedThrough
	}
	t.ripen(committedThrough+Grain, closedThrough, limit)

	// The groups that are left in the queue are not looked at, so the commit must end before the first of them is due.
	through = closedThrough
	if len(t.queue) > 0 {
		through = min(through, t.queue[0].dueTime-Grain)
	}

	sessions = t.closedBuf[:0]
	t.piecesBuf = t.piecesBuf[:0]
	// In a backlog, the ripe groups can have the sessions of many commits. So the list is trimmed whenever it has doubled.
	trimAt := 2 * min(limit, math.MaxInt/4) // the min prevents an overflow
	for _, g := range t.ripe {
		for s := range t.sessionsOf(g) {
			if s.Closes > through {
				break
			}
			if s.Closes > committedThrough {
				sessions = append(sessions, s)
			}
		}
		if len(sessions) >= trimAt {
			sessions, through = earliest(sessions, limit, through)
			trimAt = 2 * len(sessions)
		}
	}
	t.closedBuf = sessions
	return earliest(sessions, limit, through)
}

// earliest sorts sessions, which all close by closedThrough. It returns the first limit of them, and any further ones
// that close together with the last of these. through is closedThrough if none is left out, and otherwise the time at
// which the last returned session closes.
func earliest(sessions []Session, limit int, closedThrough int64) (first []Session, through int64) {
	// The group and the start make the order independent of that in which the groups became ripe. The start
	// matters only if two sessions of one group close together.
	slices.SortFunc(sessions, func(a, b Session) int {
		if a.Closes != b.Closes {
			return cmp.Compare(a.Closes, b.Closes)
		}
		return cmp.Or(cmp.Compare(a.group.id, b.group.id), cmp.Compare(a.Start, b.Start))
	})
	for n := limit; n < len(sessions); n++ {
		if sessions[n].Closes > sessions[n-1].Closes {
			return sessions[:n], sessions[n-1].Closes
		}
	}
	return sessions, closedThrough
}

// Due returns the earliest time after committedThrough at which a session can close, or MaxInt64 if there is no group.
func (t *Table) Due(committedThrough int64) int64 {
	dueTime := int64(math.MaxInt64)
	if len(t.queue) > 0 {
		dueTime = t.queue[0].dueTime
	}
	if len(t.ripe) > 0 { // groups become ripe in the order in which they are due
		dueTime = min(dueTime, t.ripe[0].dueTime)
	}
	return max(dueTime, committedThrough+Grain)
}

// finalThrough returns the time up to which sessions are known to be final. That is committedThrough, except while
// the table catches up: a session that seems to have closed by then may still go on, so the result is None.
func (t *Table) finalThrough(committedThrough int64) int64 {
	if committedThrough <= t.catchUpThrough {
		return stream.None
	}
	return committedThrough
}

// neededFrom returns the time from which a replay needs the records of a group, once the sessions that close by
// finalThrough are written. None means that it needs all pieces of the group, and MaxInt64 that it needs none.
func (t *Table) neededFrom(g *group, finalThrough int64) int64 {
	if g.dueTime > finalThrough {
		return stream.None // no session has closed since the group's needless pieces were last dropped
	}
	// The answer is asked for with each piece in each partition, so the group caches it.
	if g.neededFor != finalThrough {
		g.neededFor = finalThrough
		g.neededFrom = math.MaxInt64
		t.piecesBuf = t.piecesBuf[:0]
		for s := range t.sessionsOf(g) {
			if s.Closes > finalThrough {
				g.neededFrom = s.neededFrom
				break
			}
		}
	}
	return g.neededFrom
}

// Forget drops the sessions that close by committedThrough, after their commit has succeeded. The ripe groups return to
// the queue, unless nothing is left of them. The caller then has to call Forget on each Partition.
func (t *Table) Forget(committedThrough int64) {
	finalThrough := t.finalThrough(committedThrough)
	if finalThrough == stream.None {
		return
	}
	t.ripen(finalThrough, finalThrough, 0) // all groups that are due, without a limit
	for _, g := range t.ripe {
		t.release(g, finalThrough)
		if len(g.byPartition) == 0 {
			delete(t.groups, g.id)
			continue
		}
		g.dueTime, _ = t.dueOf(g, finalThrough, 0)
		heap.Push(&t.queue, g)
	}
	// The buffers must not keep the deleted groups in memory.
	clear(t.ripe)
	clear(t.closedBuf[:cap(t.closedBuf)])
	t.ripe = t.ripe[:0]
	t.ripeSessions = 0
	t.lastRipeDue = stream.None
}

// release frees the accumulators of a group's sessions that close by finalThrough. It drops their pieces too, except
// those that a replay needs to find the cut at which the first open session begins.
func (t *Table) release(g *group, finalThrough int64) {
	neededFrom := int64(math.MaxInt64)
	t.piecesBuf = t.piecesBuf[:0]
	for s := range t.sessionsOf(g) {
		if s.Closes > finalThrough {
			neededFrom = s.neededFrom
			break
		}
		for _, pc := range s.pieces {
			t.store.Release(pc.partition.panes, &pc.Loose)
		}
	}
	g.drop(func(pc *piece) bool { return pc.Last < neededFrom })
}

// drop removes the pieces for which shouldDrop returns true, from the group and from the panes in which they begin. The
// caller is responsible for releasing their accumulators.
func (g *group) drop(shouldDrop func(*piece) bool) {
	for i := range g.byPartition {
		own := &g.byPartition[i]
		own.pieces = slices.DeleteFunc(own.pieces, func(pc *piece) bool {
			if !shouldDrop(pc) {
				return false
			}
			pc.leave()
			return true
		})
	}
	g.byPartition = slices.DeleteFunc(g.byPartition, func(own partitionPieces) bool { return len(own.pieces) == 0 })
}

// Samples counts the sessions that begin by startThrough and close after committedThrough, and the values that they
// count against max_samples, such as those of exact quantiles. The engine stops the pipeline if too many remain
// although all closed sessions are committed.
func (t *Table) Samples(startThrough, committedThrough int64) (values int64, sessions int) {
	for _, g := range t.groups {
		t.piecesBuf = t.piecesBuf[:0]
		for s := range t.sessionsOf(g) {
			if s.Closes <= committedThrough || s.Start > startThrough {
				continue
			}
			sessions++
			for _, pc := range s.pieces {
				values += t.store.SamplesOf(&pc.Loose)
			}
		}
	}
	return values, sessions
}
