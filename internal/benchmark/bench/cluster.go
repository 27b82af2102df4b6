package bench

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/internal/benchmark/cleanup"
	"github.com/aggrun/aggrun/internal/newtopics"
	"github.com/aggrun/aggrun/spec"
)

// Cluster is the cluster on which the bench measures. Plain JSON needs no
// registries.
type Cluster struct {
	Brokers []string `json:"brokers"`
	Source  string   `json:"source_registry"` // URL
	Sink    string   `json:"sink_registry"`   // URL

	// Each process gets its logins from its own flags, so that no job holds a secret.
	Embedded bool                         `json:"embedded"` // it needs none
	Kafka    *connect.Cluster             `json:"-"`        // nil: only the addresses are used
	Access   map[string]*connect.Registry `json:"-"`        // by spec.SourceRegistry and spec.SinkRegistry
}

// client returns a client of the brokers.
func (c Cluster) client(options ...kgo.Opt) (*kgo.Client, error) {
	return kgo.NewClient(append(cmp.Or(c.Kafka, &connect.Cluster{Brokers: c.Brokers}).Options(), options...)...)
}

// registry returns a client of a registry.
func (c Cluster) registry(name, url string) (*sr.Client, error) {
	transport := cmp.Or(c.Access[name], connect.Open(name, url)).Transport(http.DefaultTransport.(*http.Transport).Clone())
	return sr.NewClient(sr.URLs(strings.TrimSuffix(url, "/")), sr.UserAgent("aggrun"), sr.HTTPClient(&http.Client{Timeout: patience, Transport: transport}))
}

// patience bounds how long a cluster or a registry may take to answer.
const patience = 30 * time.Second

// topicConfig is the configuration of all topics of a bench. Records are kept for
// ever, because they are old. Files are deleted soon after their topic. By default
// brokers wait a minute, and would delete the files of one work while they measure
// another.
func topicConfig() map[string]string {
	return map[string]string{"retention.ms": "-1", "cleanup.policy": "delete", "file.delete.delay.ms": "1000"}
}

// prepare creates the topics and registers their schemas. It returns the ids of the
// schemas.
func (c Cluster) prepare(ctx context.Context, l Load, topics []string) ([]int32, error) {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	client, err := c.client(kgo.MetadataMinAge(100 * time.Millisecond))
	if err != nil {
		return nil, err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	config := map[string]*string{}
	for k, v := range topicConfig() {
		config[k] = &v
	}
	made, err := admin.CreateTopics(ctx, int32(l.Partitions), -1, config, topics...)
	if err == nil {
		err = made.Error()
	}
	if err != nil {
		return nil, fmt.Errorf("cannot create topics: %w", err)
	}
	if err := newtopics.Await(ctx, admin, topics); err != nil {
		return nil, err
	}
	ids := make([]int32, len(topics))
	if l.format().Schemaless() {
		return ids, nil
	}
	registry, err := c.registry(spec.SourceRegistry, c.Source)
	if err != nil {
		return nil, err
	}
	for i, topic := range topics {
		s, err := registry.CreateSchema(ctx, topic+"-value", l.registered())
		if err != nil {
			return nil, fmt.Errorf("cannot register subject %s-value: %w", topic, err)
		}
		ids[i] = int32(s.ID)
	}
	return ids, nil
}

// clear removes the topics, groups and subjects whose names begin with a bench's
// own name: those that it created, and those of its pipelines. It has a time limit
// of its own, because the bench may have been interrupted.
func (c Cluster) clear(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), 2*patience)
	defer cancel()
	err := errors.Join(c.clearBroker(ctx, name), c.clearSubjects(ctx, spec.SourceRegistry, c.Source, name))
	if c.Sink != c.Source {
		err = errors.Join(err, c.clearSubjects(ctx, spec.SinkRegistry, c.Sink, name))
	}
	if err != nil {
		return fmt.Errorf("cannot remove the topics and schemas that begin with %s: %w", name, err)
	}
	return nil
}

func (c Cluster) clearBroker(ctx context.Context, name string) error {
	client, err := c.client()
	if err != nil {
		return err
	}
	defer client.Close()
	admin := kadm.NewClient(client)
	if _, err := cleanup.Topics(ctx, admin, ownedBy(name)); err != nil {
		return err
	}
	return cleanup.Groups(ctx, admin, ownedBy(name))
}

func (c Cluster) clearSubjects(ctx context.Context, registry, url, name string) error {
	if url == "" {
		return nil
	}
	client, err := c.registry(registry, url)
	if err != nil {
		return err
	}
	return cleanup.Subjects(ctx, client, ownedBy(name))
}

// ownedBy recognises the names that begin with that of a bench. State topics are named after their groups.
func ownedBy(bench string) func(string) bool {
	return func(name string) bool { return strings.HasPrefix(strings.TrimPrefix(name, "aggrun-state."), bench) }
}
