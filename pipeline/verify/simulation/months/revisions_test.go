package months

import (
	"fmt"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file sends records whose day is already written, and judges the engine's part of updates.revise, which is to say
// what a revision run has to compute again. The runs themselves are backfills, and are not simulated here.
//
// The engine has to ask for each recent window that lacks a late record, even if the worker is replaced in between. It
// must never ask for a window that was written with other rows, groups or bounds, or with a topic that has left. The
// lookup table is dated, so its edits end no revisions. But the commits have to tell a run of each window to which the
// table gives other values now, because the run checks only those for misses and for groups that vanish.

const (
	lateInMonth       = "a record that is late for its day, and counts in its month"
	lateRevised       = "a late record whose window is revised"
	lateAfterEdit     = "a revision of a window that an edit of the table reprices"
	lateForOtherRules = "a late record whose window was written by other rules"
)

// missed is a written window that lacks a late record.
type missed struct {
	written
	shard  *shard
	size   int
	record *record
	inTime bool // a worker is known to have read the record less than revise after the window's end
}

// sendLate sometimes writes a record with the time of a recent one whose day is written. It does so only while the
// worker is at rest and no month has just ended, so that the record's month is either written or certainly open.
func (o *operator) sendLate() {
	if !o.features.late || o.settled != o.now || !o.features.dice.oneIn(3) {
		return
	}
	pattern := o.pickRecent()
	if pattern == nil || !slices.Contains(o.wanted.topics(), pattern.partition.Topic) {
		return
	}
	s := o.judge.shardOf(pattern.partition)
	_, monthEnd := o.wanted.window(months, pattern.at)
	monthIsClosing := !o.wanted.daysOnly && monthEnd <= o.now && monthEnd > s.writtenThrough(months)
	if pattern.at >= s.writtenThrough(days) || monthIsClosing {
		return
	}
	o.now += second
	r := &record{
		id: len(o.records), measured: pattern.measured, owed: o.now,
		partition: pattern.partition, meter: pattern.meter, kind: pattern.kind, v: pattern.v, w: pattern.w, reading: math.NaN(),
	}
	if o.features.readings && r.kind == 0 {
		o.meters[r.meter].readLate(o.features.extraDice, r)
	}
	o.add(r)
	o.note("a record of %s arrives in %v", moment(r.at), r.partition)
	for size := range sinks {
		for _, w := range s.written[size] {
			if w.start <= r.at && r.at < w.end {
				o.missed = append(o.missed, missed{written: w, shard: s, size: size, record: r})
			}
		}
	}
	o.retryLate(r)
}

// runRevisions is called when the worker is at rest. It often puts the runs off, so that deploys and kills come first.
func (o *operator) runRevisions() error {
	for i := range o.missed {
		if o.now < o.missed[i].end+reviseFor {
			o.missed[i].inTime = true
		}
	}
	if o.features.dice.oneIn(2) {
		return nil
	}
	worker := o.running.worker
	for _, id := range worker.Unrevised() {
		revision, _ := worker.BeginRevision(id)
		if err := o.judgeRevision(revision); err != nil {
			return err
		}
		worker.EndRevision(id)
	}
	for _, m := range o.missed {
		switch {
		case !o.owesRevision(m):
		case o.mayDropRevision(m):
			o.judge.allow(allowance.RevisionDropped)
		default:
			return fmt.Errorf("%s %s: the window to %s lacks a late record, and is not revised", sinks[m.size], m.shard.name, moment(m.end))
		}
		if o.wanted.revise != 0 && m.inTime && !m.by.sameBasis(m.size, o.wanted.version) {
			o.count(lateForOtherRules)
		}
	}
	o.missed = nil
	return nil
}

// judgeRevision checks that a revision would replace only windows that it computes by the same rules.
func (o *operator) judgeRevision(r engine.Revision) error {
	o.note("revises %s from %s to %s", r.Name, moment(r.After), moment(r.Through))
	var s *shard
	for _, id := range o.running.owned {
		if o.wanted.plan.Sizes()[r.Size].Shard(id) == r.Name {
			s = o.judge.shardOf(id)
		}
	}
	covers := func(w written) bool { return r.After < w.end && w.end <= r.Through }
	for _, w := range s.written[r.Size] {
		losesTopic := w.hasSecond && !slices.Contains(r.Topics, secondTopic)
		if covers(w) && (losesTopic || !w.by.sameBasis(r.Size, o.wanted.version)) {
			return fmt.Errorf("%s %s: the window to %s is revised with other topics, rows, groups or bounds", sinks[r.Size], s.name, moment(w.end))
		}
		if covers(w) && w.wouldReprice(o.wanted.version) {
			o.count(lateAfterEdit)
			if o.commitsShowNoEdit(r, w.end) {
				return fmt.Errorf("%s %s: the window to %s is repriced, and no commit shows an edit", sinks[r.Size], s.name, moment(w.end))
			}
		}
	}
	before := len(o.missed)
	o.missed = slices.DeleteFunc(o.missed, func(m missed) bool { return m.shard == s && m.size == r.Size && covers(m.written) })
	o.seen[lateRevised] += before - len(o.missed)
	return nil
}

// commitsShowNoEdit reports whether a revision run would take the window with some end as written with the present table.
func (o *operator) commitsShowNoEdit(r engine.Revision, end int64) bool {
	plan := o.wanted.plan.Sizes()[r.Size]
	for id, commit := range o.wanted.plan.Commits(r.Size, o.commits) {
		k, err := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		isOfShard := err == nil && plan.Shard(id) == r.Name && slices.Contains(o.running.owned, id)
		if isOfShard && end <= k.EditedThrough() {
			return false
		}
	}
	return true
}

// owesRevision reports whether none of the reasons holds for which the log says that a window is not revised.
func (o *operator) owesRevision(m missed) bool {
	named := m.shard.named[m.size]
	otherBasis := slices.ContainsFunc(o.judge.since(m.start), func(d *deployment) bool {
		otherSeries := !d.byMeter && d.revisable != m.by.revisable // Series count as a part of the groups.
		return otherSeries || !d.sameBasis(m.size, m.by.version) || d.second != m.by.second || m.size >= d.sizes()
	})
	isNamed := m.end <= max(named.skipped, named.mixed)
	wasAskedFor := o.judge.since(m.record.arrived)[0].revise != 0
	return wasAskedFor && m.inTime && m.by.passes(m.record) && !otherBasis && !isNamed
}

// mayDropRevision reports whether revise was turned off, or a mishap has happened, while a revision was pending.
func (o *operator) mayDropRevision(m missed) bool {
	isOff := func(d *deployment) bool { return d.revise == 0 }
	return slices.ContainsFunc(o.judge.since(m.record.arrived), isOff) || o.suffered >= m.start
}

// sameBasis reports whether two versions have the same where, unique.by, time, groups and windows of one size.
func (v version) sameBasis(size int, other version) bool {
	sameRows := v.without == other.without && (v.within == 0) == (other.within == 0) && v.timed == other.timed
	sameWindows := v.zone == other.zone && (size == months || v.halves == other.halves)
	return sameRows && sameWindows && v.byMeter == other.byMeter && v.byPartition == other.byPartition
}
