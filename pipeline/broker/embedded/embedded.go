// Package embedded runs a Kafka broker and two schema registries inside the process, for development and tests. They
// listen on 127.0.0.1 only. The commands demo and dev use them, and so do bench and the tests unless they are given a
// real Kafka. Start returns a Cluster, which has the addresses and must be closed.
//
// The broker is franz-go's kfake, which implements the Kafka protocol including consumer groups and transactions. It is
// not meant for production. Unlike Kafka, it does not create topics automatically, and it makes a commit visible
// immediately. Other differences, which could hide a bug from the tests, are corrected in likeness.go.
//
// The registries, one for sources and one for sinks, implement Confluent's API. They store Protobuf and JSON Schema
// without checking them. They reject an invalid Avro schema with error code 42201, and an incompatible one with 409.
// Compatibility is checked at the level of the subject, which is BACKWARD by default.
//
// If Options.Dir is set, the broker and the registries keep their data in that folder. Only one process at a time may
// use the folder.
package embedded

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kversion"
)

// minSession is the shortest session timeout that a consumer group may ask for. It
// is so short that a test need not wait long for a dead member.
const minSession = 100 * time.Millisecond

// Options say where a cluster listens and what it keeps. The zero value is one
// broker in memory, on free ports.
type Options struct {
	Dir                string // folder for the data, created if needed; "": in memory
	Brokers            int    // 0: one
	KafkaPort          int    // port of the first broker; the others use the next ones; 0: any
	SourceRegistryPort int    // 0: any
	SinkRegistryPort   int    // 0: any
	Version            string // of Kafka, such as "2.8": newer requests are refused; "": the newest
	AutoCreate         bool   // a producer that asks for a topic gets it, as with Kafka's auto.create.topics.enable
	// Broker has further options of the broker for tests: TLS, users, permissions. Since they may turn on TLS, the broker
	// then does not close connections that begin like TLS or HTTP.
	Broker []kfake.Opt
}

// Cluster is a running broker and its registries.
type Cluster struct {
	fake         *kfake.Cluster
	brokers      []string
	source, sink *server
}

// Start starts a cluster. The caller must close it.
func Start(o Options) (*Cluster, error) {
	c := &Cluster{}
	if err := c.start(o); err != nil {
		return nil, errors.Join(fmt.Errorf("embedded cluster: %w", err), c.Close())
	}
	return c, nil
}

func (c *Cluster) start(o Options) (err error) {
	if o.Dir != "" {
		if err := os.MkdirAll(o.Dir, 0o755); err != nil {
			return err
		}
	}
	if c.source, err = startRegistry(o.SourceRegistryPort, o.Dir, "source-registry.json"); err != nil {
		return err
	}
	if c.sink, err = startRegistry(o.SinkRegistryPort, o.Dir, "sink-registry.json"); err != nil {
		return err
	}
	opts, versions := o.kafka(), kversion.Stable()
	if o.Version != "" {
		versions = kversion.FromString("v" + o.Version)
		if versions == nil {
			return fmt.Errorf("unknown Kafka version %q; expected a version such as 2.8", o.Version)
		}
		opts = append(opts, kfake.MaxVersions(versions))
	}
	if c.fake, err = kfake.NewCluster(opts...); err != nil {
		return err
	}
	answerAsKafka(c.fake, versions)
	c.brokers = c.fake.ListenAddrs()
	return nil
}

// kafka returns the broker's options. The broker listens on 127.0.0.1 by default.
func (o Options) kafka() []kfake.Opt {
	n := max(o.Brokers, 1)
	opts := []kfake.Opt{
		kfake.NumBrokers(n),
		kfake.ClusterID("aggrun-embedded"),
		kfake.DefaultNumPartitions(1),
		kfake.GroupMinSessionTimeout(minSession),
	}
	if o.KafkaPort != 0 {
		ports := make([]int, n)
		for i := range ports {
			ports[i] = o.KafkaPort + i
		}
		opts = append(opts, kfake.Ports(ports...))
	}
	if o.AutoCreate {
		opts = append(opts, kfake.AllowAutoTopicCreation())
	}
	if o.Dir != "" {
		opts = append(opts, kfake.DataDir(filepath.Join(o.Dir, "kafka")))
	}
	if len(o.Broker) == 0 { // Further options may turn on TLS, which kfake puts on top of the listener.
		opts = append(opts, kfake.ListenFn(listenPlaintext))
	}
	return append(opts, o.Broker...)
}

// Brokers returns the brokers' addresses, host:port.
func (c *Cluster) Brokers() []string { return c.brokers }

// SourceRegistry returns the URL of the registry of source schemas.
func (c *Cluster) SourceRegistry() string { return c.source.url }

// SinkRegistry returns the URL of the registry of sink schemas.
func (c *Cluster) SinkRegistry() string { return c.sink.url }

// Fake returns the broker itself, so that tests can inject faults.
func (c *Cluster) Fake() *kfake.Cluster { return c.fake }

// Close stops everything. After it, the data in Dir is complete.
func (c *Cluster) Close() error {
	err := errors.Join(c.source.close(), c.sink.close())
	if c.fake != nil {
		c.fake.Close()
	}
	return err
}
