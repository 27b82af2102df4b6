// Package cluster answers questions about a Kafka cluster and its schema registries, for workers, backfills and the
// checks. It reads metadata (topics.go), topic configurations (settings.go), log offsets (logs.go), committed offsets
// (group.go), the last records of topics (tails.go) and schemas (schemas.go). What to do with the answers is up to the
// caller.
//
// The package produces no records and joins no consumer group. Only three of its requests change anything. With
// Client.Create, a worker creates its topics. With Client.RemoveMembers, a restarted worker removes its predecessor from
// the group, and with Client.CommitPlain, an export shows how far it has come.
//
// Begin with Client. One Client serves all pipelines of a process and asks about many topics in each request, so that
// hundreds of pipelines send no more requests than one. Unlike kadm, it still returns the answers for the other topics
// when one topic has an error.
package cluster

import (
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// Client reads a cluster. Several goroutines can use it at once.
type Client struct {
	client  *kgo.Client
	admin   *kadm.Client
	options []kgo.Opt
	retry   time.Duration
	limit   time.Duration
	ends    *ends
	lags    sync.Map // of compacted topics, by name (compacted.go)
	holes   sync.Map // the last known hole of compacted logs, by partition (holes.go)
	pauses  readPauses

	listing chan struct{}     // held by the goroutine that asks for the topics or reads the fields below
	topics  kadm.TopicDetails // must not be changed
	failed  error             // the error, if there are no topics
	listed  time.Time         // when the topics were asked for
}

// Config is what a Client needs beside its connection.
type Config struct {
	Options []kgo.Opt     // of the clients that it makes to read records, with the brokers
	Retry   time.Duration // the longest pause before a coordinator that is not ready is asked again
	Limit   time.Duration // of a request for a caller that has no context
}

// New returns a Client that sends its requests through client.
func New(client *kgo.Client, cfg Config) *Client {
	c := &Client{
		client: client, admin: kadm.NewClient(client), retry: cfg.Retry, limit: cfg.Limit,
		listing: make(chan struct{}, 1),
	}
	c.options = append(slices.Clip(cfg.Options), c.WatchQuota())
	c.ends = newEnds(c)
	return c
}
