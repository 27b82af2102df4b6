package cluster

import (
	"context"
	"time"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kgo"
)

// leaderLimit limits the wait for the leaders of created topics.
const leaderLimit = 10 * time.Second

// AwaitLeaders waits until the brokers lead the partitions of created topics. They do
// so a moment after they report the topics: 5 ms a partition on a slow disk. Without
// this wait, the client would notice it in the first transaction, and would look for
// other leaders meanwhile.
func (c *Client) AwaitLeaders(ctx context.Context, names []string) {
	ctx, cancel := context.WithTimeout(ctx, leaderLimit)
	defer cancel()
	wait := connect.Backoff{Least: 10 * time.Millisecond, Most: 100 * time.Millisecond}
	for len(names) > 0 && ctx.Err() == nil {
		if c.led(ctx, names) {
			return
		}
		wait.Sleep(ctx)
	}
}

// led reports whether the leader of each partition answers as its leader. The client
// remembers for a while that a topic did not exist, so the first request tells it that
// the topics exist now. Leaders are asked one by one: if some are not ready, the client
// would retry them by itself, later each time.
func (c *Client) led(ctx context.Context, names []string) bool {
	missing, errs := c.Missing(ctx, names)
	if len(missing)+len(errs) > 0 {
		return false
	}
	list, err := c.admin.ListTopics(ctx, names...)
	if err != nil {
		return false
	}
	at := map[int32]map[stream.Partition]int64{} // by leader
	for _, d := range list {
		if d.Err != nil || len(d.Partitions) == 0 {
			return false
		}
		for _, p := range d.Partitions {
			if at[p.Leader] == nil {
				at[p.Leader] = map[stream.Partition]int64{}
			}
			at[p.Leader][stream.Partition{Topic: d.Topic, ID: p.Partition}] = atEnd
		}
	}
	for leader, ids := range at {
		if !leads(ctx, c.client.Broker(int(leader)), ids) {
			return false
		}
	}
	return true
}

// leads reports whether a broker lists the offsets of the partitions.
func leads(ctx context.Context, broker *kgo.Broker, at map[stream.Partition]int64) bool {
	resp, err := offsetsRequest(readUncommitted, at).RequestWith(ctx, broker)
	if err != nil {
		return false
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if p.ErrorCode != 0 {
				return false
			}
		}
	}
	return true
}
