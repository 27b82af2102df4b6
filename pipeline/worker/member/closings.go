package member

import (
	"context"
	"errors"
	"fmt"
	"os"
	"sync"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/problems"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file notices a broker that keeps closing the connection instead of answering a write. Some services and proxies
// refuse a large request in that way. kgo sends the request again without a word, until the transaction has timed out,
// and the only error is then that the producer's epoch is old.

const (
	// mostClosings is how often one broker may close the connection during a transaction before we report it. A restart
	// of the broker closes it once.
	mostClosings = 2
	// sameClosing is the time within which failed requests count as one closing, since all that are under way fail with
	// their connection. kgo waits longer than this before it tries again.
	sameClosing = 100 * time.Millisecond
)

// closings counts how often brokers have closed the connection of a produce request in the current transaction. kgo's
// goroutines call the hook, and the worker's goroutine calls the other methods.
type closings struct {
	problems *problems.Board

	mu       sync.Mutex
	byBroker map[int32]brokerClosings // by node id
	cause    error                    // describes the closings once there are too many; otherwise nil
}

type brokerClosings struct {
	count   int
	lastAt  time.Time
	largest int // the most bytes that were sent of any of these requests
}

// begin forgets the closings of the previous transaction.
func (c *closings) begin() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.byBroker = nil
	c.cause = nil
}

// OnBrokerE2E implements kgo.HookBrokerE2E.
func (c *closings) OnBrokerE2E(broker kgo.BrokerMetadata, key int16, e2e kgo.BrokerE2E) {
	err := e2e.Err()
	if key != int16(kmsg.Produce) || err == nil {
		return
	}
	weGaveUp := errors.Is(err, context.Canceled) || errors.Is(err, kgo.ErrClientClosed) || errors.Is(err, os.ErrDeadlineExceeded)
	if weGaveUp {
		return
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	b := c.byBroker[broker.NodeID]
	if time.Since(b.lastAt) >= sameClosing {
		b.count++
		b.lastAt = time.Now()
	}
	b.largest = max(b.largest, e2e.BytesWritten)
	if c.byBroker == nil {
		c.byBroker = map[int32]brokerClosings{}
	}
	c.byBroker[broker.NodeID] = b
	if b.count <= mostClosings {
		return
	}
	c.cause = fmt.Errorf("broker %d keeps closing the connection instead of answering writes of up to %s",
		broker.NodeID, words.Plural(b.largest, "byte"))
	c.problems.Observe(finding.Problem(finding.WritesFailing,
		"Cannot write to Kafka: %v. The pipeline is paused, and will retry.", c.cause).
		Do("Check the network, and whether the service or a proxy limits the size of requests. It has to accept "+
			"requests of %s, and larger ones if a single result is larger.", words.Plural(cluster.MaxRequest, "byte")).
		With("error", err))
}

// explain returns the error with which a transaction has ended. If the transaction has timed out while connections kept
// closing, it returns that cause in place of the broker's complaint about the producer.
func (c *closings) explain(err error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.cause == nil || !retry.Fenced.Has(err) {
		return err
	}
	return fmt.Errorf("a transaction has timed out, because %w", c.cause)
}
