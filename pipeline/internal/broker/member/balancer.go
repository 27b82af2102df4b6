package member

import (
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/assign"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// balancer speaks the group's protocol for assign.Balance. Members and the leader
// exchange user data of the consumer protocol (KIP-429's cooperative form). The
// balancer reports each change to the membership.
type balancer struct {
	shardOf         func(stream.Partition) string
	onJoining       func(owned []stream.Partition)
	onSynced        func(owned []stream.Partition, counts map[string]int32)
	version         version            // this member's version of the pipeline
	loadedAt        int64              // when that version was loaded, ns
	onActiveVersion func(version)      // learns which version has the group's partitions
	onLargeGroup    func(bytes int)    // learns that the members tell each other too much
	guarded         func(func()) error // keeps a panic from ending the process

	worker    string   // this process
	pipeline  string   // whose group it is
	pipelines []string // all that this process runs

	mu     sync.Mutex
	counts map[string]int32 // as the last leader saw them
}

// userData is the JSON that members and the leader attach. A member sends its own
// version of the pipeline, when it was loaded, and the name of its process. The leader
// sends the version that is at work.
type userData struct {
	Counts map[string]int32 `json:"counts,omitempty"`
	version
	Loaded  int64  `json:"loaded,omitempty"` // ns
	Worker  string `json:"worker,omitempty"`
	Packed  []byte `json:"packed,omitempty"`  // Counts, compressed, in their place
	Unpacks bool   `json:"unpacks,omitempty"` // the member reads Packed
}

// packAboveBytes is the size of counts that are not worth packing, bytes.
const packAboveBytes = 4096

// encode returns the JSON. If there are many counts, they are packed if pack is set. The first release
// does not read that.
func (d userData) encode(pack bool) []byte {
	if counts, _ := json.Marshal(d.Counts); pack && len(counts) > packAboveBytes { // always marshals
		var b bytes.Buffer
		w, _ := flate.NewWriter(&b, flate.BestCompression) // the level is valid
		_, _ = w.Write(counts)                             // a buffer takes everything
		_ = w.Close()
		d.Counts, d.Packed = nil, b.Bytes()
	}
	text, _ := json.Marshal(d)
	return text
}

func decodeUserData(text []byte) (d userData, err error) {
	if len(text) == 0 {
		return d, nil
	}
	if err := json.Unmarshal(text, &d); err != nil || len(d.Packed) == 0 {
		return d, err
	}
	return d, json.NewDecoder(flate.NewReader(bytes.NewReader(d.Packed))).Decode(&d.Counts)
}

func (*balancer) ProtocolName() string { return "aggrun-shard" }
func (*balancer) IsCooperative() bool  { return true }

// JoinGroupMetadata is called when the member joins. Partitions that kgo no longer
// holds as assigned are lost, whichever callbacks it calls or skips.
func (b *balancer) JoinGroupMetadata(interests []string, current map[string][]int32, generation int32) []byte {
	owned := cluster.Sorted(current)
	b.onJoining(owned)
	b.mu.Lock()
	defer b.mu.Unlock()
	data := userData{Counts: b.counts, version: b.version, Loaded: b.loadedAt, Worker: b.worker, Unpacks: true}
	m := kmsg.NewConsumerMemberMetadata()
	m.Version = 3
	m.Topics = slices.Sorted(slices.Values(interests))
	m.Generation = generation
	m.UserData = data.encode(true)
	for _, id := range owned {
		if n := len(m.OwnedPartitions); n > 0 && m.OwnedPartitions[n-1].Topic == id.Topic {
			m.OwnedPartitions[n-1].Partitions = append(m.OwnedPartitions[n-1].Partitions, id.ID)
			continue
		}
		o := kmsg.NewConsumerMemberMetadataOwnedPartition()
		o.Topic, o.Partitions = id.Topic, []int32{id.ID}
		m.OwnedPartitions = append(m.OwnedPartitions, o)
	}
	return m.AppendTo(nil)
}

// ParseSyncAssignment reads the leader's decision for this member.
func (b *balancer) ParseSyncAssignment(assignment []byte) (map[string][]int32, error) {
	var a kmsg.ConsumerMemberAssignment
	if err := a.ReadFrom(assignment); err != nil {
		return nil, fmt.Errorf("assignment: %w", err)
	}
	d, err := decodeUserData(a.UserData)
	if err != nil {
		return nil, fmt.Errorf("assignment's user data: %w", err)
	}
	topics := map[string][]int32{}
	for _, t := range a.Topics {
		topics[t.Topic] = t.Partitions
	}
	b.mu.Lock()
	b.counts = d.Counts
	b.mu.Unlock()
	b.onActiveVersion(d.version)
	b.onSynced(cluster.Sorted(topics), d.Counts)
	return topics, nil
}

// MemberBalancer reads the metadata of the members, for the leader.
func (b *balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	c, err := kgo.NewConsumerBalancer(b, members)
	if err != nil {
		return nil, nil, fmt.Errorf("members' metadata: %w", err)
	}
	return c, c.MemberTopics(), nil
}

// Balance returns the leader's decision.
func (b *balancer) Balance(c *kgo.ConsumerBalancer, counts map[string]int32) (decided kgo.IntoSyncAssignment) {
	if err := b.guarded(func() { decided = b.decide(c, counts) }); err != nil {
		c.SetError(err)
	}
	return decided
}

func (b *balancer) decide(c *kgo.ConsumerBalancer, counts map[string]int32) kgo.IntoSyncAssignment {
	var members []assign.Member
	var versions []version
	var errs []error
	said, unpack := 0, map[string]bool{}
	c.EachMember(func(m *kmsg.JoinGroupResponseMember, md *kmsg.ConsumerMemberMetadata) {
		d, err := decodeUserData(md.UserData)
		errs = append(errs, err)
		said += len(m.ProtocolMetadata)
		unpack[m.MemberID] = d.Unpacks
		owned := map[string][]int32{}
		for _, o := range md.OwnedPartitions {
			owned[o.Topic] = o.Partitions
		}
		versions = append(versions, d.version)
		members = append(members, assign.Member{
			ID: m.MemberID, Topics: md.Topics, Owned: cluster.Sorted(owned),
			Generation: md.Generation, Counts: d.Counts,
			Loaded: d.Loaded, Worker: cmp.Or(d.Worker, fmt.Sprint(d.Loaded)), // the first release has no names
		})
	})
	if err := errors.Join(errs...); err != nil {
		c.SetError(fmt.Errorf("a member's user data: %w", err))
	}
	named := nameVersions(members, versions)
	assign.Rank(members, b.pipeline, b.pipelines)
	decided := assign.Balance(b.shardOf, members, counts)
	return &leaderDecision{decided, named[decided.Version], unpack, said, b.onLargeGroup}
}

// leaderDecision is an assignment that can be encoded for the members.
type leaderDecision struct {
	assign.Assignment
	activeVersion version
	readsPacked   map[string]bool // whether a member reads packed counts
	joinBytes     int             // the size of what the members told, bytes
	onLargeGroup  func(bytes int) // learns that the group may be too large for the brokers
}

// maxGroupBytes is how many bytes the members and the leader of a group may tell each other, about. The
// coordinator writes all of it as one record, and takes 1 MiB by default.
const maxGroupBytes = 900_000

// IntoSyncAssignment encodes the partitions of each member, and the counts for all.
func (p *leaderDecision) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment {
	data, all := userData{Counts: p.Counts, version: p.activeVersion}, p.joinBytes
	forms := map[bool][]byte{false: data.encode(false), true: data.encode(true)}
	var out []kmsg.SyncGroupRequestGroupAssignment
	for member, ids := range p.Members {
		a := kmsg.NewConsumerMemberAssignment()
		a.Version, a.UserData = 1, forms[p.readsPacked[member]]
		byTopic := map[string][]int32{}
		for _, id := range ids {
			byTopic[id.Topic] = append(byTopic[id.Topic], id.ID)
		}
		for topic, numbers := range byTopic {
			t := kmsg.NewConsumerMemberAssignmentTopic()
			t.Topic, t.Partitions = topic, numbers
			a.Topics = append(a.Topics, t)
		}
		s := kmsg.NewSyncGroupRequestGroupAssignment()
		s.MemberID, s.MemberAssignment = member, a.AppendTo(nil)
		out = append(out, s)
		all += len(s.MemberAssignment)
	}
	if all > maxGroupBytes {
		p.onLargeGroup(all)
	}
	return out
}

// warnOfLargeGroup tells why the group may not come to rest.
func (p *Pipeline) warnOfLargeGroup(bytes int) {
	p.Log.Warn("the workers of this group tell each other more than brokers take by default (1 MiB), and may lose their sessions again and again: "+
		"run fewer workers, divide the topics between several pipelines, or raise max.message.bytes of the topic __consumer_offsets", "bytes", bytes)
}
