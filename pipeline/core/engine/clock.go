package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file has the plain kind of windows: tumbling, hopping and calendar windows. Its methods implement the interface
// kind, whose comments in kind.go say more about their parameters.
//
// A shard is the set of partitions whose records are aggregated together. A pane is a stretch of event time that no
// window boundary divides, and is identified by its start. plan.Pane gives the pane of an event time, and FirstEnd and
// LastEnd give the ends of the first and the last window of a pane. A row is one object of a record. A group state is
// what one group holds in one pane of one partition. The windows that end at or before the event time committed-through
// are final. Those that end after it and by closed-through are closed, and their results wait for a commit. The
// parameter firstReading is false for records that are only read again to rebuild the open windows.

// clockKind is the kind of windows whose boundaries are fixed in advance by stream.Windows, whatever the records are.
// It does not read a clock. The other kinds embed it, and replace the methods that differ.
type clockKind struct{ shard *shard }

// applyRun applies the row from, and the following ones before to, for as long as they lie in the same pane and have
// event times of at most timeLimit. It returns the index of the next row, and the largest event time of those before.
func (k clockKind) applyRun(
	p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool,
) (next int, largest int64, err error) {
	s := k.shard
	pane := s.plan.Pane(b.Times[from])
	lastTime := min(s.plan.FirstEnd(pane)-1, timeLimit) // A pane ends where its first window does.
	next, largest = sameRange(b.Times, from, to, pane, lastTime)
	err = s.applyPane(p, b, pane, from, next, firstReading)
	return next, largest, err
}

// placeRecord lists the given rows of a record with their panes in r.passing, and counts the late ones in r.finalEnd.
// The caller then sorts the list by pane, which puts the late rows first.
func (k clockKind) placeRecord(_ *partition, b *stream.Batch, r *record, rows windows.Selection, _ int64, _ bool) {
	s := k.shard
	var pane, paneEnd int64 // those of the previous row, which is usually in the same pane
	var isLate bool
	for i := range rows.Length() {
		row := rows.At(i)
		if at := b.Times[row]; at < pane || at >= paneEnd {
			pane = s.plan.Pane(at)
			paneEnd = s.plan.FirstEnd(pane)
			isLate = s.plan.LastEnd(pane) <= s.committedThrough
		}
		r.passing = append(r.passing, paneRow{pane: pane, row: int32(row)})
		if isLate {
			r.finalEnd++
		}
	}
}

// applyRecord checks a placed record against max_groups, and queues the rows that count to be accumulated. r.passing
// begins with the late rows, up to finalEnd, and with the refused ones, up to refusedEnd. The rows that count come
// after both.
func (k clockKind) applyRecord(p *partition, b *stream.Batch, r *record, firstReading bool) {
	s := k.shard
	s.checkGroupLimits(p, b, r)
	firstCounting := max(r.finalEnd, r.refusedEnd)
	for rest := r.passing[firstCounting:]; len(rest) > 0; {
		rows := inFirstPane(rest)
		s.queueRows(p, b, rows)
		if firstReading {
			s.countOpenRows(p, b, r, rows)
		}
		rest = rest[len(rows):]
	}
}

// groupCount returns how many groups have records of the partition in a pane.
func (clockKind) groupCount(p *partition, pane int64) int { return p.Groups(pane) }

// overflow returns the first of some rows whose group max_groups would refuse in a pane, and the reason. The reason is
// "" if there is room for all.
func (k clockKind) overflow(p *partition, pane int64, rows []int32) (row int32, reason string) {
	return k.shard.store.Overflow(&p.Panes, pane, rows)
}

// accumulate adds rows to their groups in a pane, and returns those whose group is refused.
func (k clockKind) accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal {
	return k.shard.store.Accumulate(&p.Panes, b, pane, rows)
}

// lateThrough returns the event time up to which windows are closed or final. It is the same for all partitions.
func (k clockKind) lateThrough(*partition) int64 {
	return max(k.shard.closedThrough, k.shard.committedThrough)
}

// committableThrough returns the end of the last closed window, whether it had a record or not.
//
// Closed-through itself must not be committed, although no window of this spec ends between the two. Take windows of
// 60 s and a closed-through of 95 s, so the result is 60 s. If 95 s were committed, a changed spec with windows of 10 s
// would take those up to 90 s for final, although no result has their records.
func (k clockKind) committableThrough() int64 { return k.shard.plan.Pane(k.shard.closedThrough) }

// waiting estimates how many results wait for a commit, and how many group states that commit would free.
//
// It assumes that every group has records in every partition. If each group is in only one partition, the estimate of
// the results is too low by a factor of the number of partitions. The number of group states then triggers the commit.
func (k clockKind) waiting() (results, states int) {
	s := k.shard
	for _, p := range s.partitions {
		partitionResults, partitionStates := p.Waits(s.committedThrough, s.closedThrough, s.plan.Windows)
		results = max(results, partitionResults)
		states += partitionStates
	}
	return results, states
}

// emit lists the results of the closed windows, and begins no further window once it has maxResults. through is the end
// of the last window that it has listed, and all reports whether none is left.
func (k clockKind) emit(e windows.Emission, maxResults int) (results []stream.Result, through int64, all bool) {
	s := k.shard
	return s.store.Emit(s.panes, e, s.committedThrough, s.closedThrough, maxResults)
}

// dropCommitted drops the panes whose windows are all final.
func (k clockKind) dropCommitted() {
	for _, p := range k.shard.partitions {
		k.shard.store.Forget(&p.Panes, k.shard.committedThrough)
	}
}

// nextEnd returns the end of the first window that has records of the partition and is not final, or None.
func (k clockKind) nextEnd(p *partition) int64 {
	return p.NextEnd(k.shard.committedThrough, k.shard.plan.Windows)
}

// lastEnd returns the end of the last window that holds records of the partition, or None.
func (k clockKind) lastEnd(p *partition) int64 { return p.End(k.shard.plan.Windows) }

// reach returns the length of the longest window, in ns.
func (k clockKind) reach() int64 { return k.shard.plan.MaxSpan() }

// countSamples returns how many values count against max_samples in the panes that begin at or before the event time
// watermark, and how many windows have such a pane. Only the windows that end after through count.
func (k clockKind) countSamples(watermark, through int64) (values int64, windowCount int) {
	return k.shard.store.CountSamples(k.shard.panes, watermark, through)
}

// restore has nothing to prepare for a newly assigned partition, because these windows have no state besides panes.
func (clockKind) restore(*partition, checkpoint.Position) {}

// drop releases the open panes of a partition that leaves the shard.
func (k clockKind) drop(p *partition) { k.shard.store.Drop(&p.Panes) }

// replayFrom returns the offset of the partition's first record in any window that ends after the event time through.
// If there is none, it returns the offset of the next record to apply.
func (k clockKind) replayFrom(p *partition, through int64) int64 {
	return p.FirstNeeded(through, p.offsets.applied, k.shard.plan.Windows)
}

// section returns no data, because these windows need no section of their own in a checkpoint.
func (clockKind) section(*partition, int64) (checkpoint.Section, string) { return 0, "" }
