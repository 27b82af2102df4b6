package engine

import (
	"math"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds out which setting would have saved late records, so that the warning about them can name it. Nothing
// here changes a result.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are closed up to closed-through,
// which is the watermark minus grace, and are final up to committed-through. A partition is idle if it has been silent
// for the spec's idle, and windows then close without it. Only then can closed-through pass the partition's own event
// time minus grace. Records that are late for this reason need a longer idle, and no grace helps them. Records that are
// late because they are behind the others of their own partition need more grace.
//
// For example, take windows of 10 s, a grace of 1 s and an idle of 10 s. A partition has reached 24 s and then pauses
// for 61 s, while the others go on and the windows up to 80 s are committed. Its silence is {length: 61 s, from: 23 s,
// through: 80 s}. If it now brings a record of 45 s, that record's window ends at 50 s, which is within the silence, so
// the loss is counted under Idle. The window of a record of 15 s ends at 20 s, and would have been closed in any case.
// That loss is counted under Late, and needs just over 3 s more grace as well as the longer idle.
//
// Times and durations are in ns. A pane is a stretch of event time that no window boundary divides, and each parameter
// pane is the event time at which one starts. plan.FirstEnd and LastEnd give the ends of its first and its last window,
// and plan.Pane rounds a time down to the start of a pane, which is also the end of a window. A partition's largestTime
// is its largest event time, or None if it has had no record. wait.idle is 0 if idle is turned off.

// These are the lengths of silences for which no idle is long enough.
const (
	// UnknownSilence means that an earlier run closed the windows, so the length is not known.
	UnknownSilence = math.MaxInt64
	// EmptySilence means that the partition has had no record that was in time.
	EmptySilence = math.MaxInt64 - 1
)

// silence is the last period in which windows were closed without a partition. The windows that end in (from, through]
// would have stayed open if the shard had waited.
type silence struct {
	// length is how long the partition was silent, UnknownSilence or EmptySilence. It is 0 if there was no silence.
	length int64
	// from is the closed-through that records had justified before the present batch. It rises as the partition
	// catches up.
	from int64
	// through is the shard's closed-through when the silence ended.
	through int64
}

// noteSilence is called before a batch of a partition is applied, at the clock time now. If windows have been closed
// that the partition's own records would have kept open, it finds out which silence was the cause. It leaves that in
// p.idle.silence, for the records that then turn out to be late.
func (s *shard) noteSilence(p *partition, b *stream.Batch, now int64) {
	last := &p.idle.silence
	ownClosedThrough := s.ownClosedThrough(p)
	last.from = max(last.from, ownClosedThrough)
	if ownClosedThrough >= s.closedThrough {
		return
	}

	newest := p // the partition with the largest event time
	for _, other := range s.partitions {
		if other.progress.largestTime > newest.progress.largestTime {
			newest = other
		}
	}
	// silent is the partition whose silence is measured. One without records has no silence of its own, so in that case
	// only the silence of the others counts.
	silent := p
	if p.progress.largestTime == stream.None {
		silent = newest
	}

	idleIsOn := s.wait.idle > 0
	silentSince := silent.progress.raisedAt // None if its event time has not risen since it was assigned
	silentForIdle := silentSince != stream.None && idleIsOn && now-silentSince >= s.wait.idle
	switch {
	case idleIsOn && s.beginsBehind(p, b):
		*last = silence{length: EmptySilence, from: last.from, through: s.closedThrough}

	case silent.progress.largestTime == stream.None || s.ownClosedThrough(silent) >= s.closedThrough:
		// p has had no records. Either no partition has, or the records of the others have closed the windows.

	case silentForIdle && !s.hasUnsetClock(p):
		// This worker has seen the whole silence. If p's clocks were never set, so that only its records are over a
		// week old, no idle would make the shard wait.
		*last = silence{length: now - silentSince, from: s.ownClosedThrough(silent), through: s.closedThrough}

	case last.length > 0 && last.through >= s.closedThrough:
		// The partition is still catching up after the silence that is noted.

	case s.ownClosedThrough(newest) < s.closedThrough:
		// No partition's records explain closed-through, so an earlier run has closed windows when no more came.
		*last = silence{length: UnknownSilence, from: s.ownClosedThrough(newest), through: s.closedThrough}

	case p.progress.raisedAt == stream.None && !p.bounded():
		// The silence began before this worker had the partition, and the lead of the others shows how long it was.
		// But a lead of longestDelay (a week) or more means a wrong clock or old data. A bounded run, such as one under
		// --until-end, does not go by silence at all.
		behind := newest.progress.largestTime - p.progress.largestTime
		if behind < longestDelay {
			*last = silence{length: behind, from: ownClosedThrough, through: s.closedThrough}
		}
	}
}

// beginsBehind reports whether a partition has had no record that was in time, and the records of a batch are further
// behind closed-through than disorder explains. That is taken to be so from the spec's idle on, and up to longestDelay
// (a week), beyond which they come from a clock that was never set or are old data.
func (s *shard) beginsBehind(p *partition, b *stream.Batch) bool {
	if p.progress.largestTime != stream.None || p.bounded() || len(b.Offsets) == 0 {
		return false
	}
	firstTime := b.Times[0]
	return firstTime <= s.closedThrough-s.wait.idle && firstTime > s.closedThrough-longestDelay
}

// ownClosedThrough returns the largest closed-through that a partition's own records allow, or None if it has had none.
func (s *shard) ownClosedThrough(p *partition) int64 {
	if p.progress.largestTime == stream.None {
		return stream.None
	}
	return p.progress.largestTime - s.wait.grace
}

// isLateDueToIdle reports whether a window of a pane was written only because the partition was idle. That need not be
// the pane's last window: after a pause that is shorter than hopping windows, no record is late for all of its windows.
func (s *shard) isLateDueToIdle(p *partition, pane int64) bool {
	if p.idle.silence.length == 0 {
		return false
	}
	windowEnd := s.plan.LastEnd(pane)
	if windowEnd > s.committedThrough {
		windowEnd = s.lastWrittenWithout(p)
	}
	closedInSilence := windowEnd > p.idle.silence.from && windowEnd <= p.idle.silence.through
	return windowEnd >= s.plan.FirstEnd(pane) && closedInSilence
}

// recordLateLoss counts late rows of a pane, and the records that they belong to, under the reason that noteLateRow has
// returned. It also notes which windows lack them, and which setting would have helped. One of the records is at
// offset. Only the reasons Idle and Late have such a setting: idle and grace. It returns the Loss for noteSender.
func (s *shard) recordLateLoss(p *partition, why Reason, offset, records, rows, pane int64) *Loss {
	example := stream.DeadLetter{Partition: p.ID, Offset: offset, Reason: s.lateReason(), Late: true}
	loss := p.recordLoss(why, records, rows, example)
	if why == Idle {
		s.blameIdle(p, loss, pane)
		return loss
	}
	finalWindows := Gap{
		From: s.plan.StartOf(s.plan.FirstEnd(pane)),
		To:   min(s.plan.LastEnd(pane), s.committedThrough),
	}
	loss.Windows = loss.Windows.With(finalWindows)
	if why == Late && s.wasClosedEarly(p, pane) {
		loss.RowsClosedEarly += rows
	} else if why == Late {
		s.blameDisorder(p, loss, rows, pane)
	}
	return loss
}

// wasClosedEarly reports whether the first window of a pane was closed while a limit shortened the wait, and would
// otherwise still be open. No setting of grace or idle is to blame for its late rows then.
func (s *shard) wasClosedEarly(p *partition, pane int64) bool {
	windowEnd := s.plan.FirstEnd(pane)
	if windowEnd > s.shortenedThrough {
		return false
	}
	fullWait := s.plan.Grace
	if s.isLateDueToIdle(p, pane) {
		fullWait = max(fullWait, s.plan.Idle)
		// Event time stands still while all partitions are silent, so only the length of the silence tells.
		if length := p.idle.silence.length; length > fullWait && length < EmptySilence {
			return false
		}
	}
	return stream.Plus(windowEnd, fullWait) > s.largestTime()
}

// blameDisorder notes in a loss how much more grace would have kept all windows of a pane open for some late rows.
func (s *shard) blameDisorder(p *partition, loss *Loss, rows, pane int64) {
	windowEnd := s.plan.FirstEnd(pane)
	// A restart or a pause sets closed-through back to the end of a window, so advice by that alone could be too small.
	// The partition's own records show how far it can have been, but a watermark is not taken to pass the clock.
	byOwnRecords := min(s.ownClosedThrough(p), s.scratch.now-s.wait.grace) // scratch.now is the clock time.
	// The windows that end by lateThrough are closed at present.
	closedThrough := max(s.kind.lateThrough(p), byOwnRecords)

	// After a silence the rows need a longer idle too. Grace then has to cover only what records had closed.
	closedByEndOfSilence := p.idle.silence.length > 0 && windowEnd <= p.idle.silence.through
	if closedByEndOfSilence {
		loss.silence = max(loss.silence, p.idle.silence.length)
		closedThrough = p.idle.silence.from
	}
	loss.noteGraceNeeded(rows, closedThrough-windowEnd+1) // A window is open only while closed-through is before its end.
}

// lastWrittenWithout returns the end of the last window that was closed in a partition's silence and is final by now.
func (s *shard) lastWrittenWithout(p *partition) int64 {
	return s.plan.Pane(min(p.idle.silence.through, s.committedThrough))
}

// blameIdle notes in a loss that windows lack rows of a pane because the partition was idle. The gap begins with the
// pane's first window that is not skipped for having begun before reading did. It reaches to the end of the silence, so
// that the first warning also covers the records that are still on their way.
func (s *shard) blameIdle(p *partition, loss *Loss, pane int64) {
	loss.silence = max(loss.silence, p.idle.silence.length)
	firstWindowEnd := s.plan.NextEnd(pane, s.skippedThrough())
	loss.Windows = loss.Windows.With(Gap{From: s.plan.StartOf(firstWindowEnd), To: s.lastWrittenWithout(p)})
}

// Gap is a range of event time, in ns, with windows that lack records. The zero Gap is empty. In a Loss, it reaches
// from the start of the first such window to the end of the last. For revisions, it stands for the windows that end in
// (From, To].
type Gap struct{ From, To int64 }

// With returns the smallest gap that covers both.
func (g Gap) With(other Gap) Gap {
	switch {
	case g == Gap{}:
		return other
	case other == Gap{}:
		return g
	}
	return Gap{From: min(g.From, other.From), To: max(g.To, other.To)}
}

// TakeGap returns the range of the windows that lack records because a partition was idle, and then forgets it. So it
// covers only the records that were committed since the last call. The worker's owner uses it to suggest a repair of
// these windows.
func (size *Size) TakeGap() Gap {
	gap := size.losses[Idle].Windows
	size.losses[Idle].Windows = Gap{}
	return gap
}
