package backfill

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/decision"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
)

// This file says why a stored result may be right although a dry run has found another one, or none. Either its decision has
// an excuse, or the live pipeline is about to revise it. An excuse usually means that a backfill would keep the result. But
// if only the updates topic has a version with more records (CountedMore), a backfill may still write to the sink.

// CompleteFromAdvice is what to do about a doubt that only an estimate of the lost records causes.
const CompleteFromAdvice = "If you know from when the source has all its records, pass that time to --complete-from."

// explainExcuse returns the text for the excuse of a decision under --overwrite. It is "" if there is none.
func explainExcuse(excuse decision.Reason) string {
	switch excuse {
	case decision.LeftoverInputs:
		return "An earlier stage has leftover results in this window. Backfill that stage with --overwrite and --withdraw."
	case decision.CountedMore, decision.PerhapsNewer:
		return "A backfill or a revision of the same spec has counted more records. Either they have arrived " +
			"only now, or the source has lost them."
	case decision.LowerTotal, decision.FewerRecords, decision.NewWinner, decision.KeptRanks, decision.PerhapsRemoved:
		return "The source may have lost records of this window, so a backfill would keep what is stored. " + CompleteFromAdvice
	case decision.LostSamples, decision.PerhapsMisjudged:
		return "Retention may have removed earlier samples of a counter, so a backfill would keep what is stored."
	case decision.PerhapsDeclared:
		return "The topic of window.from may have lost the record that declared this span."
	case decision.NotRecomputed:
		return "The result may be of a source partition for which this window cannot be computed."
	case decision.InKeptWindow:
		return "A backfill would leave this window as it is, because other results in it cannot be computed again."
	case decision.AtEdgeOfRange:
		return "The records of this session may now belong to one that is still open, or outside the range. " +
			"Choose a longer range once these sessions have closed."
	case decision.PerhapsRejected:
		return "The records of this result may be among the rejected ones, so a backfill would keep it."
	default:
		return ""
	}
}

// WhyKept says why a stored result that the run has not yielded may be right, or returns "" if it is a leftover. revision is
// its record if only an updates topic has the result, and otherwise nil. It can be called after Compute.
func (d *DryRun) WhyKept(r *stream.Result, revision *kgo.Record) string {
	existing := d.absences.sink.inSink.of(d.out.ids.sinkID(r)) // It is zero if the sink lacks the result.
	stored := unyielded{carried: r.Warnings &^ existing.addedWarnings, hasLostSpans: d.hasLostSpans}
	if revision != nil {
		stored.inUpdates = d.out.provenanceOf(revision).stored()
	} else {
		stored.inSink = existing.stored()
	}
	return explainExcuse(d.absences.decide(r, stored).Excuse)
}

// RefuseWithdrawal returns the error with which a backfill of the plan would refuse --withdraw, or nil.
func (d *DryRun) RefuseWithdrawal(ctx context.Context) error { return d.job.task.refuseWithdrawal(ctx) }

// IsRevised looks at the commits of the live pipeline, and reports whether it has written all revisions that the records up
// to the run's end offsets can cause in the run's windows.
func (d *DryRun) IsRevised(ctx context.Context) (bool, error) {
	if d.source.Live.Spec.Updates.Revise == 0 {
		return true, nil
	}
	commits, err := d.source.Cluster.Commits(ctx, d.source.Known.Group)
	if err != nil {
		return false, err
	}
	d.pending = nil
	for _, pending := range d.revisionsIn(commits) {
		p := d.job.layout.partitions[pending.partition]
		if p == nil || p.windows.isEmpty() {
			continue
		}
		if pending.concerns(p.windows.writeAfter, p.windows.endTime, pending.offset < d.fixed.ends[pending.partition]) {
			d.pending = append(d.pending, pending)
		}
	}
	return len(d.pending) == 0, nil
}

// HasWorkLeft reports whether the live pipeline had yet to revise any window when the run began, or to read an input that an
// earlier stage has rewritten. These windows need not be the run's. It can be called after Compute.
func (d *DryRun) HasWorkLeft() bool {
	return slices.ContainsFunc(d.revisionsIn(d.fixed.commits), func(pending pendingRevision) bool {
		last, hasRewritten := d.job.found.inputs.lastRewritten[pending.partition]
		return pending.dueAfter < pending.dueThrough || hasRewritten && pending.offset <= last
	})
}

// revisionsIn returns what the commits of the live pipeline say about each partition. One without a checkpoint concerns no window.
func (d *DryRun) revisionsIn(commits cluster.Commits) (all []pendingRevision) {
	const onlySize = 0
	for id, commit := range d.plan.Commits(onlySize, commits) {
		pending := pendingRevision{partition: id, offset: commit.Offset, revisableAfter: math.MaxInt64}
		if live, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset); err == nil {
			pending.dueAfter, pending.dueThrough = live.Unrevised()
			pending.revisableAfter = warned.Earlier(live.CommittedThrough, int64(d.source.Live.Spec.Updates.Revise))
		}
		all = append(all, pending)
	}
	return all
}

// AwaitsRevision reports whether, at the last call of IsRevised, a revision of a computed result may have been on its way.
func (d *DryRun) AwaitsRevision(r *stream.Result) bool {
	return slices.ContainsFunc(d.pending, func(pending pendingRevision) bool {
		p := d.job.layout.partitions[pending.partition]
		isOfShard := p != nil && slices.Contains(d.windows.rangesOf(r), p.windows)
		return isOfShard && pending.concerns(r.End-1, r.End, p.floorAt(pending.offset) < r.End)
	})
}

// pendingRevision is what the live pipeline has committed for a partition. The times are ends of windows.
type pendingRevision struct {
	partition            stream.Partition
	offset               int64 // the first one that it has not read
	dueAfter, dueThrough int64 // the windows for which it has read late records
	revisableAfter       int64 // the windows for which it would still take some
}

// concerns reports whether windows that end in (after, through] may yet be revised. hasUnread says that the unread records
// may belong to them.
func (p pendingRevision) concerns(after, through int64, hasUnread bool) bool {
	isDue := max(after, p.dueAfter) < min(through, p.dueThrough)
	return isDue || hasUnread && through > p.revisableAfter
}
