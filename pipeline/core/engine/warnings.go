package engine

import (
	"cmp"
	"slices"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file gives results the warnings of their windows.
//
// Each partition keeps the ranges of event time that have a warning (package warned). Some come with its position, from
// the start, and the others from its records. A result carries the warnings of all ranges of its shard that overlap its
// window. A shard is the set of partitions whose records are aggregated together.
//
// Warnings survive a crash in the same way as open windows do. The replay reads their records again, and finds the same
// warnings. So a checkpoint stores only the ranges that began before the offset where that replay begins:
//
//	offset   record                 range                       in a checkpoint whose replay begins at offset 901
//	900      bad, of 12:00:01       bad-records at 12:00        yes
//	901      good, of 12:00:02
//	930      a miss, of 12:01:30    lookup-misses at 12:01      no, until a snapshot moves the replay past it
//
// Snapshots therefore need nothing for warnings, and a checkpoint stays small even with thousands of open windows.
//
// A row is one object of a record. firstReading is false in a replay. Times are in ns.

// partitionWarnings has the warnings of one partition.
type partitionWarnings struct {
	ranges warned.Ranges
	// undated places the rejected records that have no usable event time. A replay cannot repeat that, since it lacks
	// the records before its first one. So their ranges are always stored.
	undated warned.Undated
	// deletedBefore is warned.Section.DeletedBefore, which goes from one checkpoint to the next.
	deletedBefore int64
	// reevaluates says that the commit may not have these ranges, so the replay has to place such records after all.
	reevaluates bool
	// retimed says that the replayed records had other event times when they were first read.
	retimed bool
	// hasOtherTopics says that the spec of the commit named other topics, which explains why one has left the shard. It
	// is cleared once the shard has counted its topics (basis.go).
	hasOtherTopics bool
}

// restoreWarnings returns the warnings with which a partition continues at a position.
func (s *shard) restoreWarnings(pos *checkpoint.Position) partitionWarnings {
	stored, _ := warned.DecodeSection(pos.Checkpoint.Sections[checkpoint.SectionWarnings])
	w := partitionWarnings{
		ranges:      stored.Settled,
		undated:     warned.Undated{Grace: int64(s.plan.Spec.Window.Grace), Largest: pos.Checkpoint.Largest},
		reevaluates: pos.Reevaluates,
		retimed:     pos.Retimed,

		deletedBefore:  stored.DeletedBefore,
		hasOtherTopics: pos.Takeover != nil && slices.Contains(pos.Takeover.Changed, specfields.HashTopics),
	}
	if s.plan.Spec.Window.Kind() == spec.KindSpans {
		// The largest time of the checkpoint includes records after its offset, which the gate has only looked at.
		w.undated.Largest = min(w.undated.Largest, warned.Earlier(pos.Checkpoint.Spans().Settled, 1))
		if stored.Unsettled.Warning != 0 { // The gate may also have applied some of these early.
			w.undated.Largest = min(w.undated.Largest, stored.Unsettled.To-1)
		}
	}
	if !pos.Reevaluates {
		w.undated.Restore(stored.Unsettled)
		return w
	}
	// The replay may give the records other neighbours, so it cannot narrow what the commit has left unsettled.
	w.ranges = stored.All()
	if pos.Checkpoint.Replay < pos.Offset {
		w.undated.Largest = stream.None // The stored time is that at the end of the replay.
	}
	return w
}

// warn adds a range to the warnings of a partition.
func (s *shard) warn(p *partition, r warned.Range) {
	// No window fits between two ranges that are less than its length apart. A session feels a record that is up to one
	// gap away. Calendar windows and spans have no fixed length.
	bridge := int64(s.plan.Spec.Window.Session)
	if s.plan.Spec.Window.Kind() == spec.KindClock && s.plan.Calendar == nil {
		bridge = s.plan.Size - 1
	}
	p.warnings.ranges.Add(s.rounded(r), bridge)
	s.observe(r)
}

// ObserveWarnings makes a worker pass the warnings of its shortest windows to a function, whether these have results or not.
// That includes the warnings of results which having or top leaves out, but not those that come with a position.
func (w *Worker) ObserveWarnings(observer func(warned.Range)) {
	w.firstSize().warningObserver = observer
}

func (c *common) observe(ranges ...warned.Range) {
	if c.warningObserver == nil {
		return
	}
	for _, r := range ranges {
		c.warningObserver(r)
	}
}

// rounded widens a range as far as that changes the warnings of no result.
func (s *shard) rounded(r warned.Range) warned.Range {
	return r.Rounded(s.plan.Windows, s.plan.FollowsAcross)
}

// warnInAllSizes calls warn for a partition as each window size has it.
func (w *Worker) warnInAllSizes(id stream.Partition, warn func(*shard, *partition)) {
	for _, size := range w.sizes {
		warn(size.find(id))
	}
}

// warnOfRow gives a warning to the windows of a row.
func (s *shard) warnOfRow(p *partition, w stream.Warnings, b *stream.Batch, row int) {
	r := warned.Range{Warning: w, From: b.Times[row], To: b.Times[row] + 1, Offset: b.Offsets[row]}
	// The replay of sessions passes over all rows that no open session has, and does not tell why it lacks them.
	if p.sessions != nil && w.Has(stream.LateRecords|stream.TooManyGroups) {
		r.Offset = warned.NotReplayed
	}
	s.warn(p, r)
}

// warnOfLateRow is called for a late row in its first reading, even if it is counted as skipped. Other windows are final by
// then, but a session that the row would have extended can still be open.
func (s *shard) warnOfLateRow(p *partition, b *stream.Batch, row int) {
	if p.sessions != nil && !s.precedesCatchUp(p, b.Times[row]) {
		s.warnOfRow(p, stream.LateRecords, b, row)
	}
}

// precedesCatchUp reports whether a row that no session has taken is not late, but only older than all sessions that can
// still be written. It needs no warning, and a spec with a longer gap would still count it.
func (s *shard) precedesCatchUp(p *partition, eventTime int64) bool {
	isPunctual := eventTime >= p.sessions.Bar()
	return isPunctual && s.committedThrough != stream.None && eventTime < s.plan.Windows.EarliestOpenStart(s.committedThrough)
}

// warnOfRejection gives a warning to the windows of the event times of a rejected record. If it has none that can be
// true, it is left for placeUndated, unless the commit has its range already.
func (s *shard) warnOfRejection(p *partition, r warned.Rejection) {
	r.AddDated(func(dated warned.Range) { s.warn(p, dated) })
	isPlaced := r.Offset < p.offsets.committed && !p.warnings.reevaluates
	if r.IsUndated() && !isPlaced {
		s.scratch.undated = append(s.scratch.undated, r)
	}
}

// warnOfBad warns of a record that cannot be decoded.
func (s *shard) warnOfBad(p *partition, b *stream.Batch, bad *stream.BadRecord) {
	if b.Floor != nil {
		// The client has read the log before, and has put the ranges of its bad records into the position. It may also
		// have changed the event times of their neighbours.
		return
	}
	timeLimit := warned.Later(s.scratch.now, s.plan.MaxFuture)
	s.warnOfRejection(p, s.plan.RejectionOf(p.Source, bad, timeLimit, s.scratch.now))
}

// warnOfUnknownSchema warns of a replayed row whose record was bad in its first reading, because of an unknown schema id.
func (s *shard) warnOfUnknownSchema(p *partition, b *stream.Batch, row int) {
	if !s.plan.Dismisses(p.ID, b.Offsets[row]) {
		s.warnOfRow(p, stream.BadRecords, b, row)
	}
}

// warnOfRefusedRow warns of a row that is refused together with its record. timeLimit is the largest event time that
// max_future accepts.
func (s *shard) warnOfRefusedRow(p *partition, w stream.Warnings, b *stream.Batch, row int, timeLimit int64) {
	if w == stream.FutureRecords {
		s.noteAhead(b.Times[row])
	}
	if b.Times[row] <= timeLimit {
		s.warnOfRow(p, w, b, row)
		return
	}
	s.warnOfRejection(p, warned.Rejection{
		Offset:    b.Offsets[row],
		Warning:   w,
		Times:     []int64{b.Times[row]},
		TimeLimit: timeLimit,
		Arrival:   s.scratch.now,
	})
}

// warning returns the warning for the windows of a row that is refused for this reason, which is Future or Grouping.
func (why Reason) warning() stream.Warnings {
	if why == Future {
		return stream.FutureRecords
	}
	return stream.TooManyGroups
}

// placeUndated finds the ranges of the undated records of a batch, once it has been applied. The rows of timed from the
// index from on are those that move event time on. It has to be called before offsets.applied moves past the batch.
func (s *shard) placeUndated(p *partition, timed *stream.Batch, from int) {
	u := &p.warnings.undated
	undated := s.scratch.undated
	// Usually nothing waits, and the partition knows its largest event time. That time is too late to go by during a
	// replay, and if the gate of spans has looked ahead.
	largestIsAhead := p.replaying() && p.warnings.reevaluates || s.gate != nil
	if len(undated) == 0 && !u.IsWaiting() && !largestIsAhead {
		u.Largest = max(u.Largest, p.progress.largestTime)
		return
	}
	if !p.warnings.reevaluates { // The replayed rows come before all records that wait.
		firstUncommitted, _ := slices.BinarySearch(timed.Offsets, p.offsets.committed)
		from = max(from, firstUncommitted)
	}
	slices.SortStableFunc(undated, func(a, b warned.Rejection) int { return cmp.Compare(a.Offset, b.Offset) })
	u.Walk(timed.Offsets[from:], timed.Times[from:], p.progress.largestTime, undated, func(r warned.Range) { s.warn(p, r) })
}

// warnOfRetimed is called with the event times of replayed rows after the spec has got another time. Each of them may
// have counted in a written window already.
func (s *shard) warnOfRetimed(p *partition, times []int64, timeLimit int64) {
	latest := int64(stream.None)
	for _, eventTime := range times {
		if eventTime <= timeLimit {
			latest = max(latest, eventTime)
		}
	}
	s.warn(p, warned.Before(stream.WindowsUncertain, warned.Later(latest, 1)))
}

// appendWarned appends the ranges of a partition to dst, including that of the undated records which still wait.
func (s *shard) appendWarned(dst []warned.Range, p *partition) []warned.Range {
	dst = append(dst, p.warnings.ranges...)
	unsettled := p.warnings.undated.Unsettled()
	for warning := range unsettled.Warning.Each() {
		single := s.rounded(unsettled)
		single.Warning = warning
		dst = append(dst, single)
	}
	return dst
}

// warnedRanges returns the ranges of all partitions of the shard, or nil if there are none.
func (s *shard) warnedRanges() warned.Ranges {
	var all []warned.Range
	for _, p := range s.partitions {
		all = s.appendWarned(all, p)
	}
	return warned.Union(s.appendUnknownBeginnings(all))
}

// addWarnings gives some results of the shard the warnings of their windows.
func (s *shard) addWarnings(results []stream.Result) {
	if len(results) == 0 {
		return
	}
	ranges := s.warnedRanges()
	if len(ranges) == 0 {
		return
	}
	// A record that is missing up to one gap before or after a session would have been a part of it. The End of a
	// session is the time of its last record.
	gap := int64(s.plan.Spec.Window.Session)
	var ofWindow stream.Warnings
	for i := range results {
		r := &results[i]
		if i == 0 || r.Start != results[i-1].Start || r.End != results[i-1].End {
			ofWindow = ranges.Over(r.Start-gap, r.End+gap)
		}
		r.Warnings |= ofWindow // A result that already has its values may have a warning of its own.
	}
}

// pagesLike returns a Commit.NextPage that gives the results of nextPage the warnings and the label of another result of
// their window.
func pagesLike(nextPage func() []stream.Result, other *stream.Result) func() []stream.Result {
	warnings := other.Warnings &^ stream.OfSingleResults
	label := other.Rewrite
	return func() []stream.Result {
		page := nextPage()
		for i := range page {
			page[i].Warnings |= warnings
			page[i].Rewrite = label
		}
		return page
	}
}

// warnedNeededFrom returns the earliest event time whose warnings a window can get that ends after committedThrough.
func (s *shard) warnedNeededFrom(committedThrough int64) int64 {
	if committedThrough == stream.None {
		return stream.None
	}
	earliest := s.plan.EarliestOpenStart(committedThrough)
	if s.declared.Ledger != nil {
		earliest = min(earliest, s.declared.FirstStart(committedThrough))
	}
	return warned.Earlier(earliest, int64(s.plan.Spec.Window.Session))
}

// lastBadOfSeries returns the time of a partition's last bad record before neededFrom, as a range. The range is empty unless
// a series can still continue from a sample before that record. It is always stored: even if a replay could read the record
// by now, the series state would still lack it.
func (s *shard) lastBadOfSeries(p *partition, neededFrom int64) warned.Range {
	bad, found := p.warnings.ranges.LastBad(neededFrom)
	if !found || !s.plan.FollowsAcross || bad.To <= warned.Earlier(neededFrom, s.plan.DifferenceGap) {
		return warned.Range{}
	}
	return warned.Range{Warning: stream.BadRecords, From: bad.To - 1, To: bad.To, Offset: warned.NotReplayed}
}

// forgetWarnings drops the ranges whose windows are all final, apart from what the series need of them.
func (s *shard) forgetWarnings() {
	for _, p := range s.partitions {
		if len(p.warnings.ranges) > 0 {
			neededFrom := s.warnedNeededFrom(s.committedThrough)
			lastBad := s.lastBadOfSeries(p, neededFrom)
			p.warnings.ranges.Forget(neededFrom)
			p.warnings.ranges.Add(lastBad, 0)
		}
	}
}

// warningsSection returns the checkpoint.SectionWarnings of a partition, for a commit that makes the windows final up
// to committingThrough, and after which a replay would begin at restartOffset.
func (s *shard) warningsSection(p *partition, committingThrough, restartOffset int64) string {
	section := warned.Section{DeletedBefore: p.warnings.deletedBefore}
	if len(p.warnings.ranges) > 0 {
		neededFrom := s.warnedNeededFrom(committingThrough)
		isNeedless := func(r warned.Range) bool { return r.To <= neededFrom || r.Offset >= restartOffset }
		section.Settled = slices.DeleteFunc(slices.Clone(p.warnings.ranges), isNeedless)
		section.Settled.Add(s.lastBadOfSeries(p, neededFrom), 0)
	}
	if p.warnings.undated.IsWaiting() {
		section.Unsettled = s.rounded(p.warnings.undated.Stored())
	}
	return section.SharedBy(1 + s.rollups).Encode()
}
