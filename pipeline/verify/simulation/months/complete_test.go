package months

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/truncation"
)

// This file judges which windows a start skips, and notes the records that it can no longer read.
//
// A start may skip only windows that a loss has put in doubt. It need not skip all that have lost records, because the
// first records of a log can mislead it. Such a window has to carry a warning instead.

const (
	completeWindows = "truncated logs: windows that have all their records"
	completeSkipped = "truncated logs: windows that have all their records, and are skipped"
	shortKept       = "truncated logs: windows that have lost a record, and are kept"
)

// removed returns the records that a partition has lost, also those that a mirror has never had.
func (s *source) removed(id stream.Partition) (gone []*record) {
	for _, r := range s.records {
		if r.gone && r.partition == id {
			gone = append(gone, r)
		}
	}
	return gone
}

// left returns the records that a log still has.
func (l *log) left() []*record { return l.records[l.start:] }

// doubtful returns the time up to which a start has a reason to expect that records of a partition are missing.
func (o *operator) doubtful(id stream.Partition) int64 {
	latest := max(o.lastPassedOver(id), o.doubtfulByLog(id))
	if o.wanted.timed && latest != stream.None {
		latest += o.wanted.maxFuture // The spec allows a record that nobody can see to be so far ahead of its timestamp.
	}
	return latest
}

// lastPassedOver returns the latest time of the records before an offset that another program has committed, or None.
func (o *operator) lastPassedOver(id stream.Partition) int64 {
	latest := int64(stream.None)
	c, committed := o.commits[id]
	if !committed || !c.IsForeign() {
		return latest
	}
	for _, r := range o.logs[id].records[:c.Offset] {
		latest = max(latest, min(r.stamp, o.now+hour))
		if r.at-r.stamp > o.wanted.maxFuture && !r.isRowless() {
			latest = max(latest, o.now) // Its time field shows that timestamps are no bound, which leaves only the clock.
		}
	}
	return latest
}

// doubtfulByLog returns the latest time that the lost records of a log can seem to have, or None if it has all.
func (o *operator) doubtfulByLog(id stream.Partition) int64 {
	gone := o.removed(id)
	if len(gone) == 0 && o.logs[id].start == 0 && o.mirrored == 0 {
		return stream.None
	}
	clock := o.now + hour
	left := o.logs[id].left()
	var stamps, eventTimes []int64
	for _, r := range left {
		stamps = append(stamps, r.stamp)
		if o.wanted.timed && !r.isRowless() {
			eventTimes = append(eventTimes, r.at)
		}
	}
	latest := truncation.Doubted(stamps, 0, clock)
	if len(eventTimes) > 0 {
		latest = max(latest, truncation.Doubted(eventTimes, 0, clock))
	}
	if len(gone) > 0 {
		latest = max(latest, gone[len(gone)-1].at)
	}
	// If the log begins with an old record, a start may go by its commit, which knows only the latest time that was read.
	_, committed := o.commits[id]
	first := slices.IndexFunc(left, func(r *record) bool { return r.stamp <= clock })
	if committed && first >= 0 && left[first].stamp < left[first].arrived+o.features.skew {
		latest = max(latest, o.now)
	}
	return latest
}

// readsTheLog reports whether a position builds its open windows from the log alone, although the last commit did
// not ask for that, or there is none.
func readsTheLog(pos *checkpoint.Position) bool {
	isForeign := checkpoint.Committed{Offset: pos.Offset, Metadata: pos.Metadata}.IsForeign()
	return pos.Snapshot == nil && (!pos.Committed || pos.Added || pos.Takeover != nil || isForeign)
}

// judgeSkips judges and counts the windows of one size that a start skips in a shard.
func (o *operator) judgeSkips(s *shard, size int, all []checkpoint.Position) error {
	skipped := int64(stream.None)
	finalThrough := int64(stream.None)
	decides := false
	for i := range all {
		pos := all[i].Sizes()[size]
		skipped = max(skipped, pos.Incomplete)
		finalThrough = max(finalThrough, pos.Checkpoint.CommittedThrough)
		decides = decides || readsTheLog(pos) || pos.Incomplete != stream.None
	}
	if !decides {
		return nil
	}

	decided := max(s.writtenThrough(size), s.named[size].skipped)
	if skipped > decided {
		doubtful := int64(stream.None)
		for i := range all {
			doubtful = max(doubtful, o.doubtful(all[i].Partition))
		}
		if start, _ := o.wanted.window(size, skipped-1); start > doubtful {
			return fmt.Errorf("%s: windows to %s are skipped, and the logs give a reason to doubt those to %s",
				sinks[size], moment(skipped), moment(doubtful))
		}
	}
	o.countComplete(size, all, decided, skipped)
	o.noteUnread(size, all, finalThrough)
	return nil
}

// countComplete counts the windows after the time decided that have all their records, and those of them that are skipped.
func (o *operator) countComplete(size int, all []checkpoint.Position, decided, skipped int64) {
	hasLost := map[int64]bool{} // by the ends of the windows
	for _, r := range o.judge.between(decided, o.now+1) {
		if slices.ContainsFunc(all, func(pos checkpoint.Position) bool { return pos.Partition == r.partition }) {
			_, end := o.wanted.window(size, r.at)
			hasLost[end] = hasLost[end] || r.gone
		}
	}
	for end, isShort := range hasLost {
		if !isShort {
			o.seen[completeWindows]++
		}
		if !isShort && end <= skipped {
			o.seen[completeSkipped]++
		}
	}
}

// noteUnread marks the lost records that the open windows of a start will lack. A warning can then excuse them.
func (o *operator) noteUnread(size int, all []checkpoint.Position, finalThrough int64) {
	// After a change of time, a lost record may have counted in the window before, which is no reason to skip this one.
	hasOtherTimes := o.changes(func(v version) any { return v.timed })
	short := map[int64]bool{} // by the ends of the windows
	for i := range all {
		pos := all[i].Sizes()[size]
		if pos.Snapshot != nil {
			continue
		}
		for _, r := range o.removed(pos.Partition) {
			start, end := o.wanted.window(size, r.at)
			hasToBeSkipped := o.isPlainlyCut(pos.Partition, start) && !hasOtherTimes
			if end > finalThrough && !hasToBeSkipped {
				r.unread[size] = true
				short[end] = true
			}
		}
	}
	o.seen[shortKept] += len(short)
}

// isPlainlyCut reports whether a truncated log begins with an ordinary record from a time on. A window that starts at
// that time and has lost a record has to be skipped, so no warning excuses it.
func (o *operator) isPlainlyCut(id stream.Partition, since int64) bool {
	l := o.logs[id]
	if l.start == 0 || len(l.left()) == 0 {
		return false
	}
	first := l.left()[0]
	return !first.isRowless() && min(first.stamp, first.at) >= since
}
