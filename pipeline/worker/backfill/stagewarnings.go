package backfill

import (
	"context"
	"log/slog"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/format/records"
)

// This file finds the warnings of a second stage, which reads the results of another pipeline. A live worker has to decide
// as it reads. The scan, which is the first reading of the source, sees everything, and so can tell what a repair of the
// first stage has made good:
//
//	the first stage                  the windows of this run carry            unless
//	wrote a result with a warning    that warning                             a later record replaces or withdraws it
//	has skipped some windows         windows-partial                          the sink has results of all of them by now
//	cannot be followed               start-estimated, before its first result
//	has commits that are denied      stage-not-followed, since any window may have been skipped
//
// --complete-from overrules the last two. It overrules the skipped windows only as far as the same command has backfilled
// the first stage, because only then does a window without a result show that it had no records.
//
// Times are event times in nanoseconds, and None is less than any other.

// FirstStages is what is known about the pipelines whose results a plan reads.
type FirstStages struct {
	Standings []stages.Standing
	Untiled   []string // the result of stages.Untiled
}

// earlierStages finds the warnings that a run gets from the results in its source.
type earlierStages struct {
	FirstStages
	plan        *planner.Plan
	handover    *Handover // It may be nil.
	vouchedFrom *int64    // the time of --complete-from, or nil
	// stopsWithLivePipeline says that the run writes no window which the live pipeline has yet to close.
	stopsWithLivePipeline bool
	reportsDenied         bool // as in traits.reportsDeniedStages

	// These are filled in by the scan.

	// inherited has the warnings of results, which apply unless all results of their run turn out to be replaced.
	inherited []inheritedWarning
	// present has the times of the results that the scan has found, for each shard of a first stage that has skipped any.
	present map[resultOrigin]warned.Ranges
	// completeFrom has, for each partition with results, the least stages.CompleteFrom of those that were scanned.
	completeFrom map[stream.Partition]int64
}

type inheritedWarning struct {
	warned.Range
	partition *scannedPartition
	offsets   checkpoint.Range
}

// lookAtFirstStages fetches the commits of the first stages. That has to happen before the bounds of the logs are read, so
// that these include all results which the commits speak of. isLive says that the live pipeline has commits.
func lookAtFirstStages(ctx context.Context, t *task, log *slog.Logger, isLive bool) (*earlierStages, error) {
	in := &earlierStages{
		plan:                  t.Plan,
		handover:              t.Handover,
		vouchedFrom:           t.Known.CompleteFrom,
		stopsWithLivePipeline: isLive && t.traits.usesLiveSink,
		reportsDenied:         t.traits.reportsDeniedStages,
		present:               map[resultOrigin]warned.Ranges{},
		completeFrom:          map[stream.Partition]int64{},
	}
	if t.FirstStages == nil {
		return in, nil
	}
	var err error
	in.FirstStages, err = t.FirstStages(ctx)
	for _, s := range in.Standings {
		if in.isDenied(s.Topic) {
			log.Warn("The commits of pipeline "+s.Writer.Spec.Name+" cannot be read in full, so it is not known which "+
				"windows it has skipped, and the results carry the warning stage-not-followed. Allow Describe on its consumer "+
				"group and its source topics, or give the time from which its results are complete with --complete-from.",
				"code", string(finding.StageNotFollowed), "topic", s.Topic)
		}
	}
	return in, err
}

// isDenied reports whether the run lacks a permission to follow the first stage that writes a topic, and has to say so.
func (in *earlierStages) isDenied(topic string) bool {
	return in.reportsDenied && slices.ContainsFunc(in.Standings, func(s stages.Standing) bool {
		return s.Topic == topic && (s.Fallback == stages.Denied || s.HiddenTopics > 0)
	})
}

// standingOf returns the standing of the first stage that writes a topic, or nil if its commits are not known.
func (in *earlierStages) standingOf(topic string) *stages.Standing {
	for i := range in.Standings {
		if s := &in.Standings[i]; s.Topic == topic && s.History != nil {
			return s
		}
	}
	return nil
}

// noteResultRuns notes what the results in a scanned batch say. b is the decoded form of its records.
func (in *earlierStages) noteResultRuns(p *scannedPartition, batch []*kgo.Record, b *stream.Batch) {
	if len(b.Results) == 0 {
		return
	}
	input := stages.NewInput(in.plan, b.Partition.Topic, in.Untiled)
	standing := in.standingOf(b.Partition.Topic)
	for _, run := range b.Results {
		at, _ := slices.BinarySearchFunc(batch, run.From, func(r *kgo.Record, offset int64) int { return int(r.Offset - offset) })
		record := batch[at]
		if standing != nil {
			in.notePresent(standing, records.ShardOf(record), &run)
		}
		if run.Withdrawn {
			continue
		}
		if known, ok := in.completeFrom[b.Partition]; !ok || stages.CompleteFrom(&run) < known {
			in.completeFrom[b.Partition] = stages.CompleteFrom(&run)
		}
		if records.BackfillMark(record) != nil { // The scan finds out what it replaces, even if it has no label.
			run.Rewrite = stream.Unlabelled
		}
		input.Warnings(b, &run, func(r warned.Range) {
			if p.concernsWindows(in.plan, r) {
				offsets := checkpoint.Range{From: run.From, To: run.To}
				in.inherited = append(in.inherited, inheritedWarning{Range: r, partition: p, offsets: offsets})
			}
		})
	}
}

// notePresent notes that a shard of a first stage has results of the window of a run.
func (in *earlierStages) notePresent(standing *stages.Standing, shard string, run *stream.ResultRun) {
	if _, hasSkipped := standing.History.ByShard[shard]; !hasSkipped {
		return
	}
	// The result stands for the time since the end of the window before it.
	size := standing.Size()
	end := run.End
	previousEnd := run.Start
	if size.Size > size.Advance {
		previousEnd = end - size.Advance
	}
	origin := resultOrigin{sink: standing.Topic, shard: shard}
	present := in.present[origin]
	present.Add(warned.Range{Warning: stream.WindowsPartial, From: previousEnd - stages.Precision, To: end + stages.Precision}, 0)
	in.present[origin] = present
}

// warnPartitions gives the partitions the warnings of their results. It is called after the scan.
func (in *earlierStages) warnPartitions(partitions map[stream.Partition]*scannedPartition) {
	for _, w := range in.inherited {
		for offset := w.offsets.From; offset < w.offsets.To; offset++ {
			if !w.partition.isReplaced(offset) {
				w.partition.warn(in.plan, w.Range)
				break
			}
		}
	}
	in.inherited = nil

	beginnings := in.beginningsOfInputs(partitions)
	for id, p := range partitions {
		standing := in.standingOf(id.Topic)
		if standing != nil {
			for _, missing := range in.missingIn(standing) {
				p.warn(in.plan, missing)
				in.cutLeadIn(p, missing)
			}
			in.warnOfUnwritten(p, standing)
		}
		if in.isDenied(id.Topic) {
			p.warn(in.plan, in.notVouchedFor(warned.Before(stream.StageNotFollowed, warned.Farthest)))
		}
		knowsBeginning := standing != nil && standing.History.KnowsBeginning()
		if begins, ok := beginnings[inputOfShard{id.Topic, p.windows}]; ok && !knowsBeginning {
			p.warn(in.plan, in.notVouchedFor(warned.Before(stream.StartEstimated, begins)))
		}
	}
}

// notVouchedFor returns the part of a range that is before the time of --complete-from.
func (in *earlierStages) notVouchedFor(r warned.Range) warned.Range {
	if in.vouchedFrom != nil {
		r.To = min(r.To, *in.vouchedFrom)
	}
	return r
}

// cutLeadIn is called for each time that lacks results of a first stage. If that is the time before the stage began, it
// treats the counters and gauges that look back to it as a live pipeline does.
func (in *earlierStages) cutLeadIn(p *scannedPartition, missing warned.Range) {
	if !in.plan.FollowsAcross || missing.From != stream.None {
		return
	}
	firstStart := in.plan.EarliestOpenStart(p.windows.writeAfter)
	lastLost := stream.Minus(missing.To, 1)
	firstClear, isDropped := in.plan.LeadIn.Cut(in.plan.Windows, firstStart, lastLost)
	if isDropped {
		// The windows since the live pipeline's first sample have to stay, or each series would pass for a new one.
		if firstSampleTime := p.windows.firstSampleTime; firstSampleTime != stream.None {
			firstStart = min(firstStart, in.plan.Pane(firstSampleTime))
			firstClear, _ = in.plan.LeadIn.Cut(in.plan.Windows, firstStart, lastLost)
		}
		p.windows.shortenLeadIn(in.plan, firstStart)
	}
	p.warn(in.plan, warned.Before(stream.InputBeginsLater, firstClear))
}

// missingIn returns the times for which a first stage has skipped results, and the scan has found none.
func (in *earlierStages) missingIn(standing *stages.Standing) []warned.Range {
	var missing []warned.Range
	for shard, history := range standing.History.ByShard {
		skipped := slices.Clone(history.Gaps)
		skipped.Add(warned.Before(stream.WindowsPartial, history.Begins), 0)
		for _, gap := range skipped {
			for _, r := range gap.Without(in.present[resultOrigin{sink: standing.Topic, shard: shard}]) {
				r.From = stages.ResultsAfter(standing.Size(), r.From)
				r.To = stages.ResultsAfter(standing.Size(), r.To)
				missing = append(missing, r.Without(in.knownEmpty(standing, shard))...)
			}
		}
	}
	return missing
}

// knownEmpty returns the times that --complete-from vouches for, and for which this command has backfilled a shard of a first
// stage. A result that is missing there had no records.
func (in *earlierStages) knownEmpty(standing *stages.Standing, shard string) (times warned.Ranges) {
	if ends, ok := in.handover.backfilledIn(resultOrigin{sink: standing.Topic, shard: shard}); ok && in.vouchedFrom != nil {
		from := max(*in.vouchedFrom, stages.ResultsAfter(standing.Size(), ends.after))
		times.Add(warned.Range{Warning: stream.WindowsPartial, From: from, To: stages.ResultsAfter(standing.Size(), ends.through)}, 0)
	}
	return times
}

// warnOfUnwritten gives windows-partial to the windows whose results a first stage has yet to write. A run usually stops
// where the live pipeline is, which has waited for these results.
func (in *earlierStages) warnOfUnwritten(p *scannedPartition, standing *stages.Standing) {
	if !in.stopsWithLivePipeline && standing.HasOpenWindows {
		p.warn(in.plan, warned.Range{Warning: stream.WindowsPartial, From: standing.Reached, To: warned.Farthest})
	}
}

// inputOfShard is a source topic, as far as one shard reads it. All partitions of a shard share their windowRange.
type inputOfShard struct {
	topic   string
	windows *windowRange
}

// beginningsOfInputs returns the time from which on each input is complete according to its first result. It leaves out the
// inputs whose logs have earlier records than those that were scanned.
func (in *earlierStages) beginningsOfInputs(partitions map[stream.Partition]*scannedPartition) map[inputOfShard]int64 {
	beginnings := map[inputOfShard]int64{}
	for id, from := range in.completeFrom {
		input := inputOfShard{id.Topic, partitions[id].windows}
		if known, ok := beginnings[input]; !ok || from < known {
			beginnings[input] = from
		}
	}
	for id, p := range partitions {
		if p.firstNeededOffset > 0 {
			delete(beginnings, inputOfShard{id.Topic, p.windows})
		}
	}
	return beginnings
}
