package cluster

import (
	"cmp"
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
)

// HasMembers reports whether a consumer group has any members. A group that does not exist has none.
func (c *Client) HasMembers(ctx context.Context, group string) (bool, error) {
	described, err := c.admin.DescribeGroups(ctx, group)
	err = cmp.Or(err, described[group].Err)
	if errors.Is(err, kerr.GroupIDNotFound) {
		return false, nil
	}
	return len(described[group].Members) > 0, err
}
