package simulation

import (
	"github.com/aggrun/aggrun/pipeline/core/engine"
)

// checkClosed checks a new committed-through against what the shard had read. Committed-through may rise at most to the
// least of the partitions' largest event times, less grace; partitions that may have been
// idle do not count. If all were idle, committed-through may rise to the end of the last open window. committed-through
// is always at the end of a window.
func (j *judge) checkClosed(s *session, l *shardModel, closed int64) {
	if closed <= l.closed {
		return
	}
	low, lowest, high, active := int64(never), int64(never), none, false
	for _, b := range l.books {
		if s.told[b.id.Topic] <= b.id.ID && !b.begun {
			continue // no member knew it yet
		}
		high = max(high, b.largest)
		lowest = min(lowest, b.largest)
		if !j.mayBeIdle(s, l, b) {
			active = true
			low = min(low, b.largest)
		}
	}
	bound, silent := j.lessLeast(low), false
	if !active {
		bound = max(j.lessLeast(high), none)
		if !j.s.untilEnd || j.s.closeOpen {
			bound = max(bound, l.openEnd(j.size()), j.knownUntil(high), j.emptyEnd(l))
			silent = closed > j.lessLeast(high)
		}
	}
	if closed > bound {
		j.violate("%s: committed-through rose to %s, may be %s at most (active %v)", l.sink, j.w.clockTime(closed), j.w.clockTime(bound), active)
	}
	if j.s.pane(closed) != closed {
		j.violate("%s: committed-through rose to %s, where no window ends", l.sink, j.w.clockTime(closed))
	}
	j.noteClosed(l, closed, lowest, silent)
}

// less returns the committed-through that belongs to a watermark.
func (j *judge) less(watermark int64) int64 {
	if watermark == none {
		return none
	}
	return watermark - int64(j.s.spec.Window.Grace)
}

// lessLeast is like less if limits have shortened the default wait as far as they may.
func (j *judge) lessLeast(watermark int64) int64 {
	if watermark == none {
		return none
	}
	return watermark - j.s.leastGrace()
}

// firstArrival returns when the first record with an event time came to a shard, as far as its commits have read.
func (l *shardModel) firstArrival() int64 {
	first := int64(never)
	for _, b := range l.books {
		if len(b.raised) > 0 {
			first = min(first, b.entries[b.raised[0]].at)
		}
	}
	return first
}

// openEnd returns the end of the last undecided window.
func (l *shardModel) openEnd(size int64) int64 {
	if n := len(l.windows); n > 0 {
		return l.windows[n-1].start + size
	}
	return none
}

// mayBeIdle reports whether the watermark may have ignored a partition as idle at some time
// since the shard's last commit, or since the worker decided what that commit left over.
func (j *judge) mayBeIdle(s *session, l *shardModel, b *partitionModel) bool {
	if j.s.untilEnd {
		return b.done >= s.taken[b.id].Stop
	}
	idle := j.s.leastIdle()
	if idle == 0 {
		return false
	}
	from := l.at - l.left - 4*sec // an answer about the partition's end may be that old
	raised := len(b.raised)
	for h := b.done; h >= 0; h-- {
		for raised > 0 && b.raised[raised-1] >= h {
			raised--
		}
		last, next := int64(0), int64(never)
		if h > 0 {
			last = b.entries[h-1].at
		}
		if h < int64(len(b.entries)) {
			next = b.entries[h].at
		}
		if next < from {
			return false
		}
		quiet := max(last, from)
		if raised > 0 { // only records that move event time on end the silence
			quiet = max(quiet, b.entries[b.raised[raised-1]].at+idle)
		} else if first := l.firstArrival(); first != never { // a partition without such records is waited for too
			quiet = max(quiet, first+idle)
		}
		if quiet < min(next, j.w.now+1) && b.stable(max(quiet, last)) == h {
			return true
		}
	}
	return false
}

// checkReplay checks that the next owner would read all records that undecided windows
// need.
func (j *judge) checkReplay(l *shardModel, o engine.Offset) {
	m, _ := readMetadata(o.Metadata, o.At)
	b := l.book(o.Partition)
	for _, w := range l.windows {
		if first, ok := w.first[b.index]; ok && m.replay > first {
			j.violate("%v: the next owner would read from %d, window %s needs %d", b.id, m.replay, j.w.clockTime(w.start), first)
		}
	}
	if m.replay > o.At {
		j.violate("%v: to be read from %d, after the committed offset %d", b.id, m.replay, o.At)
	}
}

// checkMaxReplay checks that max_replay would not refuse a restart after a commit with some offsets of a shard.
func (j *judge) checkMaxReplay(l *shardModel, offsets []engine.Offset) {
	for _, o := range offsets {
		m, _ := readMetadata(o.Metadata, o.At)
		l.book(o.Partition).replay = o.At - m.replay
	}
	replay := int64(0)
	for _, b := range l.books {
		replay += b.replay
	}
	if replay > j.s.spec.MaxReplay {
		j.violate("%s: a restart would read %d records again, and max_replay is %d", l.sink, replay, j.s.spec.MaxReplay)
	}
}
