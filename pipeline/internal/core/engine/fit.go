package engine

import (
	"errors"
)

// This file bounds the offsets of a commit. A broker writes them as one batch of records, and refuses
// a batch that is too large. So shards that do not fit come in the next commit.
//
// A shard with very many partitions may not fit by itself. Then several commits follow each other:
//
//	offsets of some partitions     as often as needed
//	results, a new C, the rest     only now is a window decided
//	the new C for the others       so that fewer of their records are read again
//
// When the results are committed, so are the offsets of all records in them. A worker that takes over
// in between finds the largest C of the partitions, as always.

// ErrOffsetsRefused is the error of a commit that the broker refused without a reason, also when it was tried
// again. Its offsets may be too many, so the next commits have fewer.
var ErrOffsetsRefused = errors.New("the broker refuses the offsets of a commit, and does not say why")

// What the offset of a partition takes in a commit, about, bytes.
const (
	offsetSize   = 400 // beside the topic's name, the ticks and the leads
	tickSize     = 12
	leadSize     = 22
	snapshotSize = 72
)

func (p *partition) offsetSize() int {
	return offsetSize + len(p.ID.Topic) + snapshotSize*int(min(p.snapshot.Offset, 1)) + tickSize*len(p.ticks) + leadSize*len(p.leads)
}

// moved reports whether the broker may not have the partition's offset yet.
func (p *partition) moved() bool {
	return !p.lastCommit.own || p.lastCommit.offset != p.applied || p.snapshot.uncommitted
}

// fit chooses the partitions of a shard that are in the next commit (inCommit). room is how many bytes
// are left for offsets. Unless others are in the commit already, at least one partition is. complete
// reports whether all that have to be committed are in it. Without all partitions that have moved, the
// commit can have no results of the shard.
func (s *shard) fit(room int, others bool) (size int, results, complete bool) {
	results, complete = true, true
	for _, p := range s.partitions {
		if p.inCommit = p.moved(); !p.inCommit {
			continue
		}
		if (others || size > 0) && size+p.offsetSize() > room {
			p.inCommit, results, complete = false, false, false
			continue
		}
		size += p.offsetSize()
	}
	closed := s.committableThrough()
	for _, p := range s.partitions {
		if !results || p.moved() || p.lastCommit.closedThrough == closed {
			continue
		}
		if (others || size > 0) && size+p.offsetSize() > room {
			complete = false
			continue
		}
		size += p.offsetSize()
		p.inCommit = true
	}
	return size, results, complete
}
