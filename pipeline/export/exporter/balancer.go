package exporter

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file gives all partitions of a sink to one member, because the versions of a row may be in any of them.

// balancer implements kgo.GroupBalancer. As in the pipeline's own group, the members with the most recently loaded version
// of the spec do the work, so that the table follows the spec that writes the results.
type balancer struct{ version version }

// version is the user data of a member: 8 bytes with the time at which its spec was loaded, and then a hash of the spec.
// So the newest of several is the largest.
type version []byte

const loadedBytes = 8

func (v version) isSameSpec(other version) bool {
	return len(v) >= loadedBytes && len(other) >= loadedBytes && bytes.Equal(v[loadedBytes:], other[loadedBytes:])
}

func newBalancer(p spec.Pipeline, loaded time.Time) balancer {
	// The hash has to equal that of 0.6.0, which lacks the fields for warnings. The export does not read them.
	// Nor does it depend on the defaults that have changed since, so they count with the values that they had in that release.
	p.MinSample = p.StoredMinSample()
	p.Window.Grace = p.Window.LeastGrace()
	p.Idle = p.LeastIdle()
	values := slices.DeleteFunc(specfields.Values(p), func(v specfields.Value) bool { return v.Field.ChangesOnlyWarnings() })
	hash := sha256.Sum256(fmt.Append(nil, values))
	return balancer{append(binary.BigEndian.AppendUint64(nil, uint64(loaded.UnixNano())), hash[:8]...)}
}

func (balancer) ProtocolName() string { return "aggrun-export" }

func (balancer) IsCooperative() bool { return false }

func (b balancer) JoinGroupMetadata(sinks []string, _ map[string][]int32, _ int32) []byte {
	metadata := kmsg.NewConsumerMemberMetadata()
	metadata.Topics = sinks
	metadata.UserData = b.version
	return metadata.AppendTo(nil)
}

func (balancer) ParseSyncAssignment(assignment []byte) (map[string][]int32, error) {
	return kgo.ParseConsumerSyncAssignment(assignment)
}

func (b balancer) MemberBalancer(members []kmsg.JoinGroupResponseMember) (kgo.GroupMemberBalancer, map[string]struct{}, error) {
	group, err := kgo.NewConsumerBalancer(b, members)
	if err != nil {
		return nil, nil, err
	}
	return group, group.MemberTopics(), nil
}

// candidate is a member that has subscribed to a sink.
type candidate struct {
	member  *kmsg.JoinGroupResponseMember
	version version
}

// Balance implements kgo.ConsumerBalancerBalance. partitions has the number of partitions of each sink.
func (balancer) Balance(group *kgo.ConsumerBalancer, partitions map[string]int32) kgo.IntoSyncAssignment {
	candidates := map[string][]candidate{}
	group.EachMember(func(member *kmsg.JoinGroupResponseMember, metadata *kmsg.ConsumerMemberMetadata) {
		for _, sink := range metadata.Topics {
			candidates[sink] = append(candidates[sink], candidate{member, metadata.UserData})
		}
	})
	plan := group.NewPlan()
	for sink, all := range candidates {
		owner := ownerOf(sink, all)
		for id := range partitions[sink] {
			plan.AddPartition(owner, sink, id)
		}
	}
	return plan
}

// ownerOf chooses the member for a sink by rendezvous hashing, which spreads the sinks of all pipelines over the workers,
// and moves only those of a member that comes or goes.
func ownerOf(sink string, all []candidate) *kmsg.JoinGroupResponseMember {
	newest := slices.MaxFunc(all, func(a, b candidate) int { return bytes.Compare(a.version, b.version) })
	score := func(c candidate) []byte {
		if !c.version.isSameSpec(newest.version) {
			return nil
		}
		hash := sha256.Sum256([]byte(sink + "/" + c.member.MemberID))
		return hash[:]
	}
	return slices.MaxFunc(all, func(a, b candidate) int { return bytes.Compare(score(a), score(b)) }).member
}
