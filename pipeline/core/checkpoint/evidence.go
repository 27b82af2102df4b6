package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file estimates how recent the records in a gap can be. A gap is the part of a partition's history that will not
// be read, and completeness.go has an example. There are two cases: ofRemoved is for records that are gone from the
// log, and ofUnread for records that the log still has. Both return the end of the last window that may be incomplete.
//
// The head of a log is its first few records that are left. In a checkpoint, CommittedThrough is the committed-through
// time (all windows that end by then are final), Skipped the time up to which windows were skipped, Largest the largest
// event time that was read, and Replay the first offset that the open windows need. Times are in nanoseconds. None is
// less than every real time.
//
// Bounds.Start is the oldest offset that a log still has, and End.High is its high watermark. Bounds.Since is 0 unless
// the log is compacted, and is then the timestamp before which its records count as gone. lastEndOf gives the end of
// the last window that holds an event time. maxEventTime turns a timestamp into the latest event time that its record
// is expected to have: it adds max_future if a field holds the event time, and never passes the clock.

// Retainer is a Log that knows the settings of its topics.
type Retainer interface {
	// Retention returns how long a topic keeps its records, in nanoseconds. It returns 0 if the topic keeps them for
	// ever, or if its retention is not known.
	Retention(topic string) int64
}

// evidence is what is known about the gaps of one shard.
type evidence struct {
	Rules
	bounds map[stream.Partition]Bounds
	origin Origin
	log    Log
	// cautious is set if existing results are at stake, or if a commit has seen records whose event time is ahead of
	// their timestamp. Then a removed record is assumed to have been ahead by all of max_future.
	cautious bool

	// firstTimestamps has an entry for each log that has lost records and still has some. The value stands in for the
	// head of the log: it is Bounds.Since for a compacted log, and the timestamp of the first record if the head could
	// not be read. Otherwise it is None.
	firstTimestamps map[stream.Partition]int64
	// newestTimestamps has the largest timestamp of each log of which no record will be read, or None.
	newestTimestamps map[stream.Partition]int64
	// retentions caches the retention of the topics for which it was needed, as a duration. 0 means none is known.
	retentions map[string]int64
}

// ask fills firstTimestamps and newestTimestamps with what the broker knows about the logs of some gaps.
func (e *evidence) ask(removed, unread []gap) error {
	var needFirst, needNewest []stream.Partition
	for _, g := range removed {
		if e.isEmpty(g.Partition) {
			needNewest = append(needNewest, g.Partition)
		} else {
			needFirst = append(needFirst, g.Partition)
		}
	}
	for _, g := range unread {
		if g.endOffset >= e.bounds[g.Partition].End.High { // The gap is the entire log.
			needNewest = append(needNewest, g.Partition)
		}
	}
	if err := e.askFirst(needFirst); err != nil {
		return err
	}
	if len(needNewest) == 0 {
		return nil
	}
	var err error
	e.newestTimestamps, err = e.log.Newest(needNewest)
	return err
}

// askFirst reads the heads of logs that have records. Where that gives nothing, it asks for the first timestamp.
func (e *evidence) askFirst(partitions []stream.Partition) error {
	if err := e.sampleHeads(partitions, e.bounds, e.log); err != nil {
		return err
	}
	e.firstTimestamps = map[stream.Partition]int64{}
	var withoutHead []stream.Partition
	for _, p := range partitions {
		e.firstTimestamps[p] = stream.None
		compactedBefore := e.bounds[p].Since
		switch {
		case compactedBefore != 0: // The log has older records, but they count as gone.
			e.firstTimestamps[p] = compactedBefore
		case len(e.sampled.heads[p].Timestamps) == 0:
			withoutHead = append(withoutHead, p)
		}
	}
	if len(withoutHead) == 0 {
		return nil
	}
	found, err := e.log.AtTime(withoutHead, 0) // A search for the time 0 finds the first record.
	for p, first := range found {
		e.firstTimestamps[p] = first.Time
	}
	return err
}

func (e *evidence) isEmpty(p stream.Partition) bool {
	return e.bounds[p].Start >= e.bounds[p].End.High
}

// clock returns the latest time that a correct clock can have shown when the bounds of a partition were read.
func (e *evidence) clock(p stream.Partition) int64 { return e.origin.latestClock(e.bounds[p]) }

// newestOf returns the largest timestamp of a log of which no record will be read, or None if it is not known.
func (e *evidence) newestOf(p stream.Partition) int64 {
	if timestamp, ok := e.newestTimestamps[p]; ok {
		return timestamp
	}
	return stream.None
}

// ofRemoved returns the end of the last window that may have a record which is gone from the log of a gap, or None.
func (e *evidence) ofRemoved(g gap) int64 {
	latest := e.latestRemoved(g)

	// The end of the gap was found by a search for wantedTime, unless that is None. If the search has passed older
	// records, and the estimate agrees, nothing wanted is missing.
	foundOlder := g.endOffset > e.bounds[g.Partition].Start
	if foundOlder && latest < g.wantedTime {
		return stream.None
	}
	if g.commit == nil {
		return e.lastEndOf(latest)
	}
	return e.byCommit(g.Partition, g.commit, e.lastEndOf(latest))
}

// latestRemoved returns the latest event time that a record can have which is gone from the log of a gap, or None.
func (e *evidence) latestRemoved(g gap) int64 {
	b := e.bounds[g.Partition]
	latest := e.byLog(g) // the latest event time that a removed record can have

	// recreatedAt is the latest time at which an earlier topic of this name can have been deleted, or 0 if none
	// matters.
	onlyOldTopicIsMissing := g.recreatedAt != 0 && b.Start == 0
	if onlyOldTopicIsMissing {
		latest = min(latest, g.recreatedAt)
		// If the topic is known to be recreated, the old one was gone before the first record of any new partition.
		for other := range e.firstTimestamps {
			if other.Topic == g.Topic && e.origin.Recreated[g.Topic] != 0 {
				latest = min(latest, e.byFirst(other))
			}
		}
	}
	// All records that the commit has read are gone. They may have been deleted by hand, long before they expired.
	if g.commit != nil && e.isEmpty(g.Partition) && e.sameTimes(g.commit) {
		latest = max(latest, g.commit.Largest)
	}
	// With --complete-from, the user says that no record from that event time on was removed. But the older records of
	// a compacted log are not read, whatever the user says.
	isCompacted := b.Since != 0
	if g.completeFrom != nil && !isCompacted {
		latest = min(latest, justBefore(*g.completeFrom))
	}
	return latest
}

// justBefore returns the last time before t. Nothing is before None, so it stays None.
func justBefore(t int64) int64 {
	if t == stream.None {
		return t
	}
	return t - 1
}

// sameTimes reports whether the version that made a commit took the event time from the same place as this one.
func (r Rules) sameTimes(k *foundCommit) bool {
	return r.Fingerprint.effect(k.Fingerprint) < specfields.Times
}

// byLog returns the latest event time that a removed record can have, according to what the broker knows. It tries the
// best evidence first, and falls back on the clock.
func (e *evidence) byLog(g gap) int64 {
	p := g.Partition
	clock := e.clock(p)
	if _, hasRecords := e.firstTimestamps[p]; hasRecords {
		return e.byFirst(p)
	}
	if e.bounds[p].Start == 0 { // The topic is new, and its empty log says nothing about the old one.
		return clock
	}
	if newest := e.newestOf(p); newest != stream.None {
		return e.maxEventTime(p, newest, clock)
	}
	if expired := e.byRetention(p); expired < clock {
		return expired
	}
	// Records are usually deleted up to a time, which leaves a quiet partition empty. The other partitions of the topic
	// show what that time was.
	ofOthers := int64(stream.None)
	for other := range e.firstTimestamps {
		if other.Topic == p.Topic {
			ofOthers = max(ofOthers, e.byFirst(other))
		}
	}
	if ofOthers == stream.None {
		return clock
	}
	return ofOthers
}

// byFirst returns the latest event time that a removed record can have, according to the first records that are left.
// If the broker cannot find these, that proves nothing, and only the clock is a bound.
func (e *evidence) byFirst(p stream.Partition) int64 {
	latest := e.removedThrough(p, e.bounds[p], e.firstTimestamps[p], e.clock(p), e.cautious)
	if latest == stream.None {
		return e.clock(p)
	}
	return latest
}

// byRetention returns the latest event time that a removed record can have if it has expired. Without a known
// retention, that is the clock. Expiry cannot be told from a deletion by hand, so this bound serves only where the log
// has no better one.
func (e *evidence) byRetention(p stream.Partition) int64 {
	// Both the log and the origin give 0 for a retention that they do not know.
	retention, known := e.retentions[p.Topic]
	if !known {
		if retainer, ok := e.log.(Retainer); ok {
			retention = retainer.Retention(p.Topic)
		} else if e.origin.Retention != nil {
			retention = e.origin.Retention(p.Topic)
		}
		e.retentions[p.Topic] = retention
	}
	latestExpired := max(e.clock(p)-retention, 0)
	return e.maxEventTime(p, latestExpired, e.clock(p))
}

// byCommit corrects an estimate by what the partition's commit k knows. Both end and the result are the end of the last
// window that may have a removed record. end goes by the log alone. k.offset is the committed offset, from which on the
// pipeline has read nothing.
func (e *evidence) byCommit(p stream.Partition, k *foundCommit, end int64) int64 {
	sameWindows, sameRows := e.compareWithCommit(p, &k.Checkpoint)
	lostNeededRecords := e.bounds[p].Start > k.Replay

	// The offsets show that open windows may have lost records, and the log begins with late ones, which hide that.
	if lostNeededRecords && sameWindows && e.isLateAfter(k, end) {
		lostUnreadRecords := e.bounds[p].Start > k.offset
		if lostUnreadRecords {
			end = max(end, e.lastEndOf(e.behindLateRecords(p, k, end)))
		}
		end = max(end, e.lastEndOf(k.Largest))
	}
	end = min(end, e.byLargest(p, k, end, sameWindows))
	if lostNeededRecords || end <= k.CommittedThrough {
		return end
	}

	// The timestamps suggest that open windows have lost records, but the commit needed none of the removed ones.
	switch {
	case sameRows:
		// Each removed row that counts was in windows that are final.
		return min(end, e.translateEnd(k.CommittedThrough, sameWindows))
	case sameWindows || !e.kind().continues():
		// Only rows that were in no window can be missing, such as those that the old version filtered out. They
		// are taken to have expired. The second condition stands for sessions and spans.
		latest := e.byRetention(p)
		// If all records that the commit has read are gone, so is the latest of them, whether it has expired or not.
		if e.bounds[p].Start >= k.offset && e.sameTimes(k) {
			latest = max(latest, k.Largest)
		}
		return max(k.CommittedThrough, min(end, e.lastEndOf(latest)))
	}
	return end
}

// isLateAfter reports whether a record that follows the commit k is late, so that its time says nothing about the
// records before it. end is the end of the last window that holds the record.
//
// A record is usually late if its windows are final. But a skip makes windows final before their time: if a start on
// 13 August skips that month, the records of 31 August are still in order. So a record of a window that was skipped and
// never written is late only if the commit had reached a later window.
func (r Rules) isLateAfter(k *foundCommit, end int64) bool {
	if end > k.CommittedThrough {
		return false
	}
	closedSinceSkip := k.CommittedThrough > k.Skipped
	isWritten := end <= k.Written().Through
	if closedSinceSkip || isWritten {
		return true
	}
	if k.Largest == stream.None { // The commit has read nothing, so it is taken to be in the last skipped window.
		return end < k.CommittedThrough
	}
	return end < r.lastEndOf(k.Largest)
}

// behindLateRecords returns the latest event time that a removed record can have if the commit k has not read it, and
// the log begins with late records. end is the end of the last window that holds these.
//
// Late records that are not behind those which the commit has read may simply be history, in order. A partition has to
// read that first if it has joined its shard, or if its offset was set back. The removed records are then taken to have
// expired, so that the open windows are not skipped for the loss of records that are weeks older.
func (e *evidence) behindLateRecords(p stream.Partition, k *foundCommit, end int64) int64 {
	latest := e.byTimelyRecord(p, k)
	mayBeHistory := end >= e.lastEndOf(k.Largest)
	if mayBeHistory {
		return min(latest, e.byRetention(p))
	}
	return latest
}

// byTimelyRecord returns the latest event time that a removed record can have if the log begins with late records,
// which prove nothing. It goes by the first record of the head that is neither late nor ahead of the clock.
func (e *evidence) byTimelyRecord(p stream.Partition, k *foundCommit) int64 {
	clock := e.clock(p)
	for _, timestamp := range e.sampled.heads[p].Timestamps {
		if timestamp <= clock && !e.isLateAfter(k, e.lastEndOf(timestamp)) {
			return e.maxEventTime(p, timestamp, clock)
		}
	}
	return e.byRetention(p)
}

// byLargest returns the end of the last window that has a record which the commit has read or skipped. That is no
// bound if records after the committed offset are gone too, or if event times come from another place now. Then it
// returns fallback.
func (e *evidence) byLargest(p stream.Partition, k *foundCommit, fallback int64, sameWindows bool) int64 {
	lostUnreadRecords := e.bounds[p].Start > k.offset
	if lostUnreadRecords || !e.sameTimes(k) {
		return fallback
	}
	// A later start, such as --start, passes over records without reading or skipping them. If nothing has been read
	// since, all that is known is that their windows are final, which does not say that a longer window is complete.
	// Without a retention, nothing would ever end that doubt, so a quiet topic would cost every new rollup a window.
	hasReadNothing := k.Largest == stream.None && k.Skipped == stream.None
	hasOtherClockWindows := !sameWindows && e.kind().continues()
	if hasReadNothing && hasOtherClockWindows && e.byRetention(p) < e.clock(p) {
		return e.translateEnd(k.CommittedThrough, sameWindows)
	}
	return max(e.lastEndOf(k.Largest), e.translateEnd(k.Skipped, sameWindows))
}

// translateEnd converts the end of a window of the version that made a commit to one of this version. Take the records
// whose windows, in that version, all end by end. The result is the end of the last window of this version that can
// hold one of them. With other windows, that is the last one that starts before end.
func (r Rules) translateEnd(end int64, sameWindows bool) int64 {
	if sameWindows || end == stream.None {
		return end
	}
	return r.EndOfLastStartedBefore(end)
}

// compareWithCommit reports whether the version that made a commit has the same windows as this one, and whether it
// counts the same rows. Other limits, such as max_groups, make no difference here: a row that they have refused follows
// a row of the same pane that counted.
func (r Rules) compareWithCommit(p stream.Partition, k *Checkpoint) (sameWindows, sameRows bool) {
	// The clock does not say where sessions and spans lie, so nothing can be concluded if either version has them.
	hadSpansOrSessions := k.Sections[SectionSpans] != "" || k.Sections[SectionSessions] != ""
	if !r.kind().continues() || hadSpansOrSessions {
		return false, false
	}

	// OtherFrame stands for other groups or event times as well as other windows, and may hide other rows. So the commit
	// is compared a second time, by its fingerprint alone, as if it had this version's window.
	window := aspectOf(specfields.HashWindow)
	withOwnWindow := Checkpoint{Fingerprint: k.Fingerprint}
	withOwnWindow.Fingerprint[window] = r.Fingerprint[window]
	change := r.changeFrom(p, k)
	changeBesideWindow := r.changeFrom(p, &withOwnWindow)

	// The differences are ordered: SameRows, OtherLimits, OtherTables, OtherFields, OtherRows, OtherFrame.
	sameWindowSpec := change < OtherFrame || withOwnWindow.Fingerprint == k.Fingerprint
	sameWindows = sameWindowSpec && !r.otherZoneData(k)
	sameRows = min(change, changeBesideWindow) <= OtherTables && !r.editChangesFilter(p.Topic, k)
	return sameWindows, sameRows
}

// ofUnread returns the end of the last window that may have records which the logs of some gaps still have, but which
// will not be read. It returns None if there is no such window. unreadThrough turns a bound of their timestamps into
// one of their event times, and checks it against a sample of these records.
func (e *evidence) ofUnread(gaps []gap) (int64, error) {
	end := int64(stream.None)
	midLog := map[stream.Partition]int64{} // the end offsets of the gaps that records follow
	for _, g := range gaps {
		p := g.Partition
		if g.endOffset < e.bounds[p].End.High {
			midLog[p] = g.endOffset
			continue
		}
		// The gap is the entire log, so the largest timestamp of the log bounds it.
		latest := e.unreadThrough(p, e.newestOf(p), e.clock(p))
		end = max(end, e.lastEndOf(latest))
	}
	if len(midLog) == 0 {
		return end, nil
	}

	// The timestamps in these gaps are before the boundary. Their event times can be later, if a field holds them.
	boundary, err := e.boundaryAfter(midLog)
	if err != nil {
		return end, err
	}
	end = max(end, e.EndOfLastStartedBefore(boundary))
	crossing, err := e.mayCross(boundary, midLog)
	for _, p := range crossing {
		eventTimeBound := e.unreadThrough(p, boundary, e.clock(p))
		end = max(end, e.EndOfLastStartedBefore(eventTimeBound))
	}
	return end, err
}

// mayCross returns the partitions in which a record before the given offset may have an event time at or after a
// boundary, although its timestamp is earlier. That takes a time field, and either a timestamp within max_future of the
// boundary or a sample with such a record. So records up to 27 November do not make December incomplete.
func (e *evidence) mayCross(boundary int64, offsets map[stream.Partition]int64) ([]stream.Partition, error) {
	var timed []stream.Partition
	for p := range offsets {
		if e.hasTimeField(p) {
			timed = append(timed, p)
		}
	}
	firstNear, err := e.searchEventTime(timed, boundary, e.bounds, e.log)
	if err != nil {
		return nil, err
	}
	var crossing []stream.Partition
	for _, p := range timed {
		sampled := e.sampled.unread[p].EventTimes
		sampleCrosses := len(sampled) > 0 && slices.Max(sampled) >= boundary
		if firstNear[p] < offsets[p] || sampleCrosses {
			crossing = append(crossing, p)
		}
	}
	return crossing, nil
}

// boundaryAfter returns the first boundary of panes that is later than all timestamps before the given offsets. A pane
// is a stretch of time that no window divides. A log can tell the first offset of a time, but not the time of an
// offset, so this is a binary search between the epoch and the end of the pane that holds the clock. Pane rounds a time
// down to a boundary, and Ceil rounds it up.
func (e *evidence) boundaryAfter(offsets map[stream.Partition]int64) (int64, error) {
	var partitions []stream.Partition
	low := e.Ceil(0)
	high := int64(0)
	for p := range offsets {
		partitions = append(partitions, p)
		high = max(high, e.FirstEnd(e.Pane(e.clock(p))))
	}
	for low < high {
		middle := e.Pane(low + (high-low)/2)
		found, err := e.log.AtTime(partitions, middle)
		if err != nil {
			return low, err
		}
		reachedInGap := slices.ContainsFunc(partitions, func(p stream.Partition) bool {
			return found[p].Offset < offsets[p]
		})
		if reachedInGap {
			low = e.FirstEnd(middle) // the next boundary
		} else {
			high = middle
		}
	}
	return low, nil
}
