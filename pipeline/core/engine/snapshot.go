package engine

import (
	"errors"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/shape"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file saves the open windows of a partition in a snapshot, and restores them. snapshotdue.go decides when.
//
// After a restart, a replay normally reads all records of the open windows again. With a snapshot from the state topic,
// it reads only those after the snapshot's offset. Open windows are held as panes, which are stretches of event time
// that no window boundary divides. The panes of a partition follow from its own records, so partitions are saved one at
// a time, and no barrier is needed.
//
// For example, take a partition whose open windows begin at offset 100:
//
//  1. At offset 900, requestSnapshot encodes its panes. The client writes them in the background, while reading goes on.
//  2. At offset 950, takeSaved learns that the upload has succeeded. A crash would still mean a replay from 100.
//  3. The next commit, at offset 960, has a checkpoint (the metadata of the offset) that points to the snapshot.
//  4. The next owner of the partition calls restoreSnapshot, and replays only the records from 900 up to 960.
//
// The commit is always at or after the snapshot's offset, so a snapshot never holds a record that is not committed.

// After a failed upload, the wait before the next one doubles with each failure in a row, at most this many times.
const (
	optionalSnapshotDoublings = 8 // if the snapshot would only make a restart faster
	requiredSnapshotDoublings = 2 // if retention may remove the records of the open windows
)

// Upload is a snapshot that the client has to write to the state topic.
type Upload struct {
	Partition stream.Partition
	// Data has a header, the panes, and the state of deduplication if the source has unique.
	Data []byte

	// description says which accumulators the panes have, so that another version of the spec can use them.
	description shape.Description
}

// Links returns the two links that the client writes for a snapshot, and the pointer by which a checkpoint finds them.
// A link is one piece of stored state, which names the piece before it. The first has layout, which is the encoded list
// of the source's fields, and the description. The second has Data. stateTopic is the range of offsets that the state
// topic has, and now is the clock time in ns.
//
// The pointer notes the end of stateTopic, since no record of the links can come before that offset. It also notes now,
// from which the age of the snapshot is told. FirstLink leaves layout as it is.
func (u *Upload) Links(layout []byte, stateTopic state.Extent, now int64) (state.Pointer, []state.Link) {
	chain, base := state.Begin(planner.FirstLink(layout, u.description), stateTopic, now)
	chain, panes := chain.Extend(u.Data)
	return chain.Pointer, []state.Link{base, panes}
}

// Saved is the outcome of an Upload. The client reports exactly one for each.
type Saved struct {
	Upload  *Upload
	Pointer state.Pointer // where the snapshot is, if Err is nil
	Err     error         // a *stream.Stop if trying again would not help
}

// snapshots has the state of the uploads of one window size. At most one is under way at a time.
type snapshots struct {
	// possible is set if the plan has snapshots and the client is able to write them.
	possible bool
	// upload is the one that is under way, or nil.
	upload *Upload
	// partition is the one that upload was made from, or nil. It may have been dropped from its shard since.
	partition *partition
	// ref is how checkpoints will refer to upload. It lacks the Pointer, which is known only after the upload.
	ref checkpoint.SnapshotRef
	// nearsMaxReplay is set if upload was made while the replay of its shard was beyond half of max_replay.
	nearsMaxReplay bool
	// nextCheckAt is the clock time, in ns, from which on the worker looks again for a snapshot that is due.
	nextCheckAt int64
	// failures is how many uploads in a row have failed.
	failures int
}

// snapshot is what a partition knows about its last snapshot.
type snapshot struct {
	// SnapshotRef is zero if the partition has no snapshot. Its Offset is that of the first record which the snapshot
	// does not hold.
	checkpoint.SnapshotRef
	// uncommitted is set if the snapshot has been written, and no commit points to it yet.
	uncommitted bool
	// outdated is set if the snapshot was made by another version of the spec, or has no description. A new one is
	// then due.
	outdated bool
	// shortRetention is the retention of the source topic, in ns, if that is too short to rely on a replay. The open
	// windows then depend on snapshots. Otherwise it is 0.
	shortRetention int64
}

// requestSnapshot adds a snapshot to the request for the next poll, if one is due and no other is under way.
func (size *Size) requestSnapshot(r *Request) {
	uploads := &size.snapshots
	if !uploads.possible || uploads.upload != nil {
		return
	}
	// A bounded run (--until-end) that has read everything may need a snapshot to end, so it waits only after a failure.
	mustWait := size.now < uploads.nextCheckAt && (uploads.failures > 0 || !size.allRead())
	if mustWait {
		return
	}
	s, p := size.dueSnapshot()
	if p == nil {
		// The search goes through all partitions, so it is not repeated in each step. Gap (10 s) is the least time
		// between the snapshots that retention asks for.
		uploads.nextCheckAt = size.now + size.plan.Snapshots.Gap/10
		return
	}
	uploads.upload, uploads.ref = s.encodeSnapshot(p)
	uploads.partition = p
	uploads.nearsMaxReplay = s.nextReplay().nearsMaxReplay
	r.Save = append(r.Save, uploads.upload)
}

// noteCommit is called after a commit of a shard. If the shard nears max_replay, the next poll looks for a snapshot that
// is due, unless the last upload has failed.
func (uploads *snapshots) noteCommit(s *shard) {
	if uploads.possible && uploads.failures == 0 && s.nextReplay().nearsMaxReplay {
		uploads.nextCheckAt = 0
	}
}

// encodeSnapshot makes a snapshot of a partition at its applied offset. It also returns how checkpoints will refer to
// it, apart from its place in the state topic.
func (s *shard) encodeSnapshot(p *partition) (*Upload, checkpoint.SnapshotRef) {
	expectedSize := max(p.snapshot.Size, int64(s.store.EncodedSize(&p.Panes)))
	w := state.Writer{Bytes: make([]byte, 0, expectedSize+expectedSize/8)}
	// The header has the least event time that max_future has refused lately, so that the next owner does not come to
	// accept it (tick.go). It also has the bounds of the panes, because workers can differ in their time zone data.
	checkpoint.AppendSnapshotHeader(&w, p.replay.leastRefusedTime, p.Starts(), s.plan.Windows)
	s.store.Encode(&w, &p.Panes, slices.Concat(s.fields[p.Source], s.quoted[p.Source]))
	// This label identifies the settings of source.unique, and is 0 without it.
	dedupLabel := p.saveDedup(&w)

	upload := &Upload{
		Partition:   p.ID,
		Data:        w.Bytes,
		description: s.store.Describe(&p.Panes),
	}
	// Label is a hash of all in the spec on which the panes depend.
	ref := checkpoint.SnapshotRef{
		Label:       s.plan.SnapshotLabel(p.ID.Topic),
		Offset:      p.offsets.applied,
		Size:        int64(len(w.Bytes)),
		Described:   true,
		UniqueLabel: dedupLabel,
	}
	// The description lists the panes that an earlier version of the spec began, and that lack something of this one.
	// Whoever goes by the label alone, as openwindows.MayLackChecks does, must not take them for complete ones.
	hasInheritedPanes := len(upload.description.Panes) > 0
	if hasInheritedPanes {
		ref.Label = ^ref.Label
	}
	return upload, ref
}

// takeSaved takes the outcome of the upload that is under way, if a poll has brought it. A failed upload is tried again
// later. It stops the pipeline only if that cannot help and the open windows depend on snapshots.
func (size *Size) takeSaved(fetch *Fetch) error {
	uploads := &size.snapshots
	uploads.possible = fetch.Saves && size.plan.Snapshots.Enabled
	for _, saved := range fetch.Saved {
		if saved.Upload != uploads.upload {
			continue // All window sizes get the same list, and this is the upload of another one.
		}
		last := &uploads.partition.snapshot
		uploads.upload = nil
		uploads.partition = nil
		switch {
		case saved.Err == nil:
			last.SnapshotRef = uploads.ref
			last.Pointer = saved.Pointer
			last.uncommitted = true
			last.outdated = false
			uploads.failures = 0
			if uploads.nearsMaxReplay {
				size.cadence.endInterval() // The snapshot counts only once a commit points to it.
			}
		case last.shortRetention == 0:
			uploads.backOff(size.now, size.plan.Snapshots.Gap, optionalSnapshotDoublings)
		case errors.As(saved.Err, new(*stream.Stop)):
			return saved.Err
		default:
			uploads.backOff(size.now, size.plan.Snapshots.Gap, requiredSnapshotDoublings)
		}
	}
	return nil
}

// backOff notes that an upload has failed at the clock time now, and postpones the next one. The wait is firstWait, in
// ns, and doubles with each further failure in a row, at most maxDoublings times.
func (uploads *snapshots) backOff(now, firstWait int64, maxDoublings int) {
	wait := firstWait << min(uploads.failures, maxDoublings)
	uploads.nextCheckAt = now + wait
	uploads.failures++
}

// awaitsSnapshot reports whether a bounded run (--until-end) has a snapshot to write before it ends. After a failed
// upload, the run keeps trying only if the open windows depend on the snapshot.
func (size *Size) awaitsSnapshot() bool {
	uploads := &size.snapshots
	if !uploads.possible {
		return false
	}
	if uploads.upload != nil {
		return true
	}
	_, p := size.dueSnapshot()
	return p != nil && (uploads.failures == 0 || p.snapshot.shortRetention > 0)
}

// restoreSnapshot gives a partition that has just been assigned the panes of its snapshot, if it has one. It also notes
// whether the topic's retention makes the partition depend on snapshots.
func (s *shard) restoreSnapshot(p *partition, pos checkpoint.Position) error {
	p.snapshot.shortRetention = pos.Retention
	stored := pos.Snapshot // The client has already loaded it from the state topic.
	if stored == nil {
		return nil
	}
	r := state.NewReader(stored.Panes)
	// The translation matches the stored accumulators with those of the present spec, which may have changed.
	translation, err := s.plan.Translate(p.Source, stored.Layout, slices.Concat(stored.Fields, stored.Quoted))
	if err == nil {
		s.store.Decode(r, &p.Panes, translation)
	}
	hasDedupState := stored.UniqueLabel != 0
	if hasDedupState {
		// It follows the panes. It is consumed in any case, but kept only if it has the label that the position needs.
		dedupState := r.Bytes(r.Left())
		if pos.HasUniqueState() {
			p.dedup.saved = dedupState
		}
	}
	if err != nil || r.Err() != nil || r.Left() > 0 {
		return unreadableSnapshot(p.ID)
	}

	s.noteFields(p, stored.Fields, stored.Quoted) // A restored window may close before any batch has brought the fields.
	p.snapshot.SnapshotRef = stored.SnapshotRef
	p.replay.leastRefusedTime = stored.Refused
	// Takeover is set if another version of the pipeline has made the commit.
	p.snapshot.outdated = !stored.Described || pos.Takeover != nil
	s.store.Forget(&p.Panes, s.committedThrough) // Some windows may have been written since the snapshot was made.
	return nil
}

// unreadableSnapshot returns the error for a snapshot that has passed the check of its hash, but cannot be decoded.
func unreadableSnapshot(id stream.Partition) error {
	return stream.StopIn(id, "the snapshot of its open windows is intact, but this release of "+
		"aggrun cannot read it. Run the release that wrote it")
}

// section returns what a checkpoint says about the snapshot, if the open windows need the records from the offset
// replayFrom on. It is empty if the snapshot holds none of these records, and so would save no reading.
func (s *snapshot) section(replayFrom int64) string {
	if s.Offset <= replayFrom {
		return ""
	}
	return s.Section()
}
