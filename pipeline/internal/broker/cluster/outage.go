package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/url"
	"slices"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// IsOutage reports whether brokers that are down can cause an error, unlike a refusal or a failure of a registry.
func IsOutage(err error) bool {
	if errors.As(err, new(*url.Error)) {
		return false
	}
	return kerr.IsRetriable(err) || kgo.IsRetryableBrokerErr(err) || errors.As(err, new(net.Error))
}

// BrokersDown names the brokers that are down, as in "2 at kafka-2:9092". It fails if no broker describes the cluster.
//
// The controllers remove a dead broker from the metadata, where only its id remains among the replicas. If they have
// lost their majority too, the metadata no longer changes, so each broker that it lists is asked whether it is there.
func BrokersDown(ctx context.Context, c *Client) ([]string, error) {
	metadata, err := c.admin.Metadata(ctx)
	if err != nil {
		return nil, err
	}
	var down []string
	listed := metadata.Brokers.NodeIDs()
	for _, topic := range metadata.Topics {
		for _, partition := range topic.Partitions {
			for _, replica := range partition.Replicas {
				if !slices.Contains(listed, replica) {
					down = append(down, fmt.Sprint(replica))
				}
			}
		}
	}

	var mu sync.Mutex
	Each(metadata.Brokers, func(broker kgo.BrokerMetadata) {
		limited, cancel := context.WithTimeout(ctx, c.limit)
		defer cancel()
		_, err := c.client.Broker(int(broker.NodeID)).RetriableRequest(limited, kmsg.NewPtrApiVersionsRequest())
		if IsOutage(err) {
			mu.Lock()
			defer mu.Unlock()
			down = append(down, fmt.Sprintf("%d at %s", broker.NodeID, net.JoinHostPort(broker.Host, strconv.Itoa(int(broker.Port)))))
		}
	})
	slices.Sort(down)
	return slices.Compact(down), nil
}
