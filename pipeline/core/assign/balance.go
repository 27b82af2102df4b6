// Package assign is the partition assignor of a pipeline's consumer group. It assigns shards rather than single
// partitions, because a worker can close the windows of a shard only while it owns all of the shard's partitions.
//
// The group leader calls Balance, from package member or from the simulator. The assignment is sticky and cooperative:
// a shard stays with its owner if the balance allows, and a shard that moves is revoked in one rebalance and assigned
// in the next. Rank spreads pipelines that have only a few shards over the workers, so that they do not all end up on
// the same one.
package assign

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Member is what a member of the group tells the leader when it joins.
type Member struct {
	ID         string
	Topics     []string           // that it announced
	Owned      []stream.Partition // that it holds from an earlier assignment
	Generation int32              // of that assignment
	Counts     map[string]int32   // partitions of each topic as the last leader saw them
	Version    string             // of the pipeline: what it computes
	Loaded     int64              // when its process loaded that version, ns
	Worker     string             // its process: the same in the groups of all pipelines
	Rank       int                // which of the members comes first if the load cannot be even: the lowest
}

// Assignment is what the leader decides.
type Assignment struct {
	Members map[string][]stream.Partition // by member
	Counts  map[string]int32              // partitions of each topic, so that every member knows which shards are complete
	Version string                        // of the pipeline; only members that have it are assigned something
	Moving  bool                          // a shard is on its way to another member, so another rebalance follows
}

// Balance assigns whole shards. It leaves them where they are if it can, and spreads them by
// number of partitions. If that cannot be even, the members that come first get more. counts are the
// leader's own partition counts.
//
// A partition goes to the member that holds its shard. If nobody owns the partition, it goes
// there only if no other member holds any part of the shard. If two members claim it at the same
// generation, it goes to nobody.
//
// When a shard moves, nobody gets it in this round. Once its owner has given it up, the owner
// joins again, and the new owner gets all of it.
//
// Members of the version that was loaded last share everything. The others stand by, and what
// they hold moves.
func Balance(shard func(stream.Partition) string, members []Member, counts map[string]int32) Assignment {
	slices.SortFunc(members, func(a, b Member) int { return cmp.Or(cmp.Compare(a.Rank, b.Rank), cmp.Compare(a.ID, b.ID)) })
	version := newest(members)
	b := &balance{members: members, version: version, counts: union(members, version, counts), load: map[string]int{}, rank: map[string]int{}}
	for _, m := range members {
		b.rank[m.ID] = m.Rank
	}
	b.shards = b.group(shard)
	b.claim()
	b.choose()
	b.move()
	return b.assign()
}

// balance is the state of one call of Balance.
type balance struct {
	members []Member
	version string
	counts  map[string]int32
	shards  []*shardClaim
	load    map[string]int // partitions by member
	rank    map[string]int // by member
	topics  map[string]map[string]bool
}

// shardClaim is one shard: its partitions, how many of them each member holds, and who gets the
// shard.
type shardClaim struct {
	name       string
	partitions []stream.Partition
	topics     []string
	owner      map[stream.Partition]string // "" where two members claim it
	held       map[string]int              // by member
	target     string
}

// newest is the version that was loaded last. If two were loaded at the same time, it is the
// larger one, so that all leaders agree.
func newest(members []Member) (version string) {
	loaded := int64(math.MinInt64)
	for _, m := range members {
		if m.Loaded > loaded || m.Loaded == loaded && m.Version > version {
			version, loaded = m.Version, m.Loaded
		}
	}
	return version
}

// union gives the largest partition count that anyone knows, for each topic that some member of
// the version announced. The leader's metadata may be older than another member's.
func union(members []Member, version string, counts map[string]int32) map[string]int32 {
	all := map[string]int32{}
	announced := map[string]bool{}
	for _, m := range members {
		for _, t := range m.Topics {
			announced[t] = announced[t] || m.Version == version
		}
	}
	add := func(topic string, n int32) {
		if announced[topic] && n > 0 {
			all[topic] = max(all[topic], n)
		}
	}
	for t, n := range counts {
		add(t, n)
	}
	for _, m := range members {
		for t, n := range m.Counts {
			add(t, n)
		}
		for _, p := range m.Owned {
			add(p.Topic, p.ID+1)
		}
	}
	return all
}

// group lists the shards in the order of their names.
func (b *balance) group(shard func(stream.Partition) string) []*shardClaim {
	by := map[string]*shardClaim{}
	for _, topic := range slices.Sorted(maps.Keys(b.counts)) {
		for id := range b.counts[topic] {
			p := stream.Partition{Topic: topic, ID: id}
			name := shard(p)
			s := by[name]
			if s == nil {
				s = &shardClaim{name: name, owner: map[stream.Partition]string{}, held: map[string]int{}}
				by[name] = s
			}
			if n := len(s.topics); n == 0 || s.topics[n-1] != topic {
				s.topics = append(s.topics, topic)
			}
			s.partitions = append(s.partitions, p)
		}
	}
	shards := make([]*shardClaim, 0, len(by))
	for _, name := range slices.Sorted(maps.Keys(by)) {
		shards = append(shards, by[name])
	}
	return shards
}

// claim notes who holds what. Of two claims, the one with the higher generation counts. Two
// claims of the same generation cancel each other.
func (b *balance) claim() {
	type claim struct {
		member     string
		generation int32
	}
	claims := map[stream.Partition]claim{}
	for _, m := range b.members {
		for _, p := range m.Owned {
			old, ok := claims[p]
			switch {
			case !ok || m.Generation > old.generation:
				claims[p] = claim{m.ID, m.Generation}
			case m.Generation == old.generation:
				claims[p] = claim{"", m.Generation}
			}
		}
	}
	for _, s := range b.shards {
		for _, p := range s.partitions {
			if c, ok := claims[p]; ok {
				s.owner[p] = c.member
				if c.member != "" {
					s.held[c.member]++
				}
			}
		}
	}
}

// choose gives each shard to the member that holds most of it. A shard that nobody holds goes to
// the member with the fewest partitions.
func (b *balance) choose() {
	for _, s := range b.shards {
		for _, m := range b.members {
			if n := s.held[m.ID]; n > 0 && b.takes(m, s) && (s.target == "" || n > s.held[s.target]) {
				s.target = m.ID
			}
		}
		b.load[s.target] += len(s.partitions)
	}
	for _, s := range b.shards {
		if s.target == "" {
			if m, ok := b.least(s); ok {
				s.target = m
				b.load[m] += len(s.partitions)
			}
		}
	}
}

// takes reports whether a member can get a shard: it does not stand by, and has announced every
// topic of the shard.
func (b *balance) takes(m Member, s *shardClaim) bool {
	if b.topics == nil {
		b.topics = map[string]map[string]bool{}
		for _, m := range b.members {
			set := map[string]bool{}
			for _, t := range m.Topics {
				set[t] = true
			}
			b.topics[m.ID] = set
		}
	}
	return m.Version == b.version && !slices.ContainsFunc(s.topics, func(t string) bool { return !b.topics[m.ID][t] })
}

// least is the member with the fewest partitions among those that can take s. Of several, it is the
// one that comes first.
func (b *balance) least(s *shardClaim) (string, bool) {
	best, found := "", false
	for _, m := range b.members {
		if b.takes(m, s) && (!found || b.load[m.ID] < b.load[best]) {
			best, found = m.ID, true
		}
	}
	return best, found
}

// move shifts shards to less loaded members as long as that evens the load, or gives the larger load
// to a member that comes first.
func (b *balance) move() {
	for moved := true; moved; {
		moved = false
		for _, s := range b.shards {
			to, ok := b.least(s)
			if !ok || s.target == "" {
				continue
			}
			n, more := len(s.partitions), b.load[s.target]-b.load[to]
			if more > n || more == n && b.rank[to] < b.rank[s.target] {
				b.load[s.target] -= n
				b.load[to] += n
				s.target = to
				moved = true
			}
		}
	}
}

// assign gives out the partitions that can be given out in this round.
func (b *balance) assign() Assignment {
	a := Assignment{Members: map[string][]stream.Partition{}, Counts: maps.Clone(b.counts), Version: b.version}
	for _, m := range b.members {
		a.Members[m.ID] = nil
	}
	for _, s := range b.shards {
		if s.target == "" {
			continue
		}
		alone := len(s.held) == 0 || len(s.held) == 1 && s.held[s.target] > 0
		for _, p := range s.partitions {
			owner, owned := s.owner[p]
			if owner == s.target || !owned && alone {
				a.Members[s.target] = append(a.Members[s.target], p)
			} else {
				a.Moving = true
			}
		}
	}
	return a
}
