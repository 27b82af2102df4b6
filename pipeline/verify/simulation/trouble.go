package simulation

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/assign"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// tear tears a shard: it gives a partition that nobody holds to a member that does not
// get the rest of the shard. A leader with another balancer may do this.
func (g *group) tear(plan assign.Assignment, said []assign.Member) {
	if len(said) < 2 || !g.w.lasts(tear) {
		return
	}
	for i, from := range said {
		ids := plan.Members[from.ID]
		for k, id := range ids {
			shared := slices.ContainsFunc(ids, func(o stream.Partition) bool {
				return o != id && g.w.plan.Shard(o) == g.w.plan.Shard(id)
			})
			to := said[(i+1)%len(said)]
			if shared && !owned(said, id) && slices.Contains(to.Topics, id.Topic) {
				plan.Members[from.ID] = slices.Delete(slices.Clone(ids), k, k+1)
				plan.Members[to.ID] = append(plan.Members[to.ID], id)
				g.w.reached[shardTorn]++
				g.w.logf("group: %v torn from %s to %s", id, from.ID, to.ID)
				return
			}
		}
	}
}

// withhold assigns a shard to nobody in this round, during a storm.
func (g *group) withhold(plan assign.Assignment, said []assign.Member) {
	g.withheld = false
	if !g.w.lasts(storm) || g.w.chance(50) {
		return
	}
	g.withheld = true
	shard := g.w.plan.Shard(g.w.script.sources[g.w.IntN(len(g.w.script.sources))].id)
	for _, m := range said {
		plan.Members[m.ID] = slices.DeleteFunc(slices.Clone(plan.Members[m.ID]), func(id stream.Partition) bool { return g.w.plan.Shard(id) == shard })
	}
}

// blow makes members join again and again during a storm.
func (g *group) blow() {
	if g.w.over {
		return
	}
	if (g.withheld || g.w.lasts(storm)) && len(g.members) > 0 {
		g.w.reached[stormed]++
		if s := g.members[g.w.IntN(len(g.members))].s; !s.joining && !s.dead && s.frozen() == 0 {
			s.rejoin()
		}
	}
	g.w.after(g.w.between(20*ms, 400*ms), g.blow)
}

func owned(said []assign.Member, id stream.Partition) bool {
	return slices.ContainsFunc(said, func(m assign.Member) bool { return slices.Contains(m.Owned, id) })
}
