package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file decides which windows are whole. Starts, takeovers, new rollups, resumes and backfills each know
// where they will read a partition from. They describe what lies before as a gap, and ask Rules.lacking.
//
// Nobody can read a removed record, so its time is bounded by what is known, and the least bound counts:
//
//	the log has records      the time of the first one that is no outlier (head.go)
//	the log is empty         the largest timestamp that the broker remembers; else the topic's retention;
//	                         else its other partitions, if they are trimmed too; else the clock
//	a commit has read them   its largest event time
//	it needed none of them   its committed-through time, as long as the same rows count
//	the user knows better    the time of --complete-from
//
// The clock bounds all estimates: a record that is ahead of it must not cause windows up to there to be skipped.

// gap is the part of a partition's history that will not be read: all before an offset.
type gap struct {
	stream.Partition
	endOffset int64
	// wanted is the event time for which the offset was searched, ns. It is None if the offset was not searched for.
	wantedTime int64
	// passed says that the log may still have wanted records before the offset. Otherwise they were searched for,
	// and only removed ones can be missing.
	unsearched bool
	// replacesResults says that the windows may have results, which a wrong estimate would destroy.
	replacesResults bool
	// replaced is when an earlier topic of this name was gone at the latest, ns; 0 if its records do not matter.
	recreatedAt int64
	commit      *foundCommit // nil if there is none
	// completeFrom is the event time from which on the user says that no record was removed, ns; nil if nobody has.
	completeFrom *int64
}

// foundCommit is what a commit knows about the records before its offset.
type foundCommit struct {
	Checkpoint
	offset int64
}

// Retainer is a Log that knows the settings of its topics.
type Retainer interface {
	// Retention returns how long a topic keeps its records, ns; 0 if for ever, or if that is not known.
	Retention(topic string) int64
}

// gapsBefore returns the gaps of partitions without commits. They are read from some offsets, which were found for
// the event time wanted.
func (p Rules) gapsBefore(ids []stream.Partition, at map[stream.Partition]int64, wanted int64, o Origin) []gap {
	gaps := make([]gap, len(ids))
	for i, id := range ids {
		gaps[i] = gap{Partition: id, endOffset: at[id], wantedTime: wanted, completeFrom: o.CompleteFrom}
		if p.Snapshots { // short windows go on without the old topic
			gaps[i].recreatedAt = o.Recreated[id.Topic]
		}
	}
	return gaps
}

// gapsOf returns the gaps of positions, if they are read again from the offsets that were found for an event time.
func gapsOf(positions []*Position, at map[stream.Partition]int64, wanted int64) []gap {
	gaps := make([]gap, len(positions))
	for i, pos := range positions {
		gaps[i] = gap{Partition: pos.Partition, endOffset: at[pos.Partition], wantedTime: wanted, commit: pos.commit}
	}
	return gaps
}

// incompleteThrough returns the end of the last window that may have records in some gaps of a shard, or None.
func (p Rules) incompleteThrough(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) (int64, error) {
	e := evidence{Rules: p.withHeads(), bounds: bounds, origin: o, log: log, retentions: map[string]int64{}}
	var removed, passed []gap
	for _, g := range gaps {
		hasLeads := g.commit != nil && len(g.commit.Leads) > 0
		e.cautious = e.cautious || g.replacesResults || hasLeads
		start := bounds[g.Partition].Start
		hasLostRecords := start > 0 || g.recreatedAt != 0
		switch {
		case g.endOffset > start && g.unsearched:
			passed = append(passed, g)
		// A search that has passed only a few older records proves little, since these may be stragglers.
		case hasLostRecords && g.endOffset < start+headSize:
			removed = append(removed, g)
		}
	}
	if err := e.ask(removed, passed); err != nil {
		return stream.None, err
	}
	end, err := e.ofUnread(passed)
	for _, g := range removed {
		end = max(end, e.ofRemoved(g))
	}
	return end, err
}

// evidence is what is known about the gaps of one shard.
type evidence struct {
	Rules
	bounds map[stream.Partition]Bounds
	origin Origin
	log    Log
	// cautious is set if results are at stake, or a commit has seen records that lead their timestamps.
	cautious bool

	firstTimestamps  map[stream.Partition]int64 // has the logs that have lost records and still have some; see removedThrough
	newestTimestamps map[stream.Partition]int64 // of the logs that are not read at all
	retentions       map[string]int64           // as far as they were needed
}

// ask gets what the broker knows about the logs of some gaps.
func (e *evidence) ask(removed, passed []gap) (err error) {
	var begun, ended []stream.Partition
	for _, g := range removed {
		if e.isEmpty(g.Partition) {
			ended = append(ended, g.Partition)
		} else {
			begun = append(begun, g.Partition)
		}
	}
	for _, g := range passed {
		if g.endOffset >= e.bounds[g.Partition].End.High {
			ended = append(ended, g.Partition)
		}
	}
	if err := e.askFirst(begun); err != nil {
		return err
	}
	if len(ended) > 0 {
		e.newestTimestamps, err = e.log.Newest(ended)
	}
	return err
}

// askFirst reads the heads of logs that have records. Where that gives nothing, it asks for the first timestamp.
func (e *evidence) askFirst(ids []stream.Partition) error {
	if err := e.sampleHeads(ids, e.bounds, e.log); err != nil {
		return err
	}
	e.firstTimestamps = map[stream.Partition]int64{}
	var unread []stream.Partition
	for _, id := range ids {
		e.firstTimestamps[id] = stream.None
		switch since := e.bounds[id].Since; {
		case since != 0: // the log has older records, which do not count
			e.firstTimestamps[id] = since
		case len(e.sampled.heads[id].Timestamps) == 0:
			unread = append(unread, id)
		}
	}
	if len(unread) == 0 {
		return nil
	}
	found, err := e.log.AtTime(unread, 0)
	for id, first := range found {
		e.firstTimestamps[id] = first.Time
	}
	return err
}

func (e *evidence) isEmpty(id stream.Partition) bool {
	return e.bounds[id].Start >= e.bounds[id].End.High
}

func (e *evidence) clock(id stream.Partition) int64 { return e.origin.latestClock(e.bounds[id]) }

// newestOf returns the largest timestamp of a log that is not read at all, or None.
func (e *evidence) newestOf(id stream.Partition) int64 {
	if t, ok := e.newestTimestamps[id]; ok {
		return t
	}
	return stream.None
}

// lastEndOf returns the end of the last window that holds a time. None stays None.
func (p Rules) lastEndOf(t int64) int64 {
	if t == stream.None {
		return t
	}
	return p.LastEnd(p.Pane(t))
}

// ofRemoved returns the end of the last window that may have a record which is gone.
func (e *evidence) ofRemoved(g gap) int64 {
	t := e.byLog(g)
	if g.recreatedAt != 0 && e.bounds[g.Partition].Start == 0 {
		t = min(t, g.recreatedAt)
		for other := range e.firstTimestamps { // the old topic was gone before the first record of any partition
			if other.Topic == g.Topic && e.origin.Recreated[g.Topic] != 0 {
				t = min(t, e.byFirst(other))
			}
		}
	}
	if g.commit != nil && e.isEmpty(g.Partition) && e.sameTimes(g.commit) {
		t = max(t, g.commit.Largest) // all that it has read is gone, and may have been deleted by hand
	}
	// The older records of a compacted log are not read, whatever the user says.
	if g.completeFrom != nil && e.bounds[g.Partition].Since == 0 {
		t = min(t, justBefore(*g.completeFrom))
	}
	if foundOlder := g.endOffset > e.bounds[g.Partition].Start; foundOlder && t < g.wantedTime {
		return stream.None
	}
	if g.commit == nil {
		return e.lastEndOf(t)
	}
	return e.byCommit(g.Partition, g.commit, e.lastEndOf(t))
}

// justBefore returns the last time before another. Nothing is before None.
func justBefore(t int64) int64 {
	if t == stream.None {
		return t
	}
	return t - 1
}

// sameTimes reports whether the version of a commit took the event time from the same place as this one.
func (p Rules) sameTimes(k *foundCommit) bool {
	return p.Fingerprint.effect(k.Fingerprint) < specfields.Times
}

// byLog bounds the event times of removed records by what the broker knows.
func (e *evidence) byLog(g gap) int64 {
	id, clock := g.Partition, e.clock(g.Partition)
	if _, begun := e.firstTimestamps[id]; begun {
		return e.byFirst(id)
	}
	if e.bounds[id].Start == 0 { // its topic is new
		return clock
	}
	if newest := e.newestOf(id); newest != stream.None {
		return e.maxEventTime(id, newest, clock)
	}
	if t := e.byRetention(id); t < clock {
		return t
	}
	others := int64(stream.None) // records are deleted up to a time, which leaves a quiet partition empty
	for other := range e.firstTimestamps {
		if other.Topic == id.Topic {
			others = max(others, e.byFirst(other))
		}
	}
	if others == stream.None {
		return clock
	}
	return others
}

// byFirst bounds them by the first records that are left. A broker that cannot find them proves nothing.
func (e *evidence) byFirst(id stream.Partition) int64 {
	if t := e.removedThrough(id, e.bounds[id], e.firstTimestamps[id], e.clock(id), e.cautious); t != stream.None {
		return t
	}
	return e.clock(id)
}

// byRetention bounds them if they have expired. That cannot be told from a deletion by hand, so it serves only
// where the log has no better answer.
func (e *evidence) byRetention(id stream.Partition) int64 {
	kept, known := e.retentions[id.Topic]
	if !known {
		if r, ok := e.log.(Retainer); ok {
			kept = r.Retention(id.Topic)
		} else if e.origin.Retention != nil {
			kept = e.origin.Retention(id.Topic)
		}
		e.retentions[id.Topic] = kept
	}
	return e.maxEventTime(id, max(e.clock(id)-kept, 0), e.clock(id))
}

// byCommit corrects the estimate of the log by what a commit knows.
func (e *evidence) byCommit(id stream.Partition, k *foundCommit, end int64) int64 {
	sameWindows, sameRows := e.compareWithCommit(id, &k.Checkpoint)
	needed := e.bounds[id].Start > k.Replay
	if needed && sameWindows && end <= k.Closed { // open windows have lost records, whatever the timestamps say
		end = max(end, e.lastEndOf(k.Largest))
		if hasLostUnread := e.bounds[id].Start > k.offset; hasLostUnread {
			end = max(end, e.lastEndOf(e.byOpenWindows(id, k)))
		}
	}
	switch end = min(end, e.byLargest(id, k, end, sameWindows)); {
	case needed || end <= k.Closed:
	case sameRows:
		end = min(end, e.translateEnd(k.Closed, sameWindows))
	case sameWindows || !e.kind().continues(): // only rows that were in no window can be missing
		end = max(k.Closed, min(end, e.lastEndOf(e.byRetention(id))))
	}
	return end
}

// byOpenWindows bounds the event times of removed records if the log begins with late ones, which prove nothing. It
// goes by the first record that belongs to a window which the commit had open.
func (e *evidence) byOpenWindows(id stream.Partition, k *foundCommit) int64 {
	clock := e.clock(id)
	for _, t := range e.sampled.heads[id].Timestamps {
		if t <= clock && e.lastEndOf(t) > k.Closed {
			return e.maxEventTime(id, t, clock)
		}
	}
	return e.byRetention(id)
}

// byLargest returns the end of the last window that has a record which the commit has read or skipped. If other
// records are gone too, or their event times are others now, it returns otherwise.
func (e *evidence) byLargest(id stream.Partition, k *foundCommit, otherwise int64, sameWindows bool) int64 {
	if e.bounds[id].Start > k.offset || !e.sameTimes(k) {
		return otherwise
	}
	return max(e.lastEndOf(k.Largest), e.translateEnd(k.Skipped, sameWindows))
}

// translateEnd returns the end of the last window that may have a record whose windows, in the version of a commit,
// all end by some time.
func (p Rules) translateEnd(end int64, sameWindows bool) int64 {
	if sameWindows || end == stream.None {
		return end
	}
	return p.Lacking(end)
}

// compareWithCommit reports whether the version of a commit has the windows of this one, and whether it counts the same
// rows. Other limits do no harm: a row that they have refused follows one of its pane that counted.
func (p Rules) compareWithCommit(id stream.Partition, k *Checkpoint) (sameWindows, sameRows bool) {
	if !p.kind().continues() || k.Sections[SectionSpans] != "" || k.Sections[SectionSessions] != "" { // the clock does not say where they lie
		return false, false
	}
	window := aspectOf(specfields.HashWindow)
	alike := Checkpoint{Fingerprint: k.Fingerprint}
	alike.Fingerprint[window] = p.Fingerprint[window]
	change := p.changeFrom(id, k)
	return (change < OtherFrame || alike.Fingerprint == k.Fingerprint) && !p.otherZoneData(k), min(change, p.changeFrom(id, &alike)) <= OtherLimits
}

// ofUnread returns the end of the last window that may have records which the logs have, but which are not read.
func (e *evidence) ofUnread(gaps []gap) (int64, error) {
	end, within := int64(stream.None), map[stream.Partition]int64{}
	for _, g := range gaps {
		if id := g.Partition; g.endOffset < e.bounds[id].End.High {
			within[id] = g.endOffset
		} else {
			end = max(end, e.lastEndOf(e.unreadThrough(id, e.newestOf(id), e.clock(id))))
		}
	}
	if len(within) == 0 {
		return end, nil
	}
	boundary, err := e.boundaryAfter(within)
	for id := range within {
		end = max(end, e.Lacking(boundary), e.Lacking(e.unreadThrough(id, boundary, e.clock(id))))
	}
	return end, err
}

// boundaryAfter returns the first boundary of panes that no timestamp before some offsets reaches. A log tells the
// first offset of a time, but not the time of an offset, so this is a binary search.
func (e *evidence) boundaryAfter(at map[stream.Partition]int64) (int64, error) {
	var ids []stream.Partition
	low, high := e.Ceil(0), int64(0)
	for id := range at {
		ids, high = append(ids, id), max(high, e.FirstEnd(e.Pane(e.clock(id))))
	}
	for low < high {
		middle := e.Pane(low + (high-low)/2)
		found, err := e.log.AtTime(ids, middle)
		if err != nil {
			return low, err
		}
		if slices.ContainsFunc(ids, func(id stream.Partition) bool { return found[id].Offset < at[id] }) {
			low = e.FirstEnd(middle)
		} else {
			high = middle
		}
	}
	return low, nil
}

// ExplainEmptied returns the end of a message about skipped windows. It names some topics with a partition that has
// lost all its records, and says how to overrule the guess. It is "" if there are no such topics.
func ExplainEmptied(topics []string) string {
	if len(topics) == 0 {
		return ""
	}
	names := words.List(slices.Compact(slices.Sorted(slices.Values(topics))), 8)
	return ". A partition of " + names + " has lost all its records, so aggrun has to guess how recent they were. " +
		"If you know that they were older, give the time from which the source is complete with --complete-from, to a first start or to aggrun backfill"
}

// skipThrough makes a position leave out the windows up to an end, since they are not whole.
func (pos *Position) skipThrough(end int64) {
	if end > pos.Checkpoint.Closed {
		pos.Incomplete, pos.Checkpoint.Closed, pos.Checkpoint.Skipped = end, end, end
	}
}
