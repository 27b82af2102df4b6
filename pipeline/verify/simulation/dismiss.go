package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file judges source.dismiss. A listed record that is bad counts as skipped, is no flaw of its windows (truth.go), and is
// no cause of a warning (recordcauses.go). A listed record that can be read is treated like any other.
//
// An edit of the list recomputes nothing, so it takes effect only for the records that a worker reads again:
//
//	committed   the present spec   its open windows
//	unlisted    lists it           may keep the warning only if the checkpoint has stored one
//	listed      does not list it   need the warning if the replay reads the record, and its time can be read

// dismissal is what the lists of the specs have made of a bad record, as of the commit that is being judged.
type dismissal struct {
	wasListed, wasUnlisted bool // a spec that lists it has committed it, or one that does not
	needsNoWarning         bool
	mustNotWarn            bool
}

const (
	dismissedDated     = "a clean result with a dismissed record"
	dismissedUndated   = "a clean result with a dismissed record whose time cannot be read"
	dismissedUnknown   = "a clean result with a dismissed record of an unknown schema"
	dismissedInSession = "a clean session with a dismissed record"
	dismissedInRollup  = "a clean result of a rollup with a dismissed record"
	dismissedLater     = "a clean result with a bad record that was committed before it was dismissed"
	dismissedInVain    = "a result that keeps a stored warning, although its bad record has been dismissed"
	dismissedNoLonger  = "a warning for a bad record that was dismissed when it was committed"
	dismissedUnderFail = "a dismissed record under on_error: fail"
	dismissedReadable  = "a listed record that counts"
)

// dismisses reports whether a spec lists a record.
func dismisses(p *spec.Pipeline, id stream.Partition, offset int64) bool {
	position := spec.RecordPosition{Topic: id.Topic, Partition: id.ID, Offset: offset}
	return slices.ContainsFunc(p.Sources, func(source spec.Source) bool { return slices.Contains(source.Dismiss, position) })
}

// skipsAsDismissed reports whether the commit that is being judged has to skip a record because it is listed and bad.
func (j *judge) skipsAsDismissed(b *partitionModel, offset int64) bool {
	e := &b.entries[offset]
	skips := dismisses(j.settings, b.id, offset) && (e.what == garbage || j.s.mayLackSchema(e))
	j.s.noteIf(dismissedUnderFail, skips && j.settings.OnError == spec.OnErrorFail)
	return skips
}

// decideDismissals updates the dismissals of the records in the shards of a commit, before that is judged.
func (s *session) decideDismissals(c *engine.Commit) {
	if !s.script.hasChecks {
		return
	}
	for _, src := range s.script.sources {
		pos, isTaken := s.taken[src.id]
		isOfShard := func(o engine.Offset) bool { return s.plan.Shard(o.Partition) == s.plan.Shard(src.id) }
		if isTaken && slices.ContainsFunc(c.Offsets, isOfShard) {
			s.decideDismissalsIn(src, &pos)
		}
	}
}

// decideDismissalsIn does that for a partition that the session has begun to read at a position.
func (s *session) decideDismissalsIn(src *source, pos *checkpoint.Position) {
	replayedFrom := int64(0) // in all window sizes
	hasStoredWarning := false
	for _, size := range pos.Sizes() {
		replayedFrom = max(replayedFrom, size.Checkpoint.Replay)
		ranges, _ := size.Checkpoint.Warned()
		if slices.ContainsFunc(ranges, func(r warned.Range) bool { return r.Warning.Has(stream.BadRecords) }) {
			hasStoredWarning = true
		}
	}
	for offset := range min(s.w.group.offsets[src.id].Offset, int64(len(src.entries))) {
		e := &src.entries[offset]
		if e.what != garbage && !e.wasUnknown {
			continue
		}
		d := &e.dismissal
		isListed := dismisses(&s.script.spec, src.id, offset)
		isPlacedAgain := offset >= replayedFrom && !s.script.isUndated(src.id.Topic, e)
		d.wasListed = d.wasListed || isListed
		d.wasUnlisted = d.wasUnlisted || !isListed
		d.needsNoWarning = isListed || d.wasListed && !isPlacedAgain
		d.mustNotWarn = isListed && !(d.wasUnlisted && hasStoredWarning)
	}
}

// noteDismissed counts the situations in which a window with some warnings has had listed records.
func (j *judge) noteDismissed(l *shardModel, w judgedWindow, warnings stream.Warnings) {
	if !j.s.hasChecks {
		return
	}
	for _, r := range j.received(l, w.times) {
		d := r.dismissal
		_, hasCounted := w.counted[r.entry]
		isListed := dismisses(j.settings, r.book.id, r.offset)
		isCleared := d.mustNotWarn && warnings == 0 && !hasCounted
		j.s.noteIf(dismissedDated, isCleared)
		j.s.noteIf(dismissedUndated, isCleared && j.s.isUndated(r.book.id.Topic, r.entry))
		j.s.noteIf(dismissedUnknown, isCleared && r.wasUnknown)
		j.s.noteIf(dismissedInSession, isCleared && w.isSession)
		j.s.noteIf(dismissedInRollup, isCleared && j.s.suffix != "")
		j.s.noteIf(dismissedLater, isCleared && d.wasUnlisted)
		j.s.noteIf(dismissedInVain, isListed && d.wasUnlisted && !d.mustNotWarn && warnings.Has(stream.BadRecords))
		j.s.noteIf(dismissedNoLonger, d.wasListed && !d.needsNoWarning && warnings.Has(stream.BadRecords))
		j.s.noteIf(dismissedReadable, isListed && hasCounted)
	}
}
