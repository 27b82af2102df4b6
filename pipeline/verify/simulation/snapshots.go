package simulation

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/trace"
)

// This file adds snapshots to any schedule. Uploads take time and fail. The state topic loses and damages records, or
// the sources lose those that snapshots hold. The judge knows nothing of this: results and counts have to be what the
// logs say. Only if both a snapshot and its records are gone may the pipeline stop.

// snapshotting is how a schedule takes snapshots, and what has happened to them.
type snapshotting struct {
	dice
	records     int64 // that a shard may have to read again
	expires     bool  // sources lose their records; else the state topic does
	alwaysHarms bool  // the state topic loses records even if the sources do
	harmed      bool  // the state topic has lost or damaged a record

	expiresAtAnyChange bool // the sources lose records although a rollout changes the windows (expiredchange.go)
	stoppedByChange    bool // the new spec has stopped for that reason

	restored, unusable, beyondLog int
	expired                       int // how often a source has lost records that a snapshot holds
}

// drawSnapshots makes the pipeline of a schedule take snapshots.
func (s *script) drawSnapshots(d dice) {
	// If the sources have lost records of open windows, a rollout or a mishap stops the pipeline until an operator
	// decides. The schedules of package months have such an operator.
	undisturbed := s.next == nil && s.halt == noHalt && s.loss == 0 && s.anew == 0
	s.snapshots = &snapshotting{dice: d, records: d.between(1, 12), expires: undisturbed && d.chance(50)}
}

// identified reports whether the plans are compiled with snapshots, and so store their identity, as those of long
// windows do. In a quarter of the schedules they only get snapshots afterwards, so that their commits are like those
// of the releases that stored no identity.
func (n *snapshotting) identified() bool { return n.records%4 != 0 }

// enable returns a plan whose windows have snapshots, however short they are.
func (n *snapshotting) enable(plan *planner.Plan) *planner.Plan {
	if n == nil || plan == nil {
		return plan
	}
	return plan.With(func(p *planner.Plan) {
		p.Snapshots.Enabled, p.Snapshots.First, p.Snapshots.Next, p.Snapshots.Gap = true, n.records, n.records, 2*sec
	})
}

// retention implements checkpoint.Origin.Retention.
func (n *snapshotting) retention(string) int64 {
	if n == nil || !n.expires {
		return 0
	}
	return 3 * sec
}

var errUpload = errors.New("the state topic does not answer")

// upload writes snapshots after some time, also if the session has ended by then.
func (s *session) upload(all []*engine.Upload) {
	w, n := s.w, s.script.snapshots
	for _, u := range all {
		pointer, links := u.Links(s.layout(u.Partition.Topic, false).Stored(), w.state.Extent(), w.now+s.life.skew)
		w.after(pick(n.dice, ms, 50*ms, 2*sec), func() {
			saved := engine.Saved{Upload: u, Pointer: pointer}
			if n.chance(10) {
				links, saved.Err = links[:n.IntN(3)], errUpload
			}
			w.state.Append(links...)
			w.logf("%s: snapshot of %v: %v", s, u.Partition, saved.Err)
			trace.State(w.trace, links)
			s.saved = append(s.saved, saved)
			n.harm(&w.state, pointer, saved.Err == nil, w.plan.Carries || s.plan.Carries)
		})
	}
}

// harm sometimes damages or removes a snapshot that replay can replace. Nothing replaces a carry, so it must not be
// hit: the topic is not trimmed then, and its last record is damaged only if that is of the snapshot. Commits may point
// to a carry also while a spec without one is rolled out.
func (n *snapshotting) harm(topic *state.Memory, p state.Pointer, written, carries bool) {
	switch log := topic.Extent(); {
	case n.expires && !n.alwaysHarms || carries && !written || log.End <= max(p.First, log.Start):
	case n.chance(10):
		topic.Damage(log.End - 1)
		n.harmed = true
	case !carries && n.chance(3):
		topic.Trim(p.First + 1)
		n.harmed = true
	}
}

// noteBeyondRepair is given an error of Locate. It accepts that as the end of the schedule if the error names a
// partition whose open windows can be rebuilt neither from the log nor from their snapshot.
func (w *world) noteBeyondRepair(err error, offsets map[stream.Partition]checkpoint.Committed) {
	n := w.script.snapshots
	if n == nil || !n.expires || !n.harmed {
		return
	}
	for _, src := range w.script.sources {
		says := fmt.Sprintf("topic %s, partition %d: retention has removed", src.id.Topic, src.id.ID)
		if c := offsets[src.id]; strings.Contains(err.Error(), says) && w.hasLostBoth(src, c.Metadata, c.Offset) {
			w.beyondRepair = true
			w.over = true
		}
	}
}

// hasLostBoth reports whether some window size of a commit has lost both its snapshot and records that it holds.
func (w *world) hasLostBoth(src *source, metadata string, offset int64) bool {
	k, err := checkpoint.DecodeCheckpoint(metadata, offset)
	if err != nil {
		return false
	}
	if snapshotOffset(metadata) > 0 && k.Replay < src.begin(w.now) {
		pointer := k.Snapshot().Pointer
		found, _ := w.state.Load([]state.Pointer{pointer}) // A topic in memory always answers.
		if found[pointer] == nil {
			return true
		}
	}
	return slices.ContainsFunc(k.Rollups(), func(rollup checkpoint.Nested) bool {
		return w.hasLostBoth(src, rollup.Metadata, offset)
	})
}

// restoreLayouts does what a client has to do for the snapshots that were loaded.
func (s *session) restoreLayouts(positions []checkpoint.Position) {
	n := s.script.snapshots
	for i := range positions {
		for _, pos := range positions[i].Sizes() {
			if pos.NoSnapshot != "" {
				n.unusable++
			}
			from := pos.Snapshot
			if from == nil {
				continue
			}
			layout := s.layout(pos.Topic, false)
			_, err := layout.Restore(from.Layout)
			if err != nil {
				panic(err)
			}
			from.Fields = layout.Fields
			s.noteOrderOfArrays(pos.Topic, from.Layout)
			n.restored++
			if m, _ := readMetadata(pos.Metadata, pos.Offset); m.replay < s.w.source(pos.Partition).begin(s.w.now) {
				n.beyondLog++
			}
		}
	}
}

// rebuiltFrom returns the first offset that the open windows of a position have, by replay or from a snapshot.
func rebuiltFrom(pos checkpoint.Position) int64 {
	if pos.Snapshot == nil {
		return pos.Checkpoint.Replay
	}
	m, _ := readMetadata(pos.Metadata, pos.Offset)
	return m.replay
}

// expire removes the records that the snapshots of a commit hold, unless a session is still to read them.
func (w *world) expire(c *engine.Commit) {
	if n := w.script.snapshots; n == nil || !n.expires {
		return
	}
	for _, o := range c.Offsets {
		held := snapshotOffset(o.Metadata)
		k, _ := checkpoint.DecodeCheckpoint(o.Metadata, o.At)
		for _, rollup := range k.Rollups() {
			held = min(held, snapshotOffset(rollup.Metadata))
		}
		for _, p := range w.processes {
			switch {
			case p.s == nil:
			case p.s.cursor(o.Partition) != nil:
				held = min(held, p.s.cursor(o.Partition).believed, p.s.cursor(o.Partition).next)
			case len(p.s.fetching) > 0:
				held = 0
			}
		}
		if src := w.source(o.Partition); held > src.begin(w.now) {
			src.trims = append(src.trims, trim{at: w.now, offset: held})
			w.script.snapshots.expired++
		}
	}
}

// snapshotOffset reads the offset of a commit's snapshot, which is its first section, or returns 0.
func snapshotOffset(metadata string) int64 {
	b, _ := base64.StdEncoding.DecodeString(metadata)
	words, n := binary.Uvarint(b[1:])
	b = b[1+n:][:4*words]
	b = b[4*(len(checkpoint.Fingerprint{})+3):]
	b = b[4+16*binary.BigEndian.Uint32(b)+4+4*uint32(len(checkpoint.Settings{})):] // leads, start, settings
	if len(b) == 0 || b[0] != byte(checkpoint.SectionSnapshot) {
		return 0
	}
	offset, _ := binary.Varint(b[4+state.PointerSize+8:])
	return offset
}
