package declared

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file keeps warnings from becoming a way out. Each code needs a fault of its kind in the same shard, and a span that
// starts after the last such fault has to be free of it. So a schedule without faults has no warning at all.
//
// A fault is a rejected record that a worker has fetched, or a start after a loss of records or offsets. Two warnings reach
// beyond the loss on purpose, and each reach is counted.

const (
	reachOfEstimate = "reach: start-estimated after the last lost record, until the moment of the start"
	reachOfWithin   = "reach: repeats-missed for unique.within after a start"
)

// fault says which spans may carry one warning: those that start by the event time through.
type fault struct {
	at      int64 // the event time of the last fault
	through int64 // at least at
}

// faultKey is a single warning in a partition.
type faultKey struct {
	id      stream.Partition
	warning stream.Warnings
}

var reaches = map[stream.Warnings]string{stream.StartEstimated: reachOfEstimate, stream.RepeatsMissed: reachOfWithin}

// carried returns the event that counts the results with a warning.
func carried(w stream.Warnings) string { return "results with " + w.String() }

// noteFault notes a fault at an event time, whose warning may last until another.
func (b *broker) noteFault(id stream.Partition, w stream.Warnings, at, through int64) {
	f := b.faults[faultKey{id, w}]
	b.faults[faultKey{id, w}] = fault{at: max(f.at, at), through: max(f.through, through)}
}

// latestTime returns the latest event time of some records that max_future accepts, or 0.
func latestTime(records []record) (latest int64) {
	for _, r := range records {
		if !r.future {
			latest = max(latest, r.timestamp())
		}
	}
	return latest
}

// noteFaultsOfStart notes the warnings that a start can explain, if the partition has lost records or its offsets.
func (b *broker) noteFaultsOfStart(id stream.Partition) {
	moment := max(b.now+clocksDiffer, latestTime(slices.Concat(b.deleted[id], b.logs[id][:b.end(id).High])))
	_, hasCommit := b.committed[id]
	if !hasCommit && b.written != nil {
		b.noteFault(id, stream.WindowsUncertain, moment, moment)
	}
	lost := slices.Concat(b.deleted[id], b.logs[id][:b.logStart(id)])
	if len(lost) == 0 && b.marks[id] == 0 && b.young[id.Topic] == 0 {
		return
	}
	b.noteFault(id, stream.StartEstimated, latestTime(lost), moment)
	if b.marks[id] > 0 || !hasCommit { // A partition without a commit may join a shard that has some.
		b.noteFault(id, stream.WindowsPartial, moment, moment)
	}
	if b.within > 0 {
		b.noteFault(id, stream.RepeatsMissed, moment, moment+b.within)
	}
}

// noteFaultsOfRecord is called for each record that a worker fetches, and notes the warnings that it can explain.
func (b *broker) noteFaultsOfRecord(id stream.Partition, offset int64) {
	r := b.logs[id][offset]
	note := func(w stream.Warnings, at int64) { b.noteFault(id, w, at, at) }
	switch {
	case b.isDismissed(place{id, offset}):
	case r.rows == nil:
		note(stream.BadRecords, r.stamp)
	case r.future: // Its own time says nothing, so it is taken to be as late as the clock or any record so far.
		note(stream.FutureRecords, max(b.now, latestTime(b.logs[id][:b.end(id).High])))
	case b.within > 0 && slices.ContainsFunc(r.rows, func(o row) bool { return o.isUnchecked || o.isUncheckedInFullLog }):
		note(stream.DuplicatesUnchecked, r.timestamp())
	}
}

// checkCauses checks that each warning of a result has a cause.
func (b *broker) checkCauses(r *stream.Result) error {
	ids := b.shards()[shardOf(r)]
	for warning := range otherWarnings(r).Each() {
		var last fault
		for _, id := range ids {
			f := b.faults[faultKey{id, warning}]
			last = fault{at: max(last.at, f.at), through: max(last.through, f.through)}
		}
		switch {
		case warning == stream.TooManyGroups && b.overlapsCrowdedSpan(ids, r):
		case r.Start > last.through:
			return fmt.Errorf("span %v in %s carries %v, whose last cause reaches to %d", spanOf(r), shardOf(r), warning, last.through)
		case r.Start > last.at:
			b.seen[reaches[warning]]++
		}
		b.seen[carried(warning)]++
	}
	return nil
}

// overlapsCrowdedSpan reports whether the span of a result overlaps one in which some partition has more groups than
// max_groups. A refused row gives the warning to all spans that hold its time.
func (b *broker) overlapsCrowdedSpan(ids []stream.Partition, result *stream.Result) bool {
	for _, d := range slices.Concat(b.spans...) {
		if b.maxGroups == 0 || d.end <= result.Start || d.start >= result.End {
			continue
		}
		for _, id := range ids {
			groups := map[int64]bool{}
			for _, r := range b.logs[id] {
				for _, o := range r.rowsIn(d.span(), false) {
					groups[o.group] = true
				}
			}
			if len(groups) > b.maxGroups {
				return true
			}
		}
	}
	return false
}
