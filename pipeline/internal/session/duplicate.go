package session

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/cluster"
	"github.com/twmb/franz-go/pkg/kadm"
)

// This file finds another process that runs with the same instance name. The two fence each other.
// But brokers also fence a producer whose transaction has timed out, or whose id has expired.

// HasDuplicate reports whether another process with our instance name is a member of the group. Brokers
// show what members have sent only while the group is stable, so it waits for a rebalance.
func (p *Pipeline) HasDuplicate(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, p.Timing.Session+p.Timing.Rebalance)
	defer cancel()
	for cluster.Pause(ctx, p.Timing.MetadataMin) == nil {
		if members, ok := p.Cluster.Members(ctx, p.Group); ok {
			return slices.ContainsFunc(members, p.isDuplicate)
		}
	}
	return false
}

func (p *Pipeline) isDuplicate(m kadm.DescribedGroupMember) bool {
	join, ok := m.Join.AsConsumer()
	if !ok {
		return false
	}
	d, err := decodeUserData(join.UserData)
	return err == nil && d.Worker == p.Instance && d.Loaded != p.Loaded.UnixNano()
}
