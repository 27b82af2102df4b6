package months

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file checks that a change costs only what it changes.

// causes are what has happened since a worker last had the time to save and commit everything.
type causes uint8

const (
	otherLimits causes = 1 << iota
	otherFields
	otherRows
	otherFrame
	mishap      // records, offsets or state are gone
	newCounters // the version before had none
	newRollup
	otherTable // in rows that may have applied
)

func (v version) causes(next version) (c causes) {
	for cause, differs := range map[causes]bool{
		otherLimits: v.maxGap != next.maxGap || v.maxGroups != next.maxGroups || v.maxFuture != next.maxFuture || v.minSample != next.minSample,
		newCounters: v.revisable && !next.revisable,
		newRollup:   v.daysOnly && !next.daysOnly,
		otherFields: v.fields != next.fields,
		otherRows:   v.without != next.without || v.within != next.within,
		otherFrame:  v.byMeter != next.byMeter || v.zone != next.zone || v.timed != next.timed || v.halves != next.halves,
	} {
		if differs {
			c |= cause
		}
	}
	// The counters take max_gap with them, and the series unless these are the groups.
	otherCounters := v.revisable != next.revisable
	if otherCounters || v.firstValue != next.firstValue {
		c |= otherLimits
	}
	if otherCounters && !next.byMeter || v.byPartition != next.byPartition {
		c |= otherFrame
	}
	return c
}

// mayStop reports whether a start may be refused.
func (c causes) mayStop() bool { return c&^(otherLimits|newCounters|newRollup|otherTable) != 0 }

// fateEvents has the end of the event that counts each fate, after the name of the sink.
var fateEvents = map[checkpoint.Outcome]string{
	checkpoint.Continued:  " continued",
	checkpoint.Recomputed: " computed again",
	checkpoint.OldLimits:  " with old limits",
	checkpoint.Mixed:      " mixed",
	checkpoint.OldTables:  " with an old table",
}

// justify returns an error if a position names a cost that has no cause, or that the operator has not agreed to.
func (o *operator) justify(size int, pos *checkpoint.Position) error {
	if pos.Takeover != nil {
		o.count(sinks[size] + fateEvents[pos.Takeover.Outcome])
	}
	if pos.Partial != 0 {
		o.count(sinks[size] + " without the past of a partition")
	}
	if pos.Incomplete != stream.None {
		o.count(sinks[size] + " skipped")
	}
	isTruncated := func(id stream.Partition) bool { return o.logs[id].start > 0 }
	if pos.Partial != 0 && !slices.ContainsFunc(o.partitions(pos.Topic), isTruncated) {
		return errors.New("open windows lack records of a topic that has all")
	}
	return cmp.Or(o.justifySkip(size, pos), o.justifyFate(pos), o.justifyBaselines(size, pos), o.justifyLacks(size, pos.Lacks))
}

// isNewShard reports whether a topic joins the spec under shard: partition. It then has a first start of its own, which
// judgeSkips has judged.
func (o *operator) isNewShard(pos *checkpoint.Position) bool {
	return o.wanted.byPartition && !pos.Committed && !pos.Anew && pos.Topic == secondTopic
}

func (o *operator) justifySkip(size int, pos *checkpoint.Position) error {
	if pos.Incomplete == stream.None {
		return nil
	}
	// The windows of a lead-in are open, but an earlier start has said that they will not be written.
	wasSkippedBefore := pos.Committed && !pos.Added && pos.Incomplete <= o.judge.shardOf(pos.Partition).named[size].skipped
	isAgreed := size == days || o.flags.maySkip() || wasSkippedBefore
	if !o.isNewShard(pos) && (!o.causes.mayStop() || !isAgreed) {
		return fmt.Errorf("windows to %s are skipped", moment(pos.Incomplete))
	}
	if _, openEnd := o.wanted.window(size, o.now+hour); pos.Incomplete > openEnd {
		return fmt.Errorf("windows to %s are skipped, which have not begun", moment(pos.Incomplete))
	}
	return nil
}

func (o *operator) justifyFate(pos *checkpoint.Position) error {
	if pos.NoSnapshot == checkpoint.NotChecked && o.onlySnapshotHadRows(pos) {
		return errors.New("an edit of expect makes unique forget rows")
	}
	if pos.Takeover == nil {
		return nil
	}
	fate := pos.Takeover.Outcome
	switch {
	case fate == checkpoint.Mixed && (!o.has(otherFields|otherRows) || !o.flags.keep):
		return errors.New("open windows are mixed")
	case fate == checkpoint.OldLimits && !o.has(otherLimits):
		return errors.New("open windows have old limits")
	case fate == checkpoint.OldTables && !o.has(otherTable):
		return errors.New("open windows have an old table")
	case fate == checkpoint.Recomputed && o.causes == otherTable && pos.Forgot && o.onlySnapshotHadRows(pos):
		return errors.New("an edit of the table makes unique forget rows")
	}
	return nil
}

func (o *operator) justifyBaselines(size int, pos *checkpoint.Position) error {
	why := whyBaselines(pos)
	if why == "" {
		return nil
	}
	// A partition that is added to a topic is a new shard too. It skips nothing, but it has no samples to continue from.
	isNewPartition := o.wanted.byPartition && !pos.Committed && len(o.judge.shardOf(pos.Partition).written[size]) == 0
	hasNewSeries := o.has(newCounters) || isNewPartition || o.isNewShard(pos) || size == months && o.has(newRollup)
	hasOtherSeries := o.has(otherFrame) || o.has(otherRows) && !o.flags.keep
	mayHaveSkipped := pos.Incomplete != stream.None || o.causes.mayStop() && o.flags.maySkip()
	if !hasNewSeries && !hasOtherSeries && !mayHaveSkipped && !o.has(mishap) {
		return errors.New("series begin with baselines, because " + why)
	}
	return nil
}

// onlySnapshotHadRows reports whether the commit of a position has a usable snapshot in which unique remembers rows
// that the log has lost.
func (o *operator) onlySnapshotHadRows(pos *checkpoint.Position) bool {
	stored, _ := checkpoint.DecodeCheckpoint(pos.Metadata, pos.Offset)
	isUsable := pos.NoSnapshot == "" || pos.NoSnapshot == checkpoint.NotChecked
	return isUsable && stored.Snapshot().UniqueLabel != 0 && stored.UniqueStart().Offset < o.logs[pos.Partition].start
}

// justifyLacks returns an error if a result lacks a value although each version has computed it.
func (o *operator) justifyLacks(size int, lacks checkpoint.Lacks) error {
	if lacks.Results == nil {
		return nil
	}
	start, _ := o.wanted.window(size, lacks.Through-1)
	for _, out := range o.wanted.outputs {
		lacking := func(d *deployment) bool {
			return !slices.ContainsFunc(d.outputs, func(own output) bool { return own.meaning == out.meaning && own.ofField == out.ofField })
		}
		if slices.Contains(lacks.Results, out.name) && !slices.ContainsFunc(o.judge.since(min(start, o.settled)), lacking) {
			return fmt.Errorf("%s (%v) has no value to %s", out.name, out.meaning, moment(lacks.Through))
		}
	}
	return nil
}
