// Package testcluster provides a test with a Kafka cluster and two schema registries:
//
//	c := testcluster.New(t)
//	topic := c.CreateTopic(t, "source", 4)
//
// The cluster is a real one if AGGRUN_TEST_BROKERS, AGGRUN_TEST_SOURCE_REGISTRY and AGGRUN_TEST_SINK_REGISTRY are set.
// Otherwise each test gets an embedded cluster of its own, and AGGRUN_TEST_EMBEDDED_VERSION can name the Kafka version
// whose protocol it speaks. NewSecure provides a cluster that authenticates clients and checks ACLs.
//
// Write each test so that it works on both. A real cluster is shared and outlives the test, so every name that the test
// creates must begin with c.Prefix. A real broker may also take a moment to show a change, so wait for the change with
// Eventually.
package testcluster

import (
	"context"
	"crypto/rand"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/internal/benchmark/cleanup"
	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// Cluster has the addresses of a test's Kafka and registries.
type Cluster struct {
	Brokers                      []string          // host:port
	SourceRegistry, SinkRegistry string            // URLs
	Real                         bool              // it is not embedded
	Prefix                       string            // start of the names of this test's topics, groups and subjects
	Embedded                     *embedded.Cluster // nil when Real
	Options                      []kgo.Opt         // of the administrator's clients
}

// patience is how long a real broker may take for an operation.
const patience = 30 * time.Second

// embeddedVersion names the variable with the Kafka version whose protocol embedded
// brokers speak.
const embeddedVersion = "AGGRUN_TEST_EMBEDDED_VERSION"

var variables = []string{"AGGRUN_TEST_BROKERS", "AGGRUN_TEST_SOURCE_REGISTRY", "AGGRUN_TEST_SINK_REGISTRY"}

// New returns a cluster that exists until the test ends. On a real cluster, topics
// that begin with Prefix are then deleted, unless the test failed.
func New(t testing.TB) *Cluster {
	t.Helper()
	c := &Cluster{Prefix: prefix(t)}
	values, missing := environment()
	switch {
	case len(missing) == 0:
		c.Brokers, c.SourceRegistry, c.SinkRegistry = strings.Split(values[0], ","), values[1], values[2]
		c.Real = true
		t.Cleanup(func() { c.clean(t) })
	case len(missing) == len(variables):
		c.start(t, embedded.Options{})
	default:
		t.Fatalf("set all of %s or none: %s missing", strings.Join(variables, ", "), strings.Join(missing, ", "))
	}
	return c
}

func environment() (values, missing []string) {
	for _, name := range variables {
		value := os.Getenv(name)
		values = append(values, value)
		if value == "" {
			missing = append(missing, name)
		}
	}
	return values, missing
}

func (c *Cluster) start(t testing.TB, o embedded.Options) {
	t.Helper()
	if o.Version == "" {
		o.Version = os.Getenv(embeddedVersion)
	}
	e, err := embedded.Start(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := e.Close(); err != nil {
			t.Error(err)
		}
	})
	c.Embedded = e
	c.Brokers, c.SourceRegistry, c.SinkRegistry = e.Brokers(), e.SourceRegistry(), e.SinkRegistry()
}

// prefix returns the test's name and a random word, in characters that are valid in
// a topic's name.
func prefix(t testing.TB) string {
	name := strings.Map(func(r rune) rune {
		switch {
		case 'a' <= r && r <= 'z', '0' <= r && r <= '9':
			return r
		case 'A' <= r && r <= 'Z':
			return r + 'a' - 'A'
		}
		return '-'
	}, t.Name())
	return name[:min(len(name), 60)] + "-" + strings.ToLower(rand.Text()[:8]) + "-"
}

// Client returns a client with opts that is connected to the brokers until the test
// ends.
func (c *Cluster) Client(t testing.TB, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(slices.Concat([]kgo.Opt{
		kgo.SeedBrokers(c.Brokers...),
		kgo.MetadataMinAge(50 * time.Millisecond), // otherwise a new leader is noticed only after 5 s
	}, c.Options, opts)...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// CreateTopic creates the topic Prefix+name, which keeps records of any age. It
// returns the topic's name once every partition has a leader.
func (c *Cluster) CreateTopic(t testing.TB, name string, partitions int32) string {
	t.Helper()
	return c.CreateTopicWith(t, name, partitions, nil)
}

// CreateTopicWith does the same as CreateTopic, with more settings.
func (c *Cluster) CreateTopicWith(t testing.TB, name string, partitions int32, settings map[string]string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	topic := c.Prefix + name
	configs := map[string]*string{"retention.ms": new("-1")}
	for key, value := range settings {
		configs[key] = &value
	}
	admin := kadm.NewClient(c.Client(t))
	_, err := admin.CreateTopic(ctx, partitions, -1, configs, topic)
	if err != nil {
		t.Fatalf("topic %s: %v", topic, err)
	}
	Eventually(t, func() bool {
		topics, err := admin.ListTopics(ctx, topic)
		return err == nil && topics.Error() == nil && led(topics[topic], int(partitions))
	})
	return topic
}

func led(topic kadm.TopicDetail, partitions int) bool {
	for _, p := range topic.Partitions {
		if p.Err != nil || p.Leader < 0 {
			return false
		}
	}
	return len(topic.Partitions) == partitions
}

// Eventually waits for something that a real broker shows only after a moment. If
// that takes too long, the test fails.
func Eventually(t testing.TB, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("not so after %s", patience)
		}
	}
}

// clean deletes the test's topics from a real cluster.
func (c *Cluster) clean(t testing.TB) {
	if t.Failed() {
		return
	}
	cl, err := kgo.NewClient(kgo.SeedBrokers(c.Brokers...))
	if err != nil {
		t.Error(err)
		return
	}
	defer cl.Close()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	isOwn := func(name string) bool { return strings.HasPrefix(name, c.Prefix) }
	if _, err := cleanup.Topics(ctx, kadm.NewClient(cl), isOwn); err != nil {
		t.Error(err)
	}
}
