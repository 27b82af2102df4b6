package member

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file finds other members that have our instance name.
//
// One that is there when this process starts is most likely its killed predecessor. The group would wait
// for it until its session times out, so it is removed. That does to it just what the timeout does: if it
// is alive after all, its commits are refused, and it joins again. Only a start removes members, so two
// live processes do not remove each other in turns.
//
// Two live processes fence each other's transactions. But brokers also fence a producer whose
// transaction has timed out, or whose id has expired.

// FindPredecessors notes the members that the first membership will remove. It is called as early as
// possible, since they cannot be found once a worker that was restarted at the same time has begun a
// rebalance.
func (p *Pipeline) FindPredecessors(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.Timing.Request())
	defer cancel()
	p.predecessors, _ = p.membersOfInstance(ctx)
}

// memberPoll is how often a membership looks whether the coordinator has given it a member id.
const memberPoll = 5 * time.Millisecond

// removePredecessors waits until the coordinator knows this member. A group that became empty would
// wait for group.initial.rebalance.delay.ms.
func (m *Membership) removePredecessors() {
	if len(m.predecessors) == 0 {
		return
	}
	for member := ""; member == ""; member, _ = m.tx.Client().GroupMetadata() {
		if cluster.Pause(m.ctx, memberPoll) != nil {
			return
		}
	}
	removed, err := m.Cluster.RemoveMembers(m.ctx, m.Group, m.predecessors)
	m.predecessors = nil
	switch {
	case removed > 0:
		m.Log.Info("removed an earlier process of this instance from the group", "instance", m.Instance)
	case err != nil && m.ctx.Err() == nil:
		m.Log.Warn("cannot remove an earlier process of this instance from the group: waiting until its session times out", "instance", m.Instance, "error", err)
	}
}

// HasDuplicate reports whether another process with our instance name is a member of the group. It waits
// for a rebalance.
func (p *Pipeline) HasDuplicate(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.Timing.Request()+p.Timing.Rebalance)
	defer cancel()
	for cluster.Pause(ctx, p.Timing.MetadataMin) == nil {
		if ids, ok := p.membersOfInstance(ctx); ok {
			return len(ids) > 0
		}
	}
	return false
}

// membersOfInstance returns the member ids of other processes with our instance name. ok is false if that is
// not known: brokers show what members have sent only while the group is stable.
func (p *Pipeline) membersOfInstance(ctx context.Context) (ids []string, ok bool) {
	members, ok := p.Cluster.Members(ctx, p.Group)
	for _, m := range members {
		if p.isOtherProcessOfInstance(m) {
			ids = append(ids, m.MemberID)
		}
	}
	return ids, ok
}

func (p *Pipeline) isOtherProcessOfInstance(m kadm.DescribedGroupMember) bool {
	join, ok := m.Join.AsConsumer()
	if !ok {
		return false
	}
	d, err := decodeUserData(join.UserData)
	return err == nil && d.Worker == p.Instance && d.Loaded != p.Loaded.UnixNano()
}
