package engine

import (
	"errors"
	"slices"
)

// This file bounds the offsets of a commit. A broker writes them as one batch of records, and refuses
// a batch that is too large. So shards that do not fit come in the next commit.
//
// A shard with very many partitions may not fit by itself. Then several commits follow each other:
//
//	offsets of some partitions                    as often as needed
//	results, a new committed-through, the rest    only now is a window decided
//	the new committed-through for the others      so that fewer of their records are read again
//
// When the results are committed, so are the offsets of all records in them. A worker that takes over
// in between finds the largest committed-through of the partitions, as always.

// ErrOffsetsRefused is the error of a commit that the broker refused without a reason, also when it was tried
// again. Its offsets may be too many, so the next commits have fewer.
var ErrOffsetsRefused = errors.New("the broker refuses the offsets of a commit, and does not say why")

// offsetLimit is how much a commit may have of offsets.
type offsetLimit struct {
	bytes   int
	commits int // since offsets were last refused
}

// regainAfter is the number of commits after which more offsets are tried: a refusal may have had another cause.
const regainAfter = 1000

// noteRefused notes that the broker has refused so many bytes of offsets.
func (l *offsetLimit) noteRefused(bytes int) { *l = offsetLimit{bytes: bytes / 2} }

// noteAccepted notes that the broker has taken so many bytes of offsets.
func (l *offsetLimit) noteAccepted(bytes, most int) {
	if l.commits++; l.commits%regainAfter == 0 {
		l.bytes = min(2*max(l.bytes, bytes), most)
	}
}

// What the offset of a partition takes in a commit, about, bytes.
const (
	offsetSize   = 400 // beside the topic's name, the ticks and the leads
	tickSize     = 12
	leadSize     = 22
	snapshotSize = 72
)

func (p *partition) offsetSize() int {
	return offsetSize + len(p.ID.Topic) + snapshotSize*int(min(p.snapshot.Offset, 1)) + tickSize*len(p.replay.ticks) + leadSize*len(p.replay.leads)
}

// hasUncommittedOffset reports whether the broker may not have the partition's offset yet.
func (p *partition) hasUncommittedOffset() bool {
	return !p.lastCommit.own || p.lastCommit.offset != p.offsets.applied || p.snapshot.uncommitted
}

// fitting is how much of a shard goes into a commit.
type fitting struct {
	partitions []*partition
	bytes      int
	resultsFit bool // all partitions that have moved are in it, so the shard's results may be too
	allFit     bool // all partitions that have to be committed are in it
}

// fitOffsets chooses the partitions of a shard for a commit, and appends them to a list, in their order. free is how many
// bytes are left for offsets. Unless other shards are in the commit already, at least one partition is chosen.
func (s *shard) fitOffsets(free int, others bool, list []*partition) fitting {
	f := fitting{partitions: list, resultsFit: true, allFit: true}
	choose := func(p *partition) bool {
		fits := !others && f.bytes == 0 || f.bytes+p.offsetSize() <= free
		if fits {
			f.partitions, f.bytes = append(f.partitions, p), f.bytes+p.offsetSize()
		}
		return fits
	}
	for _, p := range s.partitions {
		if p.hasUncommittedOffset() && !choose(p) {
			f.resultsFit, f.allFit = false, false
		}
	}
	closed := s.committableThrough()
	for _, p := range s.partitions {
		if f.resultsFit && !p.hasUncommittedOffset() && p.lastCommit.committedThrough != closed && !choose(p) {
			f.allFit = false
		}
	}
	slices.SortFunc(f.partitions[len(list):], func(a, b *partition) int { return a.ID.Compare(b.ID) })
	return f
}
