package cluster

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

// This file explains why a small cluster has no coordinator. Brokers create their internal topics for offsets and
// transactions when a client first needs them, by default with three replicas. If there are fewer brokers than that,
// they answer COORDINATOR_NOT_AVAILABLE for ever, which is also what they answer for a moment during a failover.

// coordinatorPatience is how long a request for offsets is repeated while the brokers have no coordinator.
const coordinatorPatience = 20 * time.Second

const (
	offsetReplicas      = "offsets.topic.replication.factor"
	transactionReplicas = "transaction.state.log.replication.factor"
	// TransactionSettings names the settings that a small cluster has to lower before it can run transactions.
	TransactionSettings = transactionReplicas + " and transaction.state.log.min.isr"
)

// ExplainNoCoordinator adds to COORDINATOR_NOT_AVAILABLE which settings of the brokers may cause it. It returns other
// errors as they are.
func ExplainNoCoordinator(err error, settings string) error {
	if !errors.Is(err, kerr.CoordinatorNotAvailable) {
		return err
	}
	return fmt.Errorf("%w If this is a new cluster with fewer than three brokers, set their %s to 1, and restart them", err, settings)
}

// TransactionReplicas returns how many replicas the brokers want for the topic of transactions that they have yet
// to create, and how many brokers there are. Both are 0 if that topic exists, or if the brokers do not tell us.
func TransactionReplicas(ctx context.Context, c *Client) (wanted, brokers int) {
	const topic = "__transaction_state"
	missing, _ := c.Missing(ctx, []string{topic})
	if !errors.Is(missing[topic], kerr.UnknownTopicOrPartition) {
		return 0, 0
	}
	metadata, err := c.admin.BrokerMetadata(ctx)
	if err != nil || len(metadata.Brokers) == 0 {
		return 0, 0
	}
	described, _ := c.admin.DescribeBrokerConfigs(ctx, metadata.Brokers[0].NodeID) // A refusal has no settings.
	for _, broker := range described {
		for _, setting := range broker.Configs {
			if n, err := strconv.Atoi(setting.MaybeValue()); setting.Key == transactionReplicas && err == nil {
				return n, len(metadata.Brokers)
			}
		}
	}
	return 0, 0
}
