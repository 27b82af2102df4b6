package backfill

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file finds the warnings that the engine cannot find by itself in a backfill. It gets them with its positions, as
// ranges of event time (package warned). The warnings of the live pipeline are not passed on, so a repair clears those
// whose cause is gone. The one exception is future-records (future.go).
//
// The engine reads only from the first usable record of the windows to the last one, and with the times of all other
// records hidden. So the rejected records are placed by the scan, which is the first reading of the source, and sees
// them all. A shard is the set of partitions that are aggregated together. Times are nanoseconds since the epoch.

// warn adds a range to the warnings of a partition, unless it is far from the windows.
func (p *scannedPartition) warn(plan *planner.Plan, r warned.Range) {
	if p.concernsWindows(plan, r) {
		p.warned.Add(r.Rounded(plan.Windows, plan.FollowsAcross), 0)
	}
}

// concernsWindows reports whether a range can give its warning to any window of a partition.
func (p *scannedPartition) concernsWindows(plan *planner.Plan, r warned.Range) bool {
	gap := int64(plan.Spec.Window.Session) // A session feels a record that is this far away.
	return warned.Later(r.To, gap) > p.windows.startTime && warned.Earlier(r.From, gap) < p.windows.endTime
}

// warnOfRejected gives a partition the warning for some of its own rejected records, and notes them for its shard.
func (p *scannedPartition) warnOfRejected(plan *planner.Plan, r warned.Range) {
	p.warn(plan, r)
	if p.concernsWindows(plan, r) {
		p.windows.rejected.Add(r, 0)
	}
}

// warnOfLostRecords gives start-estimated to the windows that may lack records which the logs have lost, and
// repeats-missed to those whose records may repeat lost ones. young is the result of findYoung.
func (l *locator) warnOfLostRecords(young map[string]int64) error {
	firstOffsets := map[stream.Partition]int64{}
	for id, p := range l.found.partitions {
		if !p.windows.isEmpty() {
			firstOffsets[id] = p.firstNeededOffset
		}
	}
	rules := l.rules // Only this copy takes the young topics for recreated, because no window is left out for them.
	rules.RecreatedEarlier = map[string]int64{}
	maps.Copy(rules.RecreatedEarlier, young)
	maps.Copy(rules.RecreatedEarlier, l.rules.RecreatedEarlier)
	estimatedBefore, err := rules.Estimated(firstOffsets, l.task.Known.CompleteFrom, l.live, l.bounds, l.logs)
	if err != nil {
		return err
	}
	for id, before := range estimatedBefore {
		p := l.found.partitions[id]
		p.windows.hasLostRecords = true
		p.windows.estimatedBefore = max(p.windows.estimatedBefore, before)
		p.warn(l.plan, warned.Before(stream.StartEstimated, before))

		if dedup := l.plan.UniqueOf(id.Topic); dedup.Label != 0 {
			lostBefore := min(before, p.windows.dedupIncompleteThrough)
			p.warn(l.plan, warned.Before(stream.RepeatsMissed, warned.Later(lostBefore, dedup.Within)))
		}
	}
	return nil
}

// warnOfRejections places the records of a scanned batch that are bad, or too far ahead of the clock.
func (s *scanner) warnOfRejections(p *scannedPartition, b *stream.Batch) {
	sourceIndex, _ := s.plan.SourceOf(b.Partition.Topic)
	source := s.plan.Sources[sourceIndex]
	timeLimit := warned.Later(s.task.startedAt, s.plan.MaxFuture)

	rejections := futureRejections(source, b, timeLimit, s.task.startedAt)
	for i := range b.Bad {
		if bad := &b.Bad[i]; s.plan.WarnsOf(b.Partition, bad) {
			rejections = append(rejections, s.plan.RejectionOf(sourceIndex, bad, timeLimit, s.task.startedAt))
		}
	}
	slices.SortStableFunc(rejections, func(a, b warned.Rejection) int { return cmp.Compare(a.Offset, b.Offset) })

	place := func(r warned.Range) { s.placeUndated(p, r) }
	walked := 0 // how many rows p.undated has been told of
	for i, r := range rejections {
		r.AddDated(func(dated warned.Range) { p.warnOfRejected(s.plan, dated) })
		if r.IsUndated() {
			before, _ := slices.BinarySearch(b.Offsets, r.Offset)
			s.lister.passRows(p, b.Partition, b.Offsets[walked:before], b.Times[walked:before])
			p.undated.Walk(b.Offsets[walked:before], b.Times[walked:before], timeLimit, rejections[i:i+1], place)
			walked = before
		}
		if !r.Warning.Has(stream.WindowsPartial) { // A dismissed batch marks its windows, but has been dealt with.
			s.lister.listRejection(p, b, r)
		}
	}
	s.lister.passRows(p, b.Partition, b.Offsets[walked:], b.Times[walked:])
	p.undated.Walk(b.Offsets[walked:], b.Times[walked:], timeLimit, nil, place)
}

// placeUndated is called with the times that the waiting undated records of a partition are taken to have.
func (s *scanner) placeUndated(p *scannedPartition, r warned.Range) {
	p.warnOfRejected(s.plan, r)
	s.lister.placeUndated(p, r)
	s.undated.Add(r, 0)
}

// futureRejections returns the rows of a batch that pass the filter, and whose event time is after timeLimit.
func futureRejections(source *planner.Source, b *stream.Batch, timeLimit, now int64) []warned.Rejection {
	if len(b.Times) == 0 || slices.Max(b.Times) <= timeLimit {
		return nil
	}
	deriver := source.NewDeriver()
	deriver.Derive(b)
	passes := deriver.Pass() // It is nil without a filter.

	var rejections []warned.Rejection
	for row, eventTime := range b.Times {
		if eventTime > timeLimit && (passes == nil || passes[row] == 1) {
			// Its own date is after all windows of the run, so only its place in the log matters.
			r := warned.Rejection{Offset: b.Offsets[row], Warning: stream.FutureRecords, Arrival: now}
			rejections = append(rejections, r)
		}
	}
	return rejections
}

// warnOfLastRejections places the undated records that no usable record has followed. It is called after the scan.
func (s *scanner) warnOfLastRejections() {
	for id, p := range s.layout.partitions {
		s.lister.placeByNeighbours(p, id, neighbour{eventTime: stream.None})
		s.placeUndated(p, p.undated.Unsettled())
	}
}
