package checkpoint

import (
	"cmp"
	"encoding/binary"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file remembers since when a shard has written its windows with the present topics, rows, groups and window
// size. Together, these are the basis of its results. A shard is the set of partitions that are aggregated together,
// and its committed-through time says that all windows which end by then are final.
//
// A revision computes a written window again after late records, with the spec that runs now. If group_by changed from
// id to site at 14:00, a revision of the hour before would write its records a second time, under other keys. If a
// topic left at 14:00, the revision would lack its records. So only the windows that end after 14:00 may be revised.
//
// Locate notices a changed spec and a recreated topic. Only the engine knows when a shard has all its partitions, so
// it notices that a topic has left. A topic that joins changes no basis, because it only adds rows.
// The engine goes by the number of topics with commits, so Locate also notices a topic that has taken the place of
// another one and brings commits from an earlier time.

// Basis is the content of SectionBasis. Every pipeline with windows by the clock stores it, since updates.revise may
// be turned on later. Sessions and spans store it only for the number of their topics.
type Basis struct {
	// Hash is a hash of the rows, groups and windows of the partition's source. It is 0 if the checkpoint has no basis.
	Hash uint32
	// Topics is how many topics of the shard have commits.
	Topics int
	// Since is an event time, in nanoseconds. The windows that end at or before it were written with another basis. It
	// is None if there are no such windows.
	Since int64
}

// CommittedTopics is the set of a shard's topics that have commits. Basis.Topics stores its size.
type CommittedTopics map[string]bool

// HasLostOne reports whether a topic has left the shard since a Basis.Topics was stored. Brokers remove the commits of a
// deleted topic, so only that number shows it. A topic without commits does not count, since it could hide the loss.
func (t CommittedTopics) HasLostOne(storedTopics int) bool { return len(t) < storedTopics }

// Section returns the encoding of a basis, or "" if it says nothing. Sessions and spans have no hash, but they still need
// the number of topics to notice that one of several was deleted.
func (b Basis) Section() string {
	if b.Hash == 0 && b.Topics < 2 {
		return ""
	}
	encoded := binary.BigEndian.AppendUint32(nil, b.Hash)
	encoded = binary.AppendUvarint(encoded, uint64(b.Topics))
	if b.Since != stream.None {
		encoded = binary.AppendVarint(encoded, b.Since)
	}
	return string(encoded)
}

// Basis returns the basis of a checkpoint. If it has none, as in commits of earlier releases, Hash is 0 and Since is
// None, which forbids no revision.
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

// locateBases gives each position the basis with which its shard continues: the Hash of this version, and the latest
// time at which any partition of the shard has changed its basis. committedThrough has the time of each shard.
func (r Rules) locateBases(
	positions []Position, committed map[stream.Partition]Committed, committedThrough map[string]int64,
) {
	if r.Basis == nil { // The plan stores no basis.
		return
	}
	since := map[string]int64{}           // Basis.Since, by shard
	commits := map[string][]topicCommit{} // by shard
	for p, commit := range committed {
		stored, err := DecodeCheckpoint(commit.Metadata, commit.Offset)
		if err != nil || commit.Offset < 0 {
			continue
		}
		shard := r.Shard(p)
		raiseTime(since, shard, stored.Basis().Since)
		// If the topic was recreated or the spec has changed, all windows that are final so far have another basis.
		if commit.ofEarlierTopic() || r.hasOtherBasis(p, &stored) {
			raiseTime(since, shard, committedThrough[shard])
		}
		commits[shard] = append(commits[shard], topicCommit{
			topic:            p.Topic,
			committedThrough: stored.CommittedThrough,
			topicsHash:       stored.Settings.topicsHash(),
			topicCount:       stored.Basis().Topics,
		})
	}
	for shard, ofShard := range commits {
		if returnHidesDeparture(ofShard) {
			raiseTime(since, shard, committedThrough[shard])
		}
	}
	// Open windows that continue under --keep-open-windows or across an edit of a table without since have rows of both
	// versions, so they have another basis too. OpenThrough is the end of the last of them.
	for _, pos := range positions {
		hasBothVersions := pos.Takeover != nil && (pos.Takeover.Outcome == Mixed || pos.Takeover.Outcome == OldTables)
		if hasBothVersions && !keepsOldDatedRows(&pos) {
			raiseTime(since, r.Shard(pos.Partition), pos.Takeover.OpenThrough)
		}
	}

	for i := range positions {
		pos := &positions[i]
		basis := pos.Checkpoint.Basis()
		basis.Hash = r.Basis(pos.Topic)
		if t, known := since[r.Shard(pos.Partition)]; known {
			basis.Since = t
		}
		pos.Checkpoint.Sections[SectionBasis] = basis.Section()
	}
}

// topicCommit is what the commit of one partition says about the topics of its shard.
type topicCommit struct {
	topic            string
	committedThrough int64  // its committed-through time, in nanoseconds
	topicsHash       uint32 // the hash of the topics that its spec named
	topicCount       int    // its Basis.Topics
}

// returnHidesDeparture reports whether a topic has left a shard while another one has returned to it. commits has an
// entry for each partition of the shard that has a commit, and must not be empty.
//
// Say that a deploy replaces topic b by c, and is rolled back. The group still has the commits of b, so the shard has
// as many topics with commits as before, but its latest windows have records of c. A topic has returned if its commits
// are from before these windows, and from a spec that named other topics.
func returnHidesDeparture(commits []topicCommit) bool {
	// Ties are broken, so that the answer does not depend on the order of the commits.
	latest := slices.MaxFunc(commits, func(a, b topicCommit) int {
		return cmp.Or(
			cmp.Compare(a.committedThrough, b.committedThrough),
			cmp.Compare(a.topicCount, b.topicCount),
			cmp.Compare(a.topicsHash, b.topicsHash),
		)
	})
	all := map[string]bool{}
	stayed := CommittedTopics{}
	for _, c := range commits {
		all[c.topic] = true
		if c.committedThrough == latest.committedThrough || c.topicsHash == latest.topicsHash {
			stayed[c.topic] = true
		}
	}
	someReturned := len(stayed) < len(all)
	return someReturned && stayed.HasLostOne(latest.topicCount)
}

// SameBasisAfter returns the event time after which the windows of a shard are known to have been written with the basis
// and the lookup tables of this version. live has the checkpoints of the live pipeline. known is false if they do not
// show such a time.
func (r Rules) SameBasisAfter(partitions []stream.Partition, live map[stream.Partition]Checkpoint) (after int64, known bool) {
	after = stream.None
	for _, p := range partitions {
		stored, ok := live[p]
		if !ok {
			continue
		}
		if r.Basis == nil || stored.Basis().Hash == 0 || r.hasOtherBasis(p, &stored) || r.editedTables(p.Topic, &stored) != nil {
			return after, false
		}
		after = max(after, stored.Basis().Since, stored.EditedThrough())
		known = true
	}
	return after, known
}

// hasOtherBasis reports whether the version that stored a partition's checkpoint had other rows, groups or windows.
func (r Rules) hasOtherBasis(p stream.Partition, stored *Checkpoint) bool {
	storedHash := stored.Basis().Hash
	if r.otherZoneData(stored) { // With other time zone data, the same spec has windows with other bounds.
		return true
	}
	// A table without since describes only the present, so its new rows say nothing about the written windows. A new key
	// counts too: a revision would move the earlier records of that key out of the group without a value.
	if hasUndated(r.editedTables(p.Topic, stored)) {
		return true
	}
	if storedHash == 0 {
		// The commit has no basis, for example because an earlier release has made it. Its fingerprint cannot tell a
		// real change from another spelling, so both count.
		// Differences from OtherRows on concern rows, groups, event times or windows.
		// The releases without a basis date all results by their middle.
		return r.changeFrom(p, stored) >= OtherRows || r.datesByBound()
	}
	return storedHash != r.Basis(p.Topic)
}

// raiseTime makes the time of a shard or a partition at least t. One without an entry gets t, even if that is negative or
// None.
func raiseTime[K comparable](times map[K]int64, key K, t int64) {
	if known, ok := times[key]; !ok || t > known {
		times[key] = t
	}
}
