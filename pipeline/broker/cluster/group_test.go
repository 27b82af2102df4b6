package cluster

import "testing"

// From version 6 of DescribeGroups on, brokers answer with GROUP_ID_NOT_FOUND instead of an empty group.
func TestUnknownGroupIsKnownToHaveNoMembers(t *testing.T) {
	w := newWorld(t)
	if members, ok := w.client.Members(t.Context(), "unknown"); len(members) > 0 || !ok {
		t.Errorf("got %v, %t", members, ok)
	}
}
