package checkpoint

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file decides which windows of a shard (the partitions that are aggregated together) are complete, which means
// that they will get all their records. Starts, takeovers by another version of the spec, new rollups, resumes from
// the sink and backfills each know from which offset they will read a partition. They describe what lies before that
// offset as a gap, and ask Rules.incompleteThrough for the last window that may have records in it.
//
// For example, take windows of one hour, and a first start at 15:10 on two partitions that retention has truncated:
//
//	partition 0   begins at offset 500, with records of 12:20, 12:21, 12:22 ...
//	partition 1   begins at offset 830, with records of 13:05, 13:06, 13:07 ...
//
// The gaps are the offsets before 500 and before 830. Logs are roughly in the order of time, so the removed records
// are taken to be no later than 12:20 and 13:05. The last windows that can hold them end at 13:00 and at 14:00. A
// window needs the records of all partitions, so the shard is incomplete through 14:00. The start skips the windows up
// to there, and the first one that it writes is that from 14:00 to 15:00.
//
// A commit can prove more. Say that the pipeline has been running instead, and now gets a new aggregate. Its commits
// say that the windows up to 13:00 are written, and that the open ones need no record before offsets 540 and 830. The
// same rows count as before, so all removed records belong to written windows. The shard is incomplete only through
// 13:00, and no open window is skipped.
//
// Nobody can read a removed record, so its event time is bounded by what is known, and the least bound counts:
//
//	the log has records      the time of the first one that is no outlier (head.go)
//	the log is empty         the largest timestamp that the broker remembers; else the topic's retention;
//	                         else its other partitions, if they are truncated too; else the clock
//	a commit has read them   its largest event time
//	it needed none of them   its committed-through time, as long as the same rows count
//	the user knows better    the time of --complete-from
//
// The clock bounds all estimates, because a record that is ahead of it must not cause all windows up to its time to be
// skipped. evidence.go computes these bounds.

// gap is the part of a partition's history that will not be read: all records before an offset.
type gap struct {
	stream.Partition
	// endOffset is where the gap ends, and reading begins.
	endOffset int64
	// wantedTime is the event time for which endOffset was searched, in nanoseconds. It is None if endOffset is not
	// the result of a search by time.
	wantedTime int64
	// unsearched says that endOffset was chosen in a way that can pass over records which are needed and still in the
	// log, as with start: latest or another program's offset. Otherwise only removed records can be missing.
	unsearched bool
	// replacesResults says that the windows may have results already, which a wrong estimate would destroy.
	replacesResults bool
	// recreatedAt is the latest time at which an earlier topic of this name can have been deleted, in nanoseconds. It
	// is 0 if there was no such topic, or if its records do not matter.
	recreatedAt int64
	// commit is the partition's commit, or nil if it has none that aggrun has made.
	commit *foundCommit
	// completeFrom is the event time from which on no record was removed, according to the user's --complete-from.
	// It is nil without that flag, and points to None if no removed record matters.
	completeFrom *int64
}

// foundCommit is a commit as it was found, before Locate has changed its checkpoint. It tells what is known about the
// records before its offset.
type foundCommit struct {
	Checkpoint
	offset int64 // the committed offset
}

// gapsBefore returns the gaps of partitions without commits, which will be read from the given offsets. wantedTime is
// the event time for which these offsets were searched, or None.
func (r Rules) gapsBefore(
	partitions []stream.Partition, offsets map[stream.Partition]int64, wantedTime int64, o Origin,
) []gap {
	gaps := make([]gap, len(partitions))
	for i, p := range partitions {
		gaps[i] = gap{Partition: p, endOffset: offsets[p], wantedTime: wantedTime, completeFrom: o.CompleteFrom}
		// Only long windows, which are those with snapshots, are skipped because a topic was recreated. Short ones go
		// on without the records of the old topic.
		// Recreated has the time by which the old topic was gone, or 0 for a topic that is not known to be recreated.
		if r.Snapshots {
			gaps[i].recreatedAt = o.Recreated[p.Topic]
		}
	}
	return gaps
}

// gapsOf returns the gaps of positions that will be read again from the given offsets. wantedTime is the event time
// for which these offsets were searched, or None.
func gapsOf(positions []*Position, offsets map[stream.Partition]int64, wantedTime int64) []gap {
	gaps := make([]gap, len(positions))
	for i, pos := range positions {
		gaps[i] = gap{
			Partition:  pos.Partition,
			endOffset:  offsets[pos.Partition],
			wantedTime: wantedTime,
			commit:     pos.commit,
		}
	}
	return gaps
}

// incompleteThrough returns the end of the last window that may have records in the gaps of a shard. It returns None
// if no window does.
func (r Rules) incompleteThrough(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) (int64, error) {
	e, removed, unread, err := r.gatherEvidence(gaps, bounds, o, log)
	if err != nil {
		return stream.None, err
	}
	end, err := e.ofUnread(unread)
	for _, g := range removed {
		end = max(end, e.ofRemoved(g))
	}
	return end, err
}

// lastRemoved returns the latest event time that a record can have which is gone from the gaps of a shard without commits.
// It returns None if none is gone, or if the searches for the gaps have passed many older records.
func (r Rules) lastRemoved(gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log) (int64, error) {
	e, removed, _, err := r.gatherEvidence(gaps, bounds, o, log)
	if err != nil {
		return stream.None, err
	}
	latest := int64(stream.None)
	for _, g := range removed {
		latest = max(latest, e.latestRemoved(g))
	}
	return latest, nil
}

// gatherEvidence returns what is known about the gaps of a shard. removed has the gaps whose missing records are gone from
// the log, and unread those whose missing records include some that the log still has.
func (r Rules) gatherEvidence(
	gaps []gap, bounds map[stream.Partition]Bounds, o Origin, log Log,
) (e *evidence, removed, unread []gap, err error) {
	e = &evidence{
		Rules:      r.withHeads(),
		bounds:     bounds,
		origin:     o,
		log:        log,
		retentions: map[string]int64{},
	}
	for _, g := range gaps {
		hasLeads := g.commit != nil && len(g.commit.Leads) > 0
		// Leads are records whose event time was ahead of their timestamp. A cautious estimate assumes that removed
		// records were ahead too, by all of max_future.
		if g.replacesResults || hasLeads {
			e.cautious = true
		}

		logStart := bounds[g.Partition].Start
		hasLostRecords := logStart > 0 || g.recreatedAt != 0
		// A search that has passed many older records proves that the removed ones are older still. One that has passed
		// only a few, which is less than headSize (64) offsets, proves little, since these may be stragglers.
		endsInHead := g.endOffset < logStart+headSize
		switch {
		case g.endOffset > logStart && g.unsearched:
			unread = append(unread, g)
		case hasLostRecords && endsInHead:
			removed = append(removed, g)
		}
	}
	// This asks the broker about all these logs together. The other gaps have no record that a window needs.
	err = e.ask(removed, unread)
	return e, removed, unread, err
}

// lastEndOf returns the end of the last window that holds an event time. None stays None.
func (r Rules) lastEndOf(eventTime int64) int64 {
	if eventTime == stream.None {
		return eventTime
	}
	return r.LastEnd(r.Pane(eventTime))
}

// skipThrough makes a position skip the windows that end at or before end, because they are incomplete. It does nothing
// if these windows are final already, which are those that end by CommittedThrough. Incomplete leads to a warning.
func (pos *Position) skipThrough(end int64) {
	if end > pos.Checkpoint.CommittedThrough {
		pos.Incomplete = end
		pos.Checkpoint.CommittedThrough = end
		pos.Checkpoint.Skipped = max(pos.Checkpoint.Skipped, end)
	}
}

// ExplainEmptied returns the end of a message about skipped windows. It names the given topics, each of which has a
// partition that has lost all its records, and says how to overrule the estimate. It returns "" without topics.
func ExplainEmptied(topics []string) string {
	if len(topics) == 0 {
		return ""
	}
	names := words.List(slices.Compact(slices.Sorted(slices.Values(topics))), 8)
	return ". A partition of " + names + " has lost all its records, so aggrun has to guess how recent they were. " +
		"If you know that they were older, give the time from which the source is complete with --complete-from, " +
		"either at the first start or in a backfill"
}
