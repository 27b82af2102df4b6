package member

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file finds other members of the consumer group that have our instance name, the name of this process.
//
// If there is such a member when this process starts, it is most likely our predecessor, which was killed. The group
// would wait for it until its session times out, so we remove it. That is safe, because it has the same effect as the
// timeout: if the process is alive after all, its commits are refused, and it joins again. Members are removed only at
// the start of a process, so two live processes do not remove each other in turns.
//
// Two live processes with one name share a transactional id, and so fence each other's transactions. But brokers also
// fence a producer whose transaction has timed out, or whose id has expired. HasDuplicate tells these cases apart.

// FindPredecessors notes the members that the first membership will remove. It should be called as early as possible,
// because they cannot be found once another worker, restarted at the same time, has begun a rebalance. If they are not
// found, the group merely waits for their timeout.
func (p *Pipeline) FindPredecessors(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, p.Timing.Request())
	defer cancel()
	p.predecessors, _ = p.membersOfInstance(ctx)
}

// memberPoll is how often a membership looks whether the coordinator has given it a member id.
const memberPoll = 5 * time.Millisecond

// removePredecessors removes the members that FindPredecessors has noted. It runs in the background, and tries once.
//
// It first waits until the coordinator knows this member. Otherwise the group could become empty, and an empty group
// delays its next rebalance by group.initial.rebalance.delay.ms.
func (m *Membership) removePredecessors() {
	if len(m.predecessors) == 0 {
		return
	}
	memberID := ""
	for memberID == "" {
		if err := cluster.Pause(m.ctx, memberPoll); err != nil {
			return // The membership has ended, and leaves the predecessors to the next one.
		}
		memberID, _ = m.tx.Client().GroupMetadata()
	}

	removed, err := m.Cluster.RemoveMembers(m.ctx, m.Group, m.predecessors)
	m.predecessors = nil
	switch {
	case removed > 0:
		m.Problems.Info("This worker has removed an earlier process of this instance from the consumer group.",
			"instance", m.Instance)
	case err != nil && m.ctx.Err() == nil:
		m.Problems.Mention(finding.Problem(finding.RestartDelayed,
			"Cannot remove an earlier process of instance %s from the consumer group: %s Its partitions will be "+
				"reassigned when its session times out.", m.Instance, words.Stop(err.Error())).
			With("instance", m.Instance, "error", err))
	}
}

// HasDuplicate reports whether another process with our instance name is a member of the group. That cannot be seen
// during a rebalance, so it keeps asking for as long as one may take. If it gets no answer by then, it returns false.
// The pipeline asks when it has been fenced twice within a minute, and stops if the answer is true.
func (p *Pipeline) HasDuplicate(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.Timing.Request()+p.Timing.Rebalance)
	defer cancel()
	for cluster.Pause(ctx, p.Timing.MetadataMin) == nil {
		memberIDs, known := p.membersOfInstance(ctx)
		if known {
			return len(memberIDs) > 0
		}
	}
	return false
}

// membersOfInstance returns the member ids of other processes with our instance name. known is false if that cannot be
// found out now, because brokers show what members have sent only while the group is stable.
func (p *Pipeline) membersOfInstance(ctx context.Context) (memberIDs []string, known bool) {
	members, known := p.Cluster.Members(ctx, p.Group)
	for _, described := range members {
		if p.isOtherProcessOfInstance(described) {
			memberIDs = append(memberIDs, described.MemberID)
		}
	}
	return memberIDs, known
}

// isOtherProcessOfInstance reports whether a member has joined with our instance name, but from another process. Each
// member sends the time at which it loaded its spec, and that tells the memberships of this process from the others.
// A reload gives a restarted pipeline another time, but only after the old pipeline has left the group.
func (p *Pipeline) isOtherProcessOfInstance(described kadm.DescribedGroupMember) bool {
	join, ok := described.Join.AsConsumer()
	if !ok {
		return false
	}
	data, err := decodeUserData(join.UserData)
	if err != nil {
		return false
	}
	return data.Worker == p.Instance && data.Loaded != p.Loaded.UnixNano()
}
