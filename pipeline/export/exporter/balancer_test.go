package exporter

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// owners balances 60 sinks of 3 partitions among some members, and returns the member that gets each sink.
func owners(t *testing.T, members map[string]balancer) map[string]string {
	t.Helper()
	partitions := map[string]int32{}
	for i := range 60 {
		partitions[fmt.Sprint("sink-", i)] = 3
	}
	var joined []kmsg.JoinGroupResponseMember
	for id, b := range members {
		metadata := b.JoinGroupMetadata(slices.Sorted(maps.Keys(partitions)), nil, 0)
		joined = append(joined, kmsg.JoinGroupResponseMember{MemberID: id, ProtocolMetadata: metadata})
	}
	group, err := kgo.NewConsumerBalancer(balancer{}, joined)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]string{}
	for id, sinks := range (balancer{}).Balance(group, partitions).(*kgo.BalancePlan).AsMemberIDMap() {
		for sink, assigned := range sinks {
			if len(assigned) != 3 {
				t.Errorf("%s has the partitions %v of %s", id, assigned, sink)
			}
			found[sink] = id
		}
	}
	if len(found) != len(partitions) {
		t.Errorf("%d sinks have an owner", len(found))
	}
	return found
}

func TestSinksStayWithTheirWorkers(t *testing.T) {
	loadedAt := func(second int64) balancer { return newBalancer(spec.Pipeline{Name: "p"}, time.Unix(second, 0)) }
	two := owners(t, map[string]balancer{"a": loadedAt(1), "b": loadedAt(2)})
	three := owners(t, map[string]balancer{"a": loadedAt(1), "b": loadedAt(2), "c": loadedAt(3)})
	load := map[string]int{}
	for sink, owner := range three {
		load[owner]++
		if owner != "c" && owner != two[sink] {
			t.Errorf("%s has moved from %s to %s", sink, two[sink], owner)
		}
	}
	if min(load["a"], load["b"], load["c"]) < 10 {
		t.Errorf("the workers have %v sinks", load)
	}
}

func TestNewestSpecExports(t *testing.T) {
	old := newBalancer(spec.Pipeline{Name: "p"}, time.Unix(1, 0))
	next := newBalancer(spec.Pipeline{Name: "p", Operations: []string{"sum"}}, time.Unix(2, 0))
	for sink, owner := range owners(t, map[string]balancer{"a": old, "b": next, "c": old}) {
		if owner != "b" {
			t.Errorf("%s goes to %s", sink, owner)
		}
	}
}

// If a release hashed the same spec differently, the first worker of a rolling upgrade would have to export all sinks.
// So a new field of the spec must not change the hash of a pipeline that does not use it.
func TestReleasedHashOfASpec(t *testing.T) {
	const released = "bfeb0365570b42ca" // as computed by 0.6.0
	const text = `
databases:
  billing: {postgres: {env: DATABASE_URL}}
pipelines:
  usage:
    source: {topics: events, format: json, time: at, derive: {kb: bytes / 1000}, where: kb > 0, unique: [id]%s}
    group_by: customer
    window: {size: 1d, timezone: Europe/Berlin, grace: 5m}
    rollups: [1mo]
    aggregates: {total: sum(kb)}
    updates: {revise: 7d}
    sink: "usage-{size}"
    export: usage
`
	for _, more := range []string{"", ", expect: kb < 9, dismiss: [events/0/1]"} {
		loaded, err := spec.LoadYAML("usage.yaml", fmt.Appendf(nil, text, more))
		if err != nil {
			t.Fatal(err)
		}
		hash := newBalancer(loaded.Pipelines[0], time.Unix(1, 0)).version[loadedBytes:]
		if got := fmt.Sprintf("%x", hash); got != released {
			t.Errorf("with %q, the spec has the hash %s, want %s", more, got, released)
		}
	}
}
