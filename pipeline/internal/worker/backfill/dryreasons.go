package backfill

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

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
	_, isInSink := c.inSink[j.idOf(stream.IDOf(r))]
	revision := c.versions.lastOf(r).provenance
	switch {
	case j.hasLeftoverInputs(r):
		return "An earlier stage has leftover results in this window. Backfill that stage with --overwrite and --withdraw."
	case wouldHarm && c.sameSpecCountedMore(r), revision.count > r.Count && j.isCoveredBy(r, revision):
		return reasonCountedMore
	case wouldHarm:
		return reasonLostRecords
	case j.withholds(r, isInSink || c.isRanked(r)):
		return reasonLostSamples
	}
	return ""
}

// WhyKept says why a stored result that the run has not yielded may be right, or returns "" if it is a leftover. revision is
// its record if only an updates topic has the result, and otherwise nil. It can be called after Compute.
func (d *DryRun) WhyKept(r *stream.Result, revision *kgo.Record) string {
	switch {
	case revision != nil && d.job.mayBeNewerThanScan(r, provenanceOfRecord(revision)):
		return reasonCountedMore
	case d.hasLostSpans && !d.settlement.outcomes.current.overlap(r, periodOf(r)):
		return "The topic of window.from may have lost the record that declared this span."
	}
	return excuseReasons[d.settlement.finalExcuseFor(r, r.Warnings)]
}

// RefuseWithdrawal returns the error with which a backfill of the plan would refuse --withdraw, or nil.
func (d *DryRun) RefuseWithdrawal(ctx context.Context) error { return d.job.refuseWithdrawal(ctx) }

// HadFutureRecords reports whether any stored result has carried future-records, which only a backfill from an early
// enough time clears (future.go). It can be called after Compute.
func (d *DryRun) HadFutureRecords() bool { return len(d.settlement.hadFutureRecords) > 0 }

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
	const onlySize = 0
	d.revising = planner.Open(j.Plan).Commits(onlySize, commits)
	for id, p := range j.partitions {
		hasUnread := d.revising[id].Offset < j.fixed.ends[id]
		if !p.windows.isEmpty() && d.mayRevise(id, p.windows.writeAfter, p.windows.endTime, hasUnread) {
			return false, nil
		}
	}
	return true, nil
}

// AwaitsRevision reports whether, at the last call of IsRevised, a revision of a computed result may have been on its way.
func (d *DryRun) AwaitsRevision(r *stream.Result) bool {
	for id, commit := range d.revising {
		p := d.job.partitions[id]
		if p == nil || !slices.Contains(d.job.rangesOf(r), p.windows) {
			continue
		}
		hasUnread := p.floorAt(commit.Offset) < r.End
		if d.mayRevise(id, r.End-1, r.End, hasUnread) {
			return true
		}
	}
	return false
}

// mayRevise reports whether the live pipeline may yet revise windows that end in (after, through] for the records of a
// partition. hasUnread says that it has not read all of these records.
func (d *DryRun) mayRevise(id stream.Partition, after, through int64, hasUnread bool) bool {
	commit := d.revising[id]
	live, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
	if err != nil {
		return false
	}
	dueAfter, dueThrough := live.Unrevised()
	isDue := max(after, dueAfter) < min(through, dueThrough)
	isRecent := through > warned.Earlier(live.Closed, int64(d.source.Live.Spec.Updates.Revise))
	return isDue || hasUnread && isRecent
}
