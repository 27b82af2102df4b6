package backfill

import (
	"context"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/warned"
)

// This file says why a stored result may be right although a dry run has found another one, or none. A backfill would keep
// such a result, or the live pipeline is about to revise it.

// CompleteFromAdvice is what to do about a doubt that only an estimate of the lost records causes.
const CompleteFromAdvice = "If you know from when the source has all its records, pass that time to --complete-from."

const (
	reasonCountedMore = "A backfill or a revision of the same spec has counted more records. Either they have arrived " +
		"only now, or the source has lost them."
	reasonLostRecords = "The source may have lost records of this window, so a backfill would keep what is stored. " + CompleteFromAdvice
	reasonLostSamples = "Retention may have removed earlier samples of a counter, so a backfill would keep what is stored."
)

// excuseReasons explains each excuse.
var excuseReasons = map[excuse]string{
	notRecomputed:    "The result may be of a source partition for which this window cannot be computed.",
	perhapsRemoved:   reasonLostRecords,
	perhapsMisjudged: reasonLostSamples,
	inKeptWindow:     "A backfill would leave this window as it is, because other results in it cannot be computed again.",
	atEdgeOfRange: "The records of this session may now belong to one that is still open, or outside the range. " +
		"Choose a longer range once these sessions have closed.",
	perhapsRejected: "The records of this result may be among the rejected ones, so a backfill would keep it.",
}

// whyUnwritten returns Computed.WhyKept. wouldHarm is the result's entry in c.wouldHarm.
func (c *Client) whyUnwritten(r *stream.Result, wouldHarm bool) string {
	j := c.job
	revision := c.versions.lastOf(r).provenance
	switch {
	case j.hasLeftoverInputs(r):
		return "An earlier stage has leftover results in this window. Backfill that stage with --overwrite and --withdraw."
	case wouldHarm && c.sameSpecCountedMore(r), revision.Count > r.Count && j.isCoveredBy(r, revision):
		return reasonCountedMore
	case wouldHarm:
		return reasonLostRecords
	case j.isDoubtful(r):
		if j.withholds(r, c.inSink.has(c.job.sinkID(r)) || c.isRanked(r)) {
			return reasonLostSamples
		}
	}
	return ""
}

// WhyKept says why a stored result that the run has not yielded may be right, or returns "" if it is a leftover. revision is
// its record if only an updates topic has the result, and otherwise nil. It can be called after Compute.
func (d *DryRun) WhyKept(r *stream.Result, revision *kgo.Record) string {
	switch {
	case revision != nil && d.job.mayBeNewerThanScan(r, d.job.provenanceOfRecord(revision)):
		return reasonCountedMore
	case d.hasLostSpans && !d.settlement.outcomes.current.overlap(r, periodOf(r)):
		return "The topic of window.from may have lost the record that declared this span."
	}
	existing := d.settlement.inSink.of(d.job.sinkID(r))
	return excuseReasons[d.settlement.finalExcuseFor(r, r.Warnings&^existing.addedWarnings)]
}

// RefuseWithdrawal returns the error with which a backfill of the plan would refuse --withdraw, or nil.
func (d *DryRun) RefuseWithdrawal(ctx context.Context) error { return d.job.refuseWithdrawal(ctx) }

// IsRevised looks at the commits of the live pipeline, and reports whether it has written all revisions that the records up
// to the run's end offsets can cause in the run's windows.
func (d *DryRun) IsRevised(ctx context.Context) (bool, error) {
	j := d.job
	if d.source.Live.Spec.Updates.Revise == 0 {
		return true, nil
	}
	commits, err := j.Cluster.Commits(ctx, j.Known.Group)
	if err != nil {
		return false, err
	}
	d.pending = nil
	for _, pending := range d.revisionsIn(commits) {
		p := j.partitions[pending.partition]
		if p == nil || p.windows.isEmpty() {
			continue
		}
		if pending.concerns(p.windows.writeAfter, p.windows.endTime, pending.offset < j.fixed.ends[pending.partition]) {
			d.pending = append(d.pending, pending)
		}
	}
	return len(d.pending) == 0, nil
}

// HasWorkLeft reports whether the live pipeline had yet to revise any window when the run began, or to read an input that an
// earlier stage has rewritten. These windows need not be the run's. It can be called after Compute.
func (d *DryRun) HasWorkLeft() bool {
	return slices.ContainsFunc(d.revisionsIn(d.job.fixed.commits), func(pending pendingRevision) bool {
		last, hasRewritten := d.job.lastRewritten[pending.partition]
		return pending.dueAfter < pending.dueThrough || hasRewritten && pending.offset <= last
	})
}

// revisionsIn returns what the commits of the live pipeline say about each partition. One without a checkpoint concerns no window.
func (d *DryRun) revisionsIn(commits cluster.Commits) (all []pendingRevision) {
	const onlySize = 0
	for id, commit := range planner.Open(d.job.Plan).Commits(onlySize, commits) {
		pending := pendingRevision{partition: id, offset: commit.Offset, revisableAfter: math.MaxInt64}
		if live, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset); err == nil {
			pending.dueAfter, pending.dueThrough = live.Unrevised()
			pending.revisableAfter = warned.Earlier(live.Closed, int64(d.source.Live.Spec.Updates.Revise))
		}
		all = append(all, pending)
	}
	return all
}

// AwaitsRevision reports whether, at the last call of IsRevised, a revision of a computed result may have been on its way.
func (d *DryRun) AwaitsRevision(r *stream.Result) bool {
	return slices.ContainsFunc(d.pending, func(pending pendingRevision) bool {
		p := d.job.partitions[pending.partition]
		isOfShard := p != nil && slices.Contains(d.job.rangesOf(r), p.windows)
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
