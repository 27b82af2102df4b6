package assign

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func shardOfTest(p stream.Partition) string { return p.Topic[:1] }

// Whatever members claim, a partition that one of them holds goes to no other. After some rounds
// of joining again, each shard is whole at one member.
func TestBalanceProperties(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	for range 500 {
		counts := map[string]int32{}
		var topics []string
		for i := range 1 + r.IntN(6) {
			topic := fmt.Sprintf("%c%d", 'a'+rune(r.IntN(4)), i)
			topics = append(topics, topic)
			counts[topic] = 1 + r.Int32N(4)
		}
		members := make([]Member, 1+r.IntN(4))
		for i := range members {
			members[i] = Member{ID: fmt.Sprint(i), Topics: topics, Generation: r.Int32N(3)}
		}
		for topic, n := range counts {
			for id := range n {
				if r.IntN(2) == 0 {
					m := &members[r.IntN(len(members))]
					m.Owned = append(m.Owned, stream.Partition{Topic: topic, ID: id})
				}
			}
		}
		for round := range 6 {
			before := slices.Clone(members)
			a := Balance(shardOfTest, members, counts)
			checkNothingTaken(t, before, a)
			for i := range members {
				members[i].Owned = a.Members[members[i].ID]
				members[i].Generation = int32(10 + round)
			}
		}
		checkWhole(t, members, counts)
	}
}

func checkNothingTaken(t *testing.T, before []Member, a Assignment) {
	t.Helper()
	holder := map[stream.Partition]Member{}
	contested := map[stream.Partition]bool{}
	for _, m := range before {
		for _, p := range m.Owned {
			if h, ok := holder[p]; ok && h.Generation == m.Generation {
				contested[p] = true
			} else if !ok || m.Generation > h.Generation {
				holder[p], contested[p] = m, false
			}
		}
	}
	given := map[stream.Partition]string{}
	for id, ps := range a.Members {
		for _, p := range ps {
			if other, ok := given[p]; ok {
				t.Fatalf("%v went to %s and %s", p, other, id)
			}
			given[p] = id
			if h, ok := holder[p]; ok && !contested[p] && h.ID != id {
				t.Fatalf("%v of %s went to %s", p, h.ID, id)
			}
		}
	}
}

func checkWhole(t *testing.T, members []Member, counts map[string]int32) {
	t.Helper()
	owner, n := map[string]string{}, 0
	for _, m := range members {
		for _, p := range m.Owned {
			n++
			s := shardOfTest(p)
			if o, ok := owner[s]; ok && o != m.ID {
				t.Fatalf("shard %s is torn between %s and %s", s, o, m.ID)
			}
			owner[s] = m.ID
		}
	}
	all := 0
	for _, c := range counts {
		all += int(c)
	}
	if n != all {
		t.Fatalf("%d of %d partitions are assigned", n, all)
	}
}

func TestBalanceNewPartitionJoinsItsShard(t *testing.T) {
	members := []Member{
		{ID: "1", Topics: []string{"a0"}, Generation: 3, Owned: []stream.Partition{{Topic: "a0", ID: 0}, {Topic: "a0", ID: 1}}},
		{ID: "2", Topics: []string{"a0"}, Generation: 3},
	}
	a := Balance(shardOfTest, members, map[string]int32{"a0": 3})
	if len(a.Members["1"]) != 3 || a.Counts["a0"] != 3 {
		t.Errorf("got %+v", a)
	}
}

func TestBalanceTopicGoesOnlyToWhoAnnouncedIt(t *testing.T) {
	members := []Member{
		{ID: "1", Topics: []string{"b0"}},
		{ID: "2", Topics: []string{"a0", "b0"}},
	}
	a := Balance(shardOfTest, members, map[string]int32{"a0": 2, "b0": 2, "nobody": 5})
	for _, p := range a.Members["1"] {
		if p.Topic == "a0" {
			t.Errorf("member 1 got %v", p)
		}
	}
	if len(a.Members["1"])+len(a.Members["2"]) != 4 {
		t.Errorf("got %+v", a)
	}
}

// If members have two versions, those with the one that was loaded last get everything, once the
// others have given it up.
func TestBalanceVersions(t *testing.T) {
	counts := map[string]int32{"a0": 2, "b0": 2, "c0": 1}
	all := []stream.Partition{{Topic: "a0", ID: 0}, {Topic: "a0", ID: 1}, {Topic: "b0", ID: 0}, {Topic: "b0", ID: 1}}
	for name, versions := range map[string][2]Member{
		"loaded later": {{Version: "x", Loaded: 1}, {Version: "y", Loaded: 2}},
		"at one time":  {{Version: "x", Loaded: 2}, {Version: "y", Loaded: 2}},
	} {
		t.Run(name, func(t *testing.T) {
			old, fresh := versions[0], versions[1]
			old.ID, old.Topics, old.Owned, old.Generation = "1", []string{"a0", "b0", "c0"}, all, 3
			fresh.ID, fresh.Topics, fresh.Generation = "2", []string{"a0", "b0"}, 3
			third := fresh
			third.ID, third.Loaded = "3", 0 // the same version, loaded at another time
			a := Balance(shardOfTest, []Member{old, fresh, third}, counts)
			if len(a.Members["1"])+len(a.Members["2"])+len(a.Members["3"]) > 0 || a.Version != "y" || a.Counts["c0"] != 0 {
				t.Fatalf("got %+v; nothing is free yet", a)
			}
			old.Owned = nil
			a = Balance(shardOfTest, []Member{old, fresh, third}, counts)
			if len(a.Members["1"]) > 0 || len(a.Members["2"]) != 2 || len(a.Members["3"]) != 2 {
				t.Fatalf("got %+v; want all of it shared by 2 and 3", a)
			}
			a = Balance(shardOfTest, []Member{old}, counts)
			if len(a.Members["1"]) != 5 || a.Version != old.Version {
				t.Errorf("got %+v; whoever is left has everything", a)
			}
		})
	}
}
