package months

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/verify/truncation"
)

// This file judges which windows a start skips. Package truncation says what a log gives away about the records that
// it has lost.

const (
	completeWindows = "truncated logs: windows that have all their records"
	completeSkipped = "truncated logs: windows that have all their records, and are skipped"
	shortKept       = "truncated logs: windows that have lost a record without a sign, and are kept"
)

// head returns the first records that a log still has.
func (s *source) head(id stream.Partition) []truncation.Record {
	l := s.logs[id]
	var first []truncation.Record
	for _, r := range l.records[l.start:min(int(l.start)+truncation.HeadLength, len(l.records))] {
		first = append(first, truncation.Record{Time: r.stamp, Straggler: r.stamp < r.arrived+s.features.skew})
	}
	return truncation.Head(first, s.now)
}

// decodedHead is like head, but has the event times that a version with a time field finds in these records.
func (s *source) decodedHead(id stream.Partition) []truncation.Record {
	l := s.logs[id]
	var first []truncation.Record
	for _, r := range l.records[l.start:min(int(l.start)+truncation.HeadLength, len(l.records))] {
		if !r.isOutlier() {
			first = append(first, truncation.Record{Time: r.at, Straggler: r.isLate()})
		}
	}
	return first
}

// removed returns the records that a partition has lost, also those that a mirror has never had.
func (s *source) removed(id stream.Partition) (gone []*record) {
	for _, r := range s.records {
		if r.gone && r.partition == id {
			gone = append(gone, r)
		}
	}
	return gone
}

// doubtful returns the time up to which a start has a reason to expect that records of a partition are missing.
func (o *operator) doubtful(id stream.Partition) int64 {
	latest := int64(stream.None)
	c, committed := o.commits[id]
	if committed && checkpoint.Foreign(c) && c.Offset > 0 { // it is not read from its start
		for _, r := range o.logs[id].records[:c.Offset] {
			latest = max(latest, min(r.stamp, o.now+hour))
			if r.at-r.stamp > o.wanted.maxFuture && !r.isOutlier() {
				latest = max(latest, o.now) // Its time field shows that timestamps are no bound, which leaves only the clock.
			}
		}
	}
	gone := o.removed(id)
	if len(gone) > 0 {
		latest = max(latest, gone[len(gone)-1].at)
	}
	// If the log begins with a straggler that cannot be recognized as one, only a commit can reveal what is gone, and a
	// commit knows no more than the latest time that it has read.
	if head := o.head(id); committed && len(head) > 0 && head[0].Straggler && truncation.Evident(head) == head[0].Time {
		latest = o.now
	}
	if len(gone) > 0 || o.logs[id].start > 0 || o.mirrored != 0 {
		latest = max(latest, truncation.Doubtful(o.head(id), 0, o.now+hour))
		if head := o.decodedHead(id); o.wanted.timed && len(head) > 0 {
			latest = max(latest, truncation.Doubtful(head, 0, o.now+hour))
		}
	}
	if o.wanted.timed && latest != stream.None {
		latest += o.wanted.maxFuture // The spec allows a record that nobody can see to be so far ahead of its timestamp.
	}
	return latest
}

// readsTheLog reports whether a position builds its open windows from the log alone, although the last commit did
// not ask for that, or there is none.
func readsTheLog(pos *checkpoint.Position) bool {
	return pos.Snapshot == nil && (!pos.Committed || pos.Added || pos.Takeover != nil || checkpoint.Foreign(checkpoint.Committed{Offset: pos.Offset, Metadata: pos.Metadata}))
}

// judgeSkips judges and counts the windows of one size that a start skips in a shard.
func (o *operator) judgeSkips(s *shard, size int, all []checkpoint.Position) error {
	skipped, doubtful, decides := int64(stream.None), int64(stream.None), false
	for i := range all {
		pos := all[i].Sizes()[size]
		skipped = max(skipped, pos.Incomplete)
		doubtful = max(doubtful, o.doubtful(pos.Partition))
		decides = decides || readsTheLog(pos) || pos.Incomplete != stream.None
	}
	if !decides {
		return nil
	}
	decided := max(s.writtenThrough(size), s.named[size].skipped)
	if skipped > decided {
		if start, _ := o.wanted.window(size, skipped-1); start > doubtful {
			return fmt.Errorf("%s: windows to %s are skipped, and the logs give a reason to doubt those to %s", sinks[size], moment(skipped), moment(doubtful))
		}
	}
	complete := map[int64]bool{} // by the ends of the windows
	for i := range all {
		for _, r := range o.judge.between(decided, o.now+1) {
			if _, end := o.wanted.window(size, r.at); r.partition == all[i].Partition {
				isComplete, met := complete[end]
				complete[end] = (isComplete || !met) && !r.gone
			}
		}
	}
	var n truncation.Counts
	for end, isComplete := range complete {
		if isComplete {
			n.Add(true, end <= skipped)
		}
	}
	o.seen[completeWindows] += n.Complete
	o.seen[completeSkipped] += n.Skipped
	o.seen[shortKept] += o.excuseUnseen(size, all, max(decided, skipped))
	return nil
}

// excuseUnseen excuses the removed records that a start could not suspect, and returns how many windows lack some.
func (o *operator) excuseUnseen(size int, all []checkpoint.Position, decided int64) int {
	short := map[int64]bool{}
	for i := range all {
		pos := all[i].Sizes()[size]
		// After a loss, a commit that has read nothing knows no more than the log does.
		lostBeforeReading := pos.Incomplete != stream.None && o.commits[pos.Partition].Offset == 0
		if !readsTheLog(pos) && !lostBeforeReading {
			continue
		}
		opensAfter := decided
		// Neither a rollup that returns nor an offset that was set back knows which windows were skipped.
		if pos.Added || pos.Committed && checkpoint.Foreign(o.commits[pos.Partition]) {
			opensAfter = min(decided, pos.Checkpoint.Closed)
		}
		for _, r := range o.removed(pos.Partition) {
			start, end := o.wanted.window(size, r.at)
			if end > opensAfter && o.hides(pos, start) {
				r.unread[size] = true
				short[end] = true
			}
			if end > decided && o.hasCountedByOtherTime(size, r) {
				r.unread[size] = true
			}
		}
	}
	return len(short)
}

// hasCountedByOtherTime reports whether a version with another source of event time has written the window that a record
// had then. If the record is gone, it need not count a second time in the later window that it has now.
func (o *operator) hasCountedByOtherTime(size int, r *record) bool {
	return !r.isLate() && slices.ContainsFunc(o.judge.shardOf(r.partition).written[size], func(w written) bool {
		oldTime := r.eventTime(w.by.timed)
		return w.by.timed != o.wanted.timed && w.start <= oldTime && oldTime < w.end
	})
}

// evident returns the time up to which any start has to expect that a partition has lost records, or None.
func (o *operator) evident(id stream.Partition) int64 {
	latest := truncation.Evident(o.head(id))
	if o.wanted.timed {
		latest = max(latest, truncation.Evident(o.decodedHead(id)))
	}
	return latest
}

// hides reports whether nothing tells a start that a partition has lost records from a time on.
func (o *operator) hides(pos *checkpoint.Position, since int64) bool {
	evident := o.evident(pos.Partition)
	if evident != truncation.None && evident < since {
		return true
	}
	// Without a commit, a log that was emptied by hand looks like one whose records have expired.
	l := o.logs[pos.Partition]
	isEmptied := l.start > 0 && int(l.start) == len(l.records)
	if isEmptied && !pos.Committed && since > o.now-o.retention {
		return true
	}
	// A mirror that begins at offset 0 looks like a complete log. Only the sinks can show that it is not, and --start
	// tells aggrun to leave these aside.
	return o.logs[pos.Partition].start == 0 && o.flags.start != nil
}
