package assign

import (
	"fmt"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// workersOf gives members for one group. Their ids say nothing about their workers, as in Kafka.
func workersOf(group int, names ...string) (members []Member) {
	for i, name := range names {
		members = append(members, Member{ID: fmt.Sprint((i*7+group*5)%len(names), "-", name), Topics: []string{"t"}, Worker: name})
	}
	return members
}

// settled balances the group of a pipeline with one sink until nothing moves any more, and returns
// the worker that has it. had is the worker that has it at first.
func settled(t *testing.T, group int, pipelines []string, had string, workers ...string) string {
	t.Helper()
	members := workersOf(group, workers...)
	for i := range members {
		if members[i].Worker == had {
			members[i].Owned = []stream.Partition{{Topic: "t"}}
		}
	}
	for range 4 {
		Rank(members, pipelines[group], pipelines)
		a := Balance(func(stream.Partition) string { return "s" }, members, map[string]int32{"t": 1})
		for i := range members {
			members[i].Owned = a.Members[members[i].ID]
			members[i].Generation++
		}
	}
	i := slices.IndexFunc(members, func(m Member) bool { return len(m.Owned) == 1 })
	if i < 0 {
		t.Fatalf("nobody has pipeline %s", pipelines[group])
	}
	return members[i].Worker
}

// Pipelines with one sink each are shared out evenly, though each is balanced by itself. A worker
// that comes takes its share and little else moves. One that goes leaves the others even.
func TestPipelinesSpread(t *testing.T) {
	for _, n := range []int{1, 2, 6, 7, 40} {
		var pipelines []string
		for i := range n {
			pipelines = append(pipelines, fmt.Sprintf("p%d", i))
		}
		has := make([]string, n) // the worker of each pipeline
		for _, workers := range [][]string{{"a"}, {"a", "b"}, {"a", "b", "c"}, {"a", "b", "c", "d", "e"}, {"b", "c", "d", "e"}, {"c", "e"}} {
			count, moved := map[string]int{}, 0
			for i := range pipelines {
				was := has[i]
				has[i] = settled(t, i, pipelines, was, workers...)
				count[has[i]]++
				if has[i] != was && slices.Contains(workers, was) {
					moved++
				}
			}
			for _, w := range workers {
				if got := count[w]; got < n/len(workers) || got > (n+len(workers)-1)/len(workers) {
					t.Errorf("%d pipelines on %v: %v", n, workers, count)
				}
			}
			if n == 1 && moved > 0 {
				t.Errorf("the only pipeline moved to %v", count)
			}
			if most := n * 2 / 3; n == 40 && moved > most {
				t.Errorf("%d pipelines on %v: %d of them moved from a worker that stayed, more than %d", n, workers, moved, most)
			}
		}
	}
}

// Where a pipeline's shards cannot be even, the worker that gets one more is another one for other
// pipelines.
func TestRemaindersSpread(t *testing.T) {
	pipelines := []string{"p0", "p1", "p2", "p3"}
	count := map[string]int{}
	for group, pipeline := range pipelines {
		members := workersOf(group, "a", "b")
		Rank(members, pipeline, pipelines)
		a := Balance(func(p stream.Partition) string { return fmt.Sprint(p.ID) }, members, map[string]int32{"t": 3})
		for _, m := range members {
			count[m.Worker] += len(a.Members[m.ID])
		}
	}
	if count["a"] != 6 || count["b"] != 6 {
		t.Errorf("12 shards of 4 pipelines on 2 workers: %v", count)
	}
}

// Members of an older version stand by, and take no share.
func TestStandbysTakeNoShare(t *testing.T) {
	pipelines := []string{"p0", "p1", "p2", "p3"}
	for group, pipeline := range pipelines {
		members := workersOf(group, "a", "b", "old")
		for i := range members[:2] {
			members[i].Version, members[i].Loaded = "new", 1
		}
		Rank(members, pipeline, pipelines)
		first := slices.IndexFunc(members[:2], func(m Member) bool { return m.Rank == 0 })
		if first < 0 {
			t.Errorf("%s: nobody of the new version comes first: %+v", pipeline, members)
		}
	}
}
