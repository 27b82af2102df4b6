package member

import (
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// member joins with a balancer of its own, as a process would.
func member(id string, interests []string, current map[string][]int32) (kmsg.JoinGroupResponseMember, *balancer, *[]stream.Partition) {
	owned := new([]stream.Partition)
	b := &balancer{
		shardOf:         func(id stream.Partition) string { return id.Topic + "-aggregated" },
		onJoining:       func(ids []stream.Partition) { *owned = ids },
		onSynced:        func(e engine.Synced) { *owned = e.Owned },
		onActiveVersion: func(version) {},
		onActiveTopics:  func(map[string]int32) {},
		guarded:         func(work func()) error { work(); return nil },
		onRoster:        func([]string) {},
		onLargeGroup:    func(int) {},
		onMessage:       func(int) {},
	}
	m := kmsg.NewJoinGroupResponseMember()
	m.MemberID = id
	m.ProtocolMetadata = b.JoinGroupMetadata(interests, current, 1)
	return m, b, owned
}

// What members and the leader tell each other survives the wire.
func TestBalancerRoundTrip(t *testing.T) {
	topics := []string{"a", "b"}
	m1, b1, joined := member("1", topics, map[string][]int32{"a": {1, 0}})
	if want := []stream.Partition{{Topic: "a", ID: 0}, {Topic: "a", ID: 1}}; !reflect.DeepEqual(*joined, want) {
		t.Fatalf("joining with %v, want %v", *joined, want)
	}
	m2, b2, _ := member("2", topics, nil)
	leader, announced, err := b1.MemberBalancer([]kmsg.JoinGroupResponseMember{m1, m2})
	if err != nil || len(announced) != 2 {
		t.Fatal(announced, err)
	}
	assigned, err := leader.(*kgo.ConsumerBalancer).BalanceOrError(map[string]int32{"a": 2, "b": 3})
	if err != nil {
		t.Fatal(err)
	}
	sync := assigned.IntoSyncAssignment()
	got := map[string]map[string][]int32{}
	for _, s := range sync {
		b := map[string]*balancer{"1": b1, "2": b2}[s.MemberID]
		if got[s.MemberID], err = b.ParseSyncAssignment(s.MemberAssignment); err != nil {
			t.Fatal(err)
		}
		if !reflect.DeepEqual(b.counts, map[string]int32{"a": 2, "b": 3}) {
			t.Errorf("member %s knows counts %v", s.MemberID, b.counts)
		}
	}
	want := map[string]map[string][]int32{"1": {"a": {0, 1}}, "2": {"b": {0, 1, 2}}}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// All members learn that a shard is between two owners, and that it has arrived in the next rebalance.
func TestBalancerTellsOfMovingShard(t *testing.T) {
	f := func(ownedByFirst map[string][]int32, want bool) {
		t.Helper()
		topics := []string{"a", "b"}
		m1, b, _ := member("1", topics, ownedByFirst)
		m2, _, _ := member("2", topics, nil)
		leader, _, err := b.MemberBalancer([]kmsg.JoinGroupResponseMember{m1, m2})
		if err != nil {
			t.Fatal(err)
		}
		assigned, err := leader.(*kgo.ConsumerBalancer).BalanceOrError(map[string]int32{"a": 1, "b": 1})
		if err != nil {
			t.Fatal(err)
		}
		var got engine.Synced
		b.onSynced = func(e engine.Synced) { got = e }
		for _, s := range assigned.IntoSyncAssignment() {
			if _, err := b.ParseSyncAssignment(s.MemberAssignment); err != nil || got.Moving != want {
				t.Errorf("member %s gets %+v, %v; want Moving: %t", s.MemberID, got, err, want)
			}
		}
	}
	f(map[string][]int32{"a": {0}, "b": {0}}, true)
	f(map[string][]int32{"b": {0}}, false)
}

// If a member's user data is not ours, balancing fails. The member is not silently
// given partitions.
func TestBalancerRefusesForeignUserData(t *testing.T) {
	m1, b1, _ := member("1", []string{"a"}, nil)
	var md kmsg.ConsumerMemberMetadata
	if err := md.ReadFrom(m1.ProtocolMetadata); err != nil {
		t.Fatal(err)
	}
	md.UserData = []byte("sticky")
	m1.ProtocolMetadata = md.AppendTo(nil)
	leader, _, err := b1.MemberBalancer([]kmsg.JoinGroupResponseMember{m1})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := leader.(*kgo.ConsumerBalancer).BalanceOrError(map[string]int32{"a": 1}); err == nil || !strings.Contains(err.Error(), "user data") {
		t.Errorf("got %v, want an error about the user data", err)
	}
}

// With many topics, members and the leader tell each other little more than the topics' names.
func TestLargeGroup(t *testing.T) {
	var topics []string
	names, counts := 0, map[string]int32{}
	for i := range 1000 {
		topics = append(topics, fmt.Sprintf("observatory.telemetry.mount.axis-%04d.torque", i))
		names += len(topics[i])
		counts[topics[i]] = 3
	}
	m1, b1, _ := member("1", topics, nil)
	m2, b2, _ := member("2", topics, nil)
	b1.counts, b2.counts = counts, counts
	m1.ProtocolMetadata, m2.ProtocolMetadata = b1.JoinGroupMetadata(topics, nil, 1), b2.JoinGroupMetadata(topics, nil, 1)
	told := 0
	b1.onLargeGroup = func(bytes int) { told = bytes }
	leader, _, err := b1.MemberBalancer([]kmsg.JoinGroupResponseMember{m1, m2})
	if err != nil {
		t.Fatal(err)
	}
	assigned, err := leader.(*kgo.ConsumerBalancer).BalanceOrError(counts)
	if err != nil {
		t.Fatal(err)
	}
	for _, s := range assigned.IntoSyncAssignment() {
		b := map[string]*balancer{"1": b1, "2": b2}[s.MemberID]
		b.counts = nil
		if _, err := b.ParseSyncAssignment(s.MemberAssignment); err != nil || len(b.counts) != len(topics) {
			t.Errorf("member %s knows %d counts, %v", s.MemberID, len(b.counts), err)
		}
		var a kmsg.ConsumerMemberAssignment
		if err := a.ReadFrom(s.MemberAssignment); err != nil {
			t.Fatal(err)
		}
		if len(a.UserData) > names/4 {
			t.Errorf("member %s gets %d bytes: %.40s", s.MemberID, len(a.UserData), a.UserData)
		}
	}
	if n := len(m1.ProtocolMetadata); n > names*5/4 {
		t.Errorf("a member tells %d bytes, and the names have %d", n, names)
	}
	if !strings.Contains(string(m1.ProtocolMetadata), `"unpacks":true`) {
		t.Error("a leader of 0.9.0 would not compress the counts")
	}
	if told != 0 {
		t.Errorf("%d bytes are called too many", told)
	}
}
