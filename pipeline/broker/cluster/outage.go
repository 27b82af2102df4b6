package cluster

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/aggrun/aggrun/internal/retry"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// BrokersDown names the brokers that are down, as in "2 at kafka-2:9092". It fails if no broker describes the cluster.
//
// The controllers remove a dead broker from the metadata, where only its id remains among the replicas. That is normal
// during a rolling restart, and lasts for ever if a broker was retired without a reassignment. Such an id therefore counts
// only if a partition of the given topics has lost most of its replicas. If the controllers have lost their majority too,
// the metadata no longer changes, so each broker that it lists is asked whether it is there.
func BrokersDown(ctx context.Context, c *Client, topics []string) ([]string, error) {
	req := metadataRequest(topics)
	if len(topics) == 0 {
		req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics.
	}
	metadata, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	var down []string
	for _, topic := range metadata.Topics {
		for _, partition := range topic.Partitions {
			var gone []string
			for _, replica := range partition.Replicas {
				if !slices.ContainsFunc(metadata.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == replica }) {
					gone = append(gone, fmt.Sprint(replica))
				}
			}
			if 2*len(gone) > len(partition.Replicas) {
				down = append(down, gone...)
			}
		}
	}

	var mu sync.Mutex
	Each(metadata.Brokers, func(broker kmsg.MetadataResponseBroker) {
		limited, cancel := context.WithTimeout(ctx, c.limit)
		defer cancel()
		_, err := c.client.Broker(int(broker.NodeID)).RetriableRequest(limited, kmsg.NewPtrApiVersionsRequest())
		if retry.IsOutage(err) {
			mu.Lock()
			defer mu.Unlock()
			down = append(down, fmt.Sprintf("%d at %s", broker.NodeID, net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))))
		}
	})
	slices.Sort(down)
	return slices.Compact(down), nil
}
