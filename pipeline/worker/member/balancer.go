package member

import (
	"errors"
	"fmt"
	"slices"
	"sync"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/assign"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file speaks Kafka's consumer protocol, in the cooperative form of KIP-429, on behalf of assign.Balance. We need
// a balancer of our own because a shard, the set of partitions that are aggregated together, has to go to one member.
//
// In each rebalance, kgo calls the methods in this order:
//
//  1. JoinGroupMetadata, on every member, says what the member owns and which version of the pipeline it runs.
//  2. MemberBalancer, Balance and IntoSyncAssignment, on the leader only, decide who gets which partitions.
//  3. ParseSyncAssignment, on every member, reads that decision.
//
// Only members that run the newest version of the pipeline get partitions. That version is called the active one.
// "Counts" are the numbers of partitions of the source topics, from which a member can tell whether it has all
// partitions of a shard.

// balancer implements kgo.GroupBalancer, and reports each step of a rebalance to the membership. Only kgo's goroutine
// for the group calls it. All fields but counts are set before that starts, and never change.
type balancer struct {
	shardOf func(stream.Partition) string // returns the name of a partition's shard
	guarded func(work func()) error       // calls work, and returns a panic as an error instead of ending the process

	onJoining       func(owned []stream.Partition) // gets what the member owns when it joins
	onSynced        func(engine.Synced)            // gets what the leader has decided
	onActiveVersion func(version)                  // gets the version that has the partitions
	onActiveTopics  func(counts map[string]int32)  // gets the counts, which list the topics that the active version reads
	onLargeGroup    func(bytes int)                // gets a size above maxGroupBytes
	onMessage       func(bytes int)                // gets the size of what the member is about to send
	onRoster        func(instances []string)       // gets the workers of the group that will sign off (lostworkers.go)

	version   version  // this member's version of the pipeline
	loadedAt  int64    // when this process loaded that version, in ns since the epoch
	worker    string   // the instance name of this process
	pipeline  string   // the id of the pipeline whose group this is
	pipelines []string // the ids of all pipelines that this process runs
	signsOff  bool     // this member signs off before it leaves the group

	mu sync.Mutex // guards counts
	// counts is what the last leader has sent. The member passes it on to the next leader, whose own metadata may have
	// fewer partitions.
	counts map[string]int32
}

func (*balancer) ProtocolName() string { return "aggrun-shard" }
func (*balancer) IsCooperative() bool  { return true }

// JoinGroupMetadata returns what this member tells the leader. interests are the topics that it subscribes to, current
// the partitions that kgo still holds as assigned, and generation the group's generation in which it got them.
//
// The worker is told here that it has lost all other partitions, so that it does not depend on kgo's callbacks.
func (b *balancer) JoinGroupMetadata(interests []string, current map[string][]int32, generation int32) []byte {
	owned := cluster.Sorted(current)
	b.onJoining(owned)

	b.mu.Lock()
	defer b.mu.Unlock()
	data := userData{
		Counts:   b.counts,
		version:  b.version,
		Loaded:   b.loadedAt,
		Worker:   b.worker,
		Unpacks:  true,
		SignsOff: b.signsOff,
	}
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Version = 3 // It has the owned partitions and the generation, which version 0 lacks.
	metadata.Topics = slices.Sorted(slices.Values(interests))
	metadata.Generation = generation
	metadata.UserData = data.encode()
	for _, id := range owned { // They are sorted, so the partitions of a topic come in a row.
		last := len(metadata.OwnedPartitions) - 1
		if last >= 0 && metadata.OwnedPartitions[last].Topic == id.Topic {
			metadata.OwnedPartitions[last].Partitions = append(metadata.OwnedPartitions[last].Partitions, id.ID)
			continue
		}
		ownedTopic := kmsg.NewConsumerMemberMetadataOwnedPartition()
		ownedTopic.Topic = id.Topic
		ownedTopic.Partitions = []int32{id.ID}
		metadata.OwnedPartitions = append(metadata.OwnedPartitions, ownedTopic)
	}
	message := metadata.AppendTo(nil)
	b.onMessage(len(message))
	return message
}

// ParseSyncAssignment reads the leader's decision for this member, reports it, and returns the partitions by topic.
func (b *balancer) ParseSyncAssignment(assignment []byte) (map[string][]int32, error) {
	var decision kmsg.ConsumerMemberAssignment
	if err := decision.ReadFrom(assignment); err != nil {
		return nil, fmt.Errorf("cannot parse the assignment from the group leader: %w", err)
	}
	data, err := decodeUserData(decision.UserData)
	if err != nil {
		return nil, fmt.Errorf("cannot parse the user data in the assignment from the group leader: %w", err)
	}
	assigned := map[string][]int32{}
	for _, topic := range decision.Topics {
		assigned[topic.Topic] = topic.Partitions
	}
	b.mu.Lock()
	b.counts = data.Counts
	b.mu.Unlock()
	b.onActiveVersion(data.version)
	b.onActiveTopics(data.Counts)
	b.onRoster(data.Roster)
	b.onSynced(engine.Synced{Owned: cluster.Sorted(assigned), Counts: data.Counts, Moving: data.Moving})
	return assigned, nil
}

// MemberBalancer parses the metadata of all members, for the leader. It also returns the topics that they subscribe
// to, whose partitions kgo counts before it calls Balance.
func (b *balancer) MemberBalancer(
	members []kmsg.JoinGroupResponseMember,
) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	group, err := kgo.NewConsumerBalancer(b, members)
	if err != nil {
		return nil, nil, fmt.Errorf("cannot parse the metadata of the consumer group's members: %w", err)
	}
	return group, group.MemberTopics(), nil
}

// Balance returns the leader's decision. counts are those in the leader's own metadata. kgo expects errors to be
// reported through group.SetError, and then fails the rebalance.
func (b *balancer) Balance(group *kgo.ConsumerBalancer, counts map[string]int32) kgo.IntoSyncAssignment {
	var decision kgo.IntoSyncAssignment
	panicked := b.guarded(func() { decision = b.decide(group, counts) })
	if panicked != nil {
		group.SetError(panicked)
	}
	return decision
}

// decide translates what the members have sent for assign.Balance, and returns what that decides.
func (b *balancer) decide(group *kgo.ConsumerBalancer, counts map[string]int32) kgo.IntoSyncAssignment {
	var members []assign.Member
	var versions []version // of the members, in the same order
	var roster []string
	var errs []error
	joinBytes := 0
	group.EachMember(func(joined *kmsg.JoinGroupResponseMember, metadata *kmsg.ConsumerMemberMetadata) {
		data, err := decodeUserData(metadata.UserData)
		errs = append(errs, err)
		joinBytes += len(joined.ProtocolMetadata)
		if data.SignsOff {
			roster = append(roster, data.Worker)
		}
		owned := map[string][]int32{}
		for _, ownedTopic := range metadata.OwnedPartitions {
			owned[ownedTopic.Topic] = ownedTopic.Partitions
		}
		versions = append(versions, data.version)
		members = append(members, assign.Member{
			ID:         joined.MemberID,
			Topics:     metadata.Topics,
			Owned:      cluster.Sorted(owned),
			Generation: metadata.Generation,
			Counts:     data.Counts,
			Loaded:     data.Loaded,
			Worker:     data.Worker,
		})
	})
	// A member whose user data is not ours must not silently get partitions, so the rebalance fails.
	if err := errors.Join(errs...); err != nil {
		group.SetError(fmt.Errorf("cannot parse the user data of a group member, so another application may be "+
			"using this consumer group: %w", err))
	}

	// nameVersions and Rank fill in the members' Version and Rank. The lowest rank comes first if the load cannot be
	// even. Ranks differ between pipelines, so that the same process does not come first for all of them.
	versionsByName := nameVersions(members, versions)
	assign.Rank(members, b.pipeline, b.pipelines)
	decided := assign.Balance(b.shardOf, members, counts)
	return &leaderDecision{
		Assignment:    decided,
		activeVersion: versionsByName[decided.Version],
		roster:        roster,
		joinBytes:     joinBytes,
		onLargeGroup:  b.onLargeGroup,
		onMessage:     b.onMessage,
	}
}

// leaderDecision is the assignment of all members, with what is needed to encode it for them.
type leaderDecision struct {
	assign.Assignment
	activeVersion version
	roster        []string        // the instance names of the members that sign off
	joinBytes     int             // the size of the metadata that all members have sent
	onLargeGroup  func(bytes int) // as in balancer
	onMessage     func(bytes int) // as in balancer
}

// maxGroupBytes is about how much the members and the leader of a group may tell each other in one rebalance. The
// coordinator stores all of it as one record, and accepts 1 MiB by default.
const maxGroupBytes = 900_000

// IntoSyncAssignment encodes a message for each member, with its partitions, the counts and the active version.
func (d *leaderDecision) IntoSyncAssignment() []kmsg.SyncGroupRequestGroupAssignment {
	data := userData{Counts: d.Counts, version: d.activeVersion, Moving: d.Moving}
	if len(d.roster) <= maxRoster {
		data.Roster = d.roster
	}
	encoded := data.encode()

	groupBytes := d.joinBytes
	var messages []kmsg.SyncGroupRequestGroupAssignment
	for memberID, ids := range d.Members { // ids are the partitions that the member gets.
		assigned := kmsg.NewConsumerMemberAssignment()
		assigned.Version = 1
		assigned.UserData = encoded
		byTopic := map[string][]int32{}
		for _, id := range ids {
			byTopic[id.Topic] = append(byTopic[id.Topic], id.ID)
		}
		for name, partitions := range byTopic {
			topic := kmsg.NewConsumerMemberAssignmentTopic()
			topic.Topic = name
			topic.Partitions = partitions
			assigned.Topics = append(assigned.Topics, topic)
		}

		message := kmsg.NewSyncGroupRequestGroupAssignment()
		message.MemberID = memberID
		message.MemberAssignment = assigned.AppendTo(nil)
		messages = append(messages, message)
		groupBytes += len(message.MemberAssignment)
	}
	d.onMessage(groupBytes - d.joinBytes)
	if groupBytes > maxGroupBytes {
		d.onLargeGroup(groupBytes)
	}
	return messages
}

// warnOfLargeGroup explains why the group may rebalance again and again.
func (p *Pipeline) warnOfLargeGroup(bytes int) {
	p.Problems.Observe(finding.Problem(finding.GroupTooLarge,
		"The workers of consumer group %s exchange %s of metadata in a rebalance. Brokers accept 1 MiB by "+
			"default, so the group may rebalance repeatedly.", p.Group, words.Plural(bytes, "byte")).
		Do("Run fewer workers, split the topics between several pipelines, or raise max.message.bytes of the "+
			"topic __consumer_offsets.").
		With("bytes", bytes))
}
