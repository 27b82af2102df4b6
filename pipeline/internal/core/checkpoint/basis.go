package checkpoint

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file remembers since when a shard has written its windows with the present topics, rows, groups and window
// size. Together, these are the basis of its results.
//
// A revision computes a window again with the spec that runs now. If group_by changed from id to site at 14:00, a
// revision of the hour before would write its records a second time, under other keys. If a topic left at 14:00, the
// revision would lack its records. So only the windows that end after 14:00 may be revised.
//
// Locate notices a changed spec and a recreated topic. Only the engine knows when a shard has all its partitions, so
// it notices that a topic has left. A topic that joins changes no basis, because it only adds rows.
// The engine goes by the number of topics with commits, so Locate also notices a topic that has taken the place of
// another one and brings commits from an earlier time.

// Basis is the content of SectionBasis. Every pipeline with windows by the clock stores it, since updates.revise may
// be turned on later.
type Basis struct {
	Hash   uint32 // of the rows, groups and windows of the partition's source; 0 if the checkpoint has no basis
	Topics int    // how many topics of the shard have commits
	Since  int64  // windows that end at or before this event time have another basis, ns; None if there are none
}

// Section returns the encoding of a basis, or "" if it has no hash.
func (b Basis) Section() string {
	if b.Hash == 0 {
		return ""
	}
	encoded := binary.BigEndian.AppendUint32(nil, b.Hash)
	encoded = binary.AppendUvarint(encoded, uint64(b.Topics))
	if b.Since != stream.None {
		encoded = binary.AppendVarint(encoded, b.Since)
	}
	return string(encoded)
}

// Basis returns the basis of a checkpoint. One that an earlier release has written has none, and restricts nothing.
func (c *Checkpoint) Basis() Basis {
	basis := Basis{Since: stream.None}
	section := c.Sections[SectionBasis]
	if section == "" {
		return basis
	}
	r := reader{state.NewReader([]byte(section))}
	basis.Hash = r.word()
	basis.Topics = int(r.Uint())
	if r.Left() > 0 {
		basis.Since = r.Int()
	}
	if r.Err() != nil {
		return Basis{Since: stream.None}
	}
	return basis
}

// locateBases gives each position the basis with which its shard continues. closed has the committed-through times.
func (p Rules) locateBases(positions []Position, committed map[stream.Partition]Committed, closed map[string]int64) {
	if p.Basis == nil {
		return
	}
	since := map[string]int64{}           // by shard
	commits := map[string][]topicCommit{} // by shard
	for id, c := range committed {
		k, err := DecodeCheckpoint(c.Metadata, c.Offset)
		if err != nil || c.Offset < 0 {
			continue
		}
		shard := p.Shard(id)
		raise(since, shard, k.Basis().Since)
		if c.ofEarlierTopic() || p.hasOtherBasis(id, &k) {
			raise(since, shard, closed[shard])
		}
		commits[shard] = append(commits[shard], topicCommit{id.Topic, k.Closed, k.Settings.topicsHash(), k.Basis().Topics})
	}
	for shard, all := range commits {
		if returnHidesDeparture(all) {
			raise(since, shard, closed[shard])
		}
	}
	for _, pos := range positions {
		if t := pos.Takeover; t != nil && t.Fate == Mixed {
			raise(since, p.Shard(pos.Partition), t.OpenThrough)
		}
	}
	for i := range positions {
		k := &positions[i].Checkpoint
		basis := k.Basis()
		basis.Hash = p.Basis(positions[i].Topic)
		if t, known := since[p.Shard(positions[i].Partition)]; known {
			basis.Since = t
		}
		k.Sections[SectionBasis] = basis.Section()
	}
}

// topicCommit is what the commit of one partition says about the topics of its shard.
type topicCommit struct {
	topic            string
	committedThrough int64  // its committed-through time, ns
	topicsHash       uint32 // the hash of the topics that its spec named
	topicCount       int    // its Basis.Topics
}

// returnHidesDeparture reports whether a topic has left a shard while another one has returned to it.
//
// Say that a deploy replaces topic b by c, and is rolled back. The group still has the commits of b, so the shard has
// as many topics with commits as before, but its latest windows have records of c. A topic has returned if its commits
// are from before these windows, and from a spec that named other topics.
func returnHidesDeparture(commits []topicCommit) bool {
	latest := slices.MaxFunc(commits, func(a, b topicCommit) int {
		return cmp.Or(cmp.Compare(a.committedThrough, b.committedThrough), cmp.Compare(a.topicCount, b.topicCount), cmp.Compare(a.topicsHash, b.topicsHash))
	})
	all := map[string]bool{}
	stayed := map[string]bool{}
	for _, c := range commits {
		all[c.topic] = true
		if c.committedThrough == latest.committedThrough || c.topicsHash == latest.topicsHash {
			stayed[c.topic] = true
		}
	}
	someReturned := len(stayed) < len(all)
	return someReturned && len(stayed) < latest.topicCount
}

// hasOtherBasis reports whether the version that made a commit had other rows, groups or windows.
func (p Rules) hasOtherBasis(id stream.Partition, k *Checkpoint) bool {
	stored := k.Basis().Hash
	switch {
	case p.otherZoneData(k):
		return true
	case stored == 0: // the fingerprint cannot tell a change from another spelling, so both count
		return p.changeFrom(id, k) >= OtherRows
	}
	return stored != p.Basis(id.Topic)
}

// raise makes the time of a shard at least t.
func raise(times map[string]int64, shard string, t int64) {
	if known, ok := times[shard]; !ok || t > known {
		times[shard] = t
	}
}
