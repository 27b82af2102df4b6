package engine

import (
	"errors"
	"slices"
)

// This file limits how many offsets a commit has. The broker writes them as one batch of records, and refuses a batch
// that is too large. So the shards that do not fit wait for the next commit.
//
// A shard is the set of partitions whose records are aggregated together. Its windows are final up to the event time
// committed-through, which is stored in the checkpoint, the metadata of each partition's offset.
//
// A shard with very many partitions may not fit even by itself. Then several commits follow each other. For example, if
// all five partitions of a shard have new records, a commit has room for two, and the window up to 30 s is closed:
//
//	commit   offsets of   results   committed-through in these checkpoints
//	1        0, 1         no        20 s
//	2        2, 3         no        20 s
//	3        4, 0         yes       30 s    only now is the window final
//	4        1, 2         no        30 s    so that fewer of their records are read again after a restart
//	5        3            no        30 s
//
// So when results are committed, the offsets of all records in them are committed too. A worker that takes over in
// between uses the largest committed-through of the partitions, as always.

// ErrOffsetsRefused is the error of a commit that the broker refused without a reason, even when it was tried again. It
// may have had too many offsets, so the next commits have fewer.
var ErrOffsetsRefused = errors.New("the broker refused to commit the offsets, without giving a reason")

// offsetLimit limits the size of a commit's offsets. It starts at the plan's limit, and adapts to what the broker
// takes.
type offsetLimit struct {
	bytes   int // the limit, as partition.offsetSize estimates sizes
	commits int // how many commits have succeeded since offsets were last refused
}

// regainAfter is the number of successful commits after which the limit is doubled again, because a refusal may have
// had another cause than the size.
const regainAfter = 1000

// noteRefused sets the limit to half of the bytes of offsets that the broker has refused.
func (l *offsetLimit) noteRefused(bytes int) { *l = offsetLimit{bytes: bytes / 2} }

// noteAccepted notes that the broker has accepted so many bytes of offsets. That can be more than the limit, since a
// commit has at least one offset. The limit never grows beyond maxBytes.
func (l *offsetLimit) noteAccepted(bytes, maxBytes int) {
	l.commits++
	if l.commits%regainAfter == 0 {
		l.bytes = min(2*max(l.bytes, bytes), maxBytes)
	}
}

// Roughly how many bytes the offset of a partition takes in a commit.
const (
	offsetSize   = 400 // for everything but the topic's name and the following parts of the checkpoint
	tickSize     = 12  // for each clock reading against which max_future was checked
	leadSize     = 22  // for each entry that locates records whose event time is ahead of their timestamp
	snapshotSize = 72  // for the reference to a snapshot of the open windows
)

// offsetSize estimates how many bytes the partition's offset and checkpoint take in a commit.
func (p *partition) offsetSize() int {
	snapshots := int(min(p.snapshot.Offset, 1)) // The offset is 0 if the partition has no snapshot.
	return offsetSize + len(p.ID.Topic) +
		snapshotSize*snapshots + tickSize*len(p.replay.ticks) + leadSize*len(p.replay.leads)
}

// hasUncommittedOffset reports whether the partition needs a commit even if committed-through stays the same. That is
// so if its offset has moved, if it has a new snapshot of its open windows, or if the broker's commit is not known to
// be the one that this worker would make (own).
func (p *partition) hasUncommittedOffset() bool {
	return !p.lastCommit.own || p.lastCommit.offset != p.offsets.applied || p.snapshot.uncommitted
}

// fitting says how much of a shard goes into a commit.
type fitting struct {
	partitions []*partition // those that were chosen before, followed by those of this shard
	bytes      int          // the size of the offsets of this shard's chosen partitions
	resultsFit bool         // all partitions with an uncommitted offset are chosen, so the results may be committed
	allFit     bool         // all partitions that need a commit are chosen, even if only for a new committed-through
}

// fitOffsets chooses the partitions of the shard for a commit, and appends them to chosen, sorted by ID. freeBytes is
// the room that is left for offsets. Unless the commit already has other shards, the first partition is chosen even if
// it does not fit, so that commits always make progress.
func (s *shard) fitOffsets(freeBytes int, hasOtherShards bool, chosen []*partition) fitting {
	fit := fitting{partitions: chosen, resultsFit: true, allFit: true}
	chooseIfFits := func(p *partition) bool {
		isFirstOfCommit := !hasOtherShards && fit.bytes == 0
		bytesWithIt := fit.bytes + p.offsetSize()
		if !isFirstOfCommit && bytesWithIt > freeBytes {
			return false
		}
		fit.partitions = append(fit.partitions, p)
		fit.bytes = bytesWithIt
		return true
	}

	// The partitions with uncommitted offsets come first, because the results cannot be committed without them.
	for _, p := range s.partitions {
		if !p.hasUncommittedOffset() {
			continue
		}
		wasChosen := chooseIfFits(p)
		if !wasChosen {
			fit.resultsFit = false
			fit.allFit = false
		}
	}

	// The other partitions need a commit only if their checkpoints lack the new committed-through, which is that of a
	// commit with all closed windows.
	committable := s.committableThrough()
	for _, p := range s.partitions {
		needsOnlyTime := !p.hasUncommittedOffset() && p.lastCommit.committedThrough != committable
		if !fit.resultsFit || !needsOnlyTime {
			continue
		}
		wasChosen := chooseIfFits(p)
		if !wasChosen {
			fit.allFit = false
		}
	}

	slices.SortFunc(fit.partitions[len(chosen):], func(a, b *partition) int { return a.ID.Compare(b.ID) })
	return fit
}
