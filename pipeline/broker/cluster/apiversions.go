package cluster

import (
	"context"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file refuses brokers with which a window could be written twice. Many services speak Kafka's
// protocol, and not all of them have transactions.

// needed are the requests of a transaction that reads and writes, each in the first version that
// protects it from a worker that wakes up late (KIP-447). That is Kafka 2.5.
var needed = []struct {
	key     kmsg.Key
	version int16
}{
	{kmsg.InitProducerID, 0}, {kmsg.AddPartitionsToTxn, 0}, {kmsg.AddOffsetsToTxn, 0}, {kmsg.EndTxn, 0},
	{kmsg.TxnOffsetCommit, 3}, // has the member and the generation
	{kmsg.OffsetFetch, 7},     // leaves out offsets that are pending
}

// CheckVersions returns a Stop if the brokers lack something that every pipeline needs. If they do not say,
// it returns another error.
func (c *Client) CheckVersions(ctx context.Context) error {
	brokers, err := c.admin.ApiVersions(ctx)
	if err != nil {
		return err
	}
	err = errNoAnswer
	for _, b := range brokers.Sorted() {
		if err != nil {
			err = b.Err // one answer is enough
		}
		if missing, old := lacks(b); b.Err == nil && len(missing) > 0 {
			return stream.Stopf("the brokers do not support transactions (%s), which aggrun needs to write each "+
				"window exactly once. Use Apache Kafka 2.5 or later, or a service with transactions "+
				"(docs/operations/connecting.md lists some)", strings.Join(missing, ", "))
		} else if b.Err == nil && old {
			return stream.Stopf("broker %d is older than Apache Kafka 2.5, so a worker that resumes after a long "+
				"pause could write a window twice. Upgrade the brokers to 2.5 or later", b.NodeID)
		}
	}
	return err
}

// lacks returns the needed requests that a broker does not know, and whether it knows one of them only
// in an older version.
func lacks(b kadm.BrokerApiVersions) (missing []string, old bool) {
	for _, n := range needed {
		version, ok := b.KeyMaxVersion(int16(n.key))
		if !ok {
			missing = append(missing, "no "+n.key.Name())
		}
		old = old || ok && version < n.version
	}
	return missing, old
}
