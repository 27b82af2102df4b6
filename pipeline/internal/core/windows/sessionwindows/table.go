package sessionwindows

import (
	"cmp"
	"container/heap"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// This file finds the sessions that close. Groups wait in a queue, by the earliest time at which one of
// their sessions can close. A record seldom changes the queue: a group is looked at when closed-through has come to it.

// Table has the sessions of one shard.
type Table struct {
	Rules
	store        *windows.Store
	groups       map[string]*group
	queue        queue
	ripe         []*group // those that had a closed session when they left the queue
	ripeSessions int      // about how many closed sessions they have
	lastRipeDue  int64    // when the last of them was due

	// While committed-through is at most catchUp, the records before it are read for the first time. They are not late, and
	// a session that seems to be written may turn out to go on. None: reading began at committed-through.
	catchUpThrough int64

	piecesBuf []*piece
	closedBuf []Session
	touched   []*piece
}

// NewTable makes a table without partitions, whose accumulators are those of a store.
func NewTable(r Rules, store *windows.Store) *Table {
	return &Table{Rules: r, store: store, groups: map[string]*group{}, lastRipeDue: stream.None, catchUpThrough: stream.None}
}

// groupOf returns a group that is about to change. No session that closes before due is affected.
func (t *Table) groupOf(id string, due int64) *group {
	g := t.groups[id]
	if g == nil {
		g = &group{id: id, dueTime: due}
		t.groups[id] = g
		heap.Push(&t.queue, g)
	}
	if g.neededFor = notCached; due < g.dueTime {
		if g.dueTime = due; g.queueIndex != notQueued {
			heap.Fix(&t.queue, g.queueIndex)
		}
	}
	return g
}

// ripen takes groups from the queue that have a session which closes by to, the earliest first. It takes
// all that close by must, and otherwise stops once most groups are ripe.
func (t *Table) ripen(must, to int64, most int) {
	for len(t.queue) > 0 {
		g := t.queue[0]
		if g.dueTime > to || len(t.ripe) >= most && g.dueTime > max(must, t.lastRipeDue) {
			return
		}
		due, n := t.dueOf(g, to, most-t.ripeSessions)
		if due > g.dueTime && len(g.byPartition) > 0 {
			g.dueTime = due
			heap.Fix(&t.queue, 0)
			continue
		}
		heap.Pop(&t.queue)
		t.ripe, t.ripeSessions, t.lastRipeDue = append(t.ripe, g), t.ripeSessions+n, max(t.lastRipeDue, g.dueTime)
	}
}

// dueOf returns when the first session of a group closes that is still held, and how many close by to. It
// counts no further than to most, or 1.
func (t *Table) dueOf(g *group, to int64, most int) (due int64, n int) {
	due, t.piecesBuf = math.MaxInt64, t.piecesBuf[:0]
	for s := range t.sessionsOf(g) {
		if !s.held() {
			continue
		}
		if due = min(due, s.Closes); s.Closes > to {
			break
		}
		if n++; n >= most {
			break
		}
	}
	return due, n
}

// Waiting estimates how many sessions close in (from, to], up to about most. It is 0 only if none does.
func (t *Table) Waiting(from, to int64, most int) int {
	if to <= from {
		return 0
	}
	t.ripen(from+Grain, to, most)
	return t.ripeSessions
}

// Closed lists the sessions that close in (from, to], in the order of that time and their group. Once there are
// most, it adds only those that close with the last. None that closes by through is left. The list is valid
// until the next call of the table.
func (t *Table) Closed(from, to int64, most int) (all []Session, through int64) {
	if to <= from || most <= 0 {
		return nil, from
	}
	if t.ripen(from+Grain, to, most); len(t.queue) > 0 {
		to = min(to, t.queue[0].dueTime-Grain)
	}
	all, t.piecesBuf = t.closedBuf[:0], t.piecesBuf[:0]
	trimAt := 2 * min(most, math.MaxInt/4)
	for _, g := range t.ripe {
		for s := range t.sessionsOf(g) {
			if s.Closes > to {
				break
			}
			if s.Closes > from {
				all = append(all, s)
			}
		}
		if len(all) >= trimAt { // a backlog can close many commits' worth at once
			all, to = earliest(all, most, to)
			trimAt = 2 * len(all)
		}
	}
	t.closedBuf = all
	return earliest(all, most, to)
}

// earliest sorts the sessions that close by to, and returns the first ones as Closed does.
func earliest(all []Session, most int, to int64) (first []Session, through int64) {
	slices.SortFunc(all, func(a, b Session) int {
		if a.Closes != b.Closes {
			return cmp.Compare(a.Closes, b.Closes)
		}
		return cmp.Or(cmp.Compare(a.group.id, b.group.id), cmp.Compare(a.Start, b.Start))
	})
	for n := most; n < len(all); n++ {
		if all[n].Closes > all[n-1].Closes {
			return all[:n], all[n-1].Closes
		}
	}
	return all, to
}

// Due is the earliest time after closed at which a session can close.
func (t *Table) Due(closed int64) int64 {
	due := int64(math.MaxInt64)
	if len(t.queue) > 0 {
		due = t.queue[0].dueTime
	}
	if len(t.ripe) > 0 {
		due = min(due, t.ripe[0].dueTime)
	}
	return max(due, closed+Grain)
}

// writtenThrough returns the time by which sessions are known to be written: closed, or None while the table catches up.
func (t *Table) writtenThrough(closed int64) int64 {
	if closed <= t.catchUpThrough {
		return stream.None
	}
	return closed
}

// neededFrom returns the time from which on a replay needs the records of a group, if closed is committed.
func (t *Table) neededFrom(g *group, closed int64) int64 {
	if g.dueTime > closed {
		return stream.None // nothing has closed since its pieces were last dropped
	}
	if g.neededFor != closed {
		g.neededFrom, g.neededFor, t.piecesBuf = math.MaxInt64, closed, t.piecesBuf[:0]
		for s := range t.sessionsOf(g) {
			if s.Closes > closed {
				g.neededFrom = s.neededFrom
				break
			}
		}
	}
	return g.neededFrom
}

// Forget drops the sessions that committed-through has closed. Partition.Forget follows.
func (t *Table) Forget(closed int64) {
	if closed = t.writtenThrough(closed); closed == stream.None {
		return
	}
	t.ripen(closed, closed, 0)
	for _, g := range t.ripe {
		t.release(g, closed)
		if len(g.byPartition) == 0 {
			delete(t.groups, g.id)
			continue
		}
		g.dueTime, _ = t.dueOf(g, closed, 0)
		heap.Push(&t.queue, g)
	}
	clear(t.ripe)
	clear(t.closedBuf[:cap(t.closedBuf)])
	t.ripe, t.ripeSessions, t.lastRipeDue = t.ripe[:0], 0, stream.None
}

// release frees the accumulators of a group's written sessions, and drops the pieces that no replay needs.
func (t *Table) release(g *group, closed int64) {
	needs := int64(math.MaxInt64)
	t.piecesBuf = t.piecesBuf[:0]
	for s := range t.sessionsOf(g) {
		if s.Closes > closed {
			needs = s.neededFrom
			break
		}
		for _, p := range s.pieces {
			t.store.Release(p.partition.panes, &p.Loose)
		}
	}
	g.drop(func(p *piece) bool { return p.Last < needs })
}

// drop removes pieces whose accumulators are released.
func (g *group) drop(which func(*piece) bool) {
	for i := range g.byPartition {
		g.byPartition[i].pieces = slices.DeleteFunc(g.byPartition[i].pieces, func(p *piece) bool {
			if !which(p) {
				return false
			}
			p.leave()
			return true
		})
	}
	g.byPartition = slices.DeleteFunc(g.byPartition, func(tr partitionPieces) bool { return len(tr.pieces) == 0 })
}

// Samples counts the values that exact quantiles keep in the open sessions that begin by low, and these sessions.
func (t *Table) Samples(low, closed int64) (values int64, sessions int) {
	for _, g := range t.groups {
		t.piecesBuf = t.piecesBuf[:0]
		for s := range t.sessionsOf(g) {
			if s.Closes <= closed || s.Start > low {
				continue
			}
			sessions++
			for _, p := range s.pieces {
				values += p.Samples()
			}
		}
	}
	return values, sessions
}

// queue is a heap of groups by due.
type queue []*group

func (q queue) Len() int           { return len(q) }
func (q queue) Less(i, j int) bool { return q[i].dueTime < q[j].dueTime }

func (q queue) Swap(i, j int) {
	q[i], q[j] = q[j], q[i]
	q[i].queueIndex, q[j].queueIndex = i, j
}

func (q *queue) Push(g any) {
	*q = append(*q, g.(*group))
	(*q)[len(*q)-1].queueIndex = len(*q) - 1
}

func (q *queue) Pop() any {
	n := len(*q) - 1
	g := (*q)[n]
	(*q)[n], *q, g.queueIndex = nil, (*q)[:n], notQueued
	return g
}
