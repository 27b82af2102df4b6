package backfill

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
)

// This file finds the warnings that the engine cannot find by itself in a backfill. It gets them with its positions, as
// ranges of event time (package warned). The warnings of the live pipeline are not passed on, so a repair clears those
// whose cause is gone. The one exception is future-records (future.go).
//
// The engine reads only from the first usable record of the windows to the last one, and with the times of all other
// records hidden. So the rejected records are placed by the scan, which is the first reading of the source, and sees
// them all. A shard is the set of partitions that are aggregated together. Times are nanoseconds since the epoch.

// warn adds a range to the warnings of a partition, unless it is far from the windows.
func (j *Job) warn(p *scannedPartition, r warned.Range) {
	if j.concernsWindows(p, r) {
		plan := planner.Open(j.Plan)
		p.warned.Add(r.Rounded(plan.Windows, plan.FollowsAcross), 0)
	}
}

// concernsWindows reports whether a range can give its warning to any window of a partition.
func (j *Job) concernsWindows(p *scannedPartition, r warned.Range) bool {
	gap := int64(j.Plan.Spec.Window.Session) // A session feels a record that is this far away.
	return warned.Later(r.To, gap) > p.windows.startTime && warned.Earlier(r.From, gap) < p.windows.endTime
}

// warnOfLostRecords gives start-estimated to the windows that may lack records which the logs have lost, and
// repeats-missed to those whose records may repeat lost ones. young is the result of findYoung, live has the checkpoints
// of the live pipeline, and bounds has the ends of the logs.
func (j *Job) warnOfLostRecords(
	young map[string]int64,
	live map[stream.Partition]checkpoint.Checkpoint,
	bounds map[stream.Partition]checkpoint.Bounds,
	logs checkpoint.Log,
) error {
	firstOffsets := map[stream.Partition]int64{}
	for id, p := range j.partitions {
		if !p.windows.isEmpty() {
			firstOffsets[id] = p.firstNeededOffset
		}
	}
	rules := j.rules // Only this copy takes the young topics for recreated, because no window is left out for them.
	rules.RecreatedEarlier = map[string]int64{}
	maps.Copy(rules.RecreatedEarlier, young)
	maps.Copy(rules.RecreatedEarlier, j.rules.RecreatedEarlier)
	estimatedBefore, err := rules.Estimated(firstOffsets, j.Known.CompleteFrom, live, bounds, logs)
	if err != nil {
		return err
	}
	for id, before := range estimatedBefore {
		p := j.partitions[id]
		p.windows.hasLostRecords = true
		p.windows.estimatedBefore = max(p.windows.estimatedBefore, before)
		j.warn(p, warned.Before(stream.StartEstimated, before))

		if dedup := planner.Open(j.Plan).UniqueOf(id.Topic); dedup.Label != 0 {
			lostBefore := min(before, p.windows.dedupIncompleteThrough)
			j.warn(p, warned.Before(stream.RepeatsMissed, warned.Later(lostBefore, dedup.Within)))
		}
	}
	return nil
}

// warnOfRejections places the records of a scanned batch that are bad, or too far ahead of the clock.
func (s *scanner) warnOfRejections(p *scannedPartition, b *stream.Batch) {
	plan := planner.Open(s.Plan)
	sourceIndex, _ := plan.SourceOf(b.Partition.Topic)
	source := plan.Sources[sourceIndex]
	timeLimit := warned.Later(s.startedAt, plan.MaxFuture)

	rejections := futureRejections(source, b, timeLimit, s.startedAt)
	for i := range b.Bad {
		if bad := &b.Bad[i]; plan.WarnsOf(b.Partition, bad) {
			rejections = append(rejections, warned.RejectionOf(bad, source.Spec.Time != nil, timeLimit, s.startedAt))
		}
	}
	slices.SortStableFunc(rejections, func(a, b warned.Rejection) int { return cmp.Compare(a.Offset, b.Offset) })

	place := func(r warned.Range) { s.placeUndated(p, r) }
	walked := 0 // how many rows p.undated has been told of
	for i, r := range rejections {
		r.AddDated(func(dated warned.Range) { s.warnOfRejected(p, dated) })
		if r.IsUndated() {
			before, _ := slices.BinarySearch(b.Offsets, r.Offset)
			s.passRows(p, b.Partition, b.Offsets[walked:before], b.Times[walked:before])
			p.undated.Walk(b.Offsets[walked:before], b.Times[walked:before], timeLimit, rejections[i:i+1], place)
			walked = before
		}
		s.listRejection(p, b, r)
	}
	s.passRows(p, b.Partition, b.Offsets[walked:], b.Times[walked:])
	p.undated.Walk(b.Offsets[walked:], b.Times[walked:], timeLimit, nil, place)
}

// placeUndated is called with the times that the waiting undated records of a partition are taken to have.
func (j *Job) placeUndated(p *scannedPartition, r warned.Range) {
	j.warnOfRejected(p, r)
	if j.overlapsRequest(p, r.From, r.To) {
		j.rejections.addAll(p.unplaced)
	}
	p.unplaced = Rejections{}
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
func (j *Job) warnOfLastRejections() {
	for id, p := range j.partitions {
		j.placeByNeighbours(p, id, neighbour{eventTime: stream.None})
		j.placeUndated(p, p.undated.Unsettled())
	}
}

// addWindowWarnings adds the warnings that depend on the results of a commit. A window gets start-estimated if some counter
// may lack earlier samples, because retention may have removed them (lookback.go). It may also keep future-records.
func (c *Client) addWindowWarnings(commit *engine.Commit) {
	if len(c.job.doubts) == 0 && len(c.hadFutureRecords) == 0 {
		return
	}
	for first := 0; first < len(commit.Results); {
		window := leadingWindow(commit.Results[first:])
		var added stream.Warnings
		if slices.ContainsFunc(window, func(r stream.Result) bool { return c.job.isDoubtful(&r) }) {
			added |= stream.StartEstimated
		}
		if c.mayMissFutureRecord(&window[0]) {
			added |= stream.FutureRecords
		}
		for i := first; i < first+len(window); i++ {
			commit.Results[i].Warnings |= added
			if len(commit.Updates) > 0 { // It has a copy of each result, at the same index.
				commit.Updates[i] = withWarnings(commit.Updates[i], commit.Results[i].Warnings)
			}
		}
		first += len(window)
	}
}

// withWarnings returns a result for an updates topic with other warnings, and with the digest that goes with them.
func withWarnings(update stream.Result, w stream.Warnings) stream.Result {
	update.Digest += w.Digest() - update.Warnings.Digest()
	update.Warnings = w
	return update
}

// warnedResults describes the results that a backfill has written with warnings.
type warnedResults struct {
	count    int64
	warnings stream.Warnings
	times    engine.Gap // from the start of the first such window to the end of the last
}

// countWarned notes those of some written results that carry warnings.
func (c *Client) countWarned(written []stream.Result) {
	for i := range written {
		if r := &written[i]; r.Warnings != 0 {
			c.warned.count++
			c.warned.warnings |= r.Warnings
			c.warned.times = c.warned.times.With(engine.Gap{From: r.Start, To: r.End})
		}
	}
}

// reportWarnedResults tells the user that some of the new results carry warnings.
func (c *Client) reportWarnedResults() {
	w := c.warned
	if w.count == 0 {
		return
	}
	codes := w.warnings.Codes()
	message := "The backfill has written " + words.Plural(w.count, "result") + " between %s and %s with the " +
		words.Noun(len(codes), "warning") + " " + strings.Join(codes, ", ") + "."
	if w.warnings.Has(stream.StartEstimated) {
		message += " Only an estimate says that these windows are complete, because the source has lost records or " +
			"because it is not known where an earlier stage began. If you know from when the source has all its records, " +
			"run the backfill again" + c.job.overwriteHint() + " and give that time with --complete-from."
	}
	c.job.warnOfWindows(w.times, message)
}
