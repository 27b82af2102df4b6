package engine

import (
	"errors"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/shape"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file saves the open windows of partitions, one at a time, and restores them. The panes of a partition
// follow from its own records, so no barrier is needed. The client writes a snapshot in the background. Once
// that is done, the next commit of the partition points to it. That commit is at or after the snapshot's
// offset, so what the snapshot holds is committed with it or before. snapshotdue.go decides when.

// Upload is a snapshot that is to be written to the state topic.
type Upload struct {
	Partition stream.Partition
	Data      []byte

	description shape.Description
}

// Links returns what is written for a snapshot, given the stored layout of its source.
func (u *Upload) Links(layout []byte, log state.Extent, now int64) (state.Pointer, []state.Link) {
	chain, base := state.Begin(u.description.AppendTo(layout), log, now)
	chain, panes := chain.Extend(u.Data)
	return chain.Pointer, []state.Link{base, panes}
}

// Saved is the outcome of an Upload. Each has one.
type Saved struct {
	Upload  *Upload
	Pointer state.Pointer
	Err     error // a Stop if trying again does not help
}

// snapshots is what a size knows about its uploads.
type snapshots struct {
	possible    bool       // the client writes them
	upload      *Upload    // under way; nil: none
	partition   *partition // that upload is of; it may have been dropped since
	ref         checkpoint.SnapshotRef
	nextCheckAt int64 // when to look for one that is due
	failures    int   // in a row
}

// snapshot is the last one of a partition.
type snapshot struct {
	checkpoint.SnapshotRef
	uncommitted    bool
	outdated       bool  // it is of another version of the spec, or has no description: a new one is due
	shortRetention int64 // of the topic, if that is too short for replay, ns; else 0
}

// requestSnapshot adds a snapshot to a request, if one is due.
func (z *Size) requestSnapshot(r *Request) {
	s := &z.snapshots
	if !s.possible || s.upload != nil || z.now < s.nextCheckAt && (s.failures > 0 || !z.allRead()) {
		return
	}
	t, p := z.dueSnapshot()
	if p == nil {
		s.nextCheckAt = z.now + z.plan.Snapshots.Gap/10
		return
	}
	to := state.Writer{Bytes: make([]byte, 0, p.snapshot.Size+p.snapshot.Size/8)}
	checkpoint.AppendSnapshotHeader(&to, p.replay.leastRefusedTime, p.Starts(), z.plan.Windows)
	t.store.Encode(&to, &p.Panes, t.fields[p.Source])
	filter := p.saveDedup(&to)
	s.upload, s.partition = &Upload{p.ID, to.Bytes, t.store.Describe(&p.Panes)}, p
	s.ref = checkpoint.SnapshotRef{Label: z.plan.SnapshotLabel(p.ID.Topic), Offset: p.offsets.applied, Size: int64(len(to.Bytes)), Described: true, Filter: filter}
	if len(s.upload.description.Panes) > 0 {
		s.ref.Label = ^s.ref.Label // a release that reads no descriptions would take these panes for whole ones
	}
	r.Save = append(r.Save, s.upload)
}

// takeSaved takes the outcome of the upload that is under way. A failure matters only if there is no other
// way to restart.
func (z *Size) takeSaved(f *Fetch) error {
	s := &z.snapshots
	s.possible = f.Saves && z.plan.Snapshots.Enabled
	for _, saved := range f.Saved {
		if saved.Upload != s.upload {
			continue
		}
		last := &s.partition.snapshot
		s.upload, s.partition = nil, nil
		switch {
		case saved.Err == nil:
			last.SnapshotRef, last.uncommitted = s.ref, true
			last.Pointer, last.outdated, s.failures = saved.Pointer, false, 0
		case last.shortRetention == 0:
			s.fail(z.now, z.plan.Snapshots.Gap, 8)
		case errors.As(saved.Err, new(*stream.Stop)):
			return saved.Err
		default:
			s.fail(z.now, z.plan.Snapshots.Gap, 2)
		}
	}
	return nil
}

// fail postpones the next upload by a wait, which doubles some times.
func (s *snapshots) fail(now, wait int64, doublings int) {
	s.nextCheckAt = now + wait<<min(s.failures, doublings)
	s.failures++
}

// awaitsSnapshot reports whether a bounded run has a snapshot to write before it ends.
func (z *Size) awaitsSnapshot() bool {
	if !z.snapshots.possible {
		return false
	}
	_, p := z.dueSnapshot()
	return z.snapshots.upload != nil || p != nil && (z.snapshots.failures == 0 || p.snapshot.shortRetention > 0)
}

// restoreSnapshot gives a partition that has just been assigned the panes of its snapshot.
func (s *shard) restoreSnapshot(p *partition, pos checkpoint.Position) error {
	p.snapshot.shortRetention = pos.Retention
	from := pos.Snapshot
	if from == nil {
		return nil
	}
	r := state.NewReader(from.Panes)
	t, err := s.plan.Translate(p.Source, from.Layout, from.Fields)
	if err == nil {
		s.store.Decode(r, &p.Panes, t)
	}
	if from.Filter != 0 {
		if rest := r.Bytes(r.Left()); pos.HasFilter() {
			p.dedup.saved = rest
		}
	}
	if err != nil || r.Err() != nil || r.Left() > 0 {
		return unreadableSnapshot(p.ID)
	}
	s.noteFields(p, from.Fields)
	p.snapshot.SnapshotRef, p.replay.leastRefusedTime = from.SnapshotRef, from.Refused
	p.snapshot.outdated = !from.Described || pos.Takeover != nil
	s.store.Forget(&p.Panes, s.committedThrough)
	return nil
}

func unreadableSnapshot(id stream.Partition) error {
	return stream.Stopf("topic %s, partition %d: its snapshot is intact, but this release cannot read it: run the release that wrote it", id.Topic, id.ID)
}

// section returns what a checkpoint says about the snapshot: nothing, if replay begins no earlier.
func (s *snapshot) section(replay int64) string {
	if s.Offset <= replay {
		return ""
	}
	return s.Section()
}
