package initspec

// This file reads the last records of a topic, or says why it cannot be a source.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
	"github.com/aggrun/aggrun/pipeline/format/registry"
	"github.com/aggrun/aggrun/spec"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

// The size of a sample.
const (
	sampleRecords = 500
	sampleBytes   = 8 << 20
)

// Sample is the last records of a topic, as plain data.
type Sample struct {
	Export string // the table that the proposed spec should export to, or ""

	topic     string
	taken     time.Time
	retention time.Duration // 0: for ever
	encoding
	schemas    []*format.Schema
	order      map[string]int // of the fields, by the names of their paths
	rows       []row          // in the order of offsets within each partition
	records    int
	unreadable int // records of another encoding, or of none
}

// row is a record, or one of several objects in it.
type row struct {
	of     *kgo.Record
	value  any
	recent bool // every check of startup looks at its record
}

// Registries returns the registry with a name, or nil if it is not given.
type Registries func(name string) (*registry.Client, error)

// Read samples a topic.
func Read(ctx context.Context, c *cluster.Client, registries Registries, topic string) (*Sample, error) {
	if err := exists(ctx, c, topic); err != nil {
		return nil, err
	}
	settings := c.Settings(ctx, []string{topic})[topic]
	if settings.Err != nil {
		return nil, settings.Err
	}
	if settings.Compacted() && settings.Lag() == 0 {
		return nil, fmt.Errorf("topic %s is compacted (cleanup.policy=%s) with no compaction lag, so it cannot be a "+
			"source. After a restart, aggrun rereads the records of open windows, and compaction may have removed "+
			"them. Set its min.compaction.lag.ms, or use a topic with cleanup.policy=delete, which is the only way on "+
			"services that do not offer this setting, such as MSK Serverless", topic, settings.Value[cluster.CleanupPolicy])
	}
	tail := c.SmallTails(ctx, []string{topic}, sampleRecords, sampleBytes)[topic]
	if tail.Err != nil {
		return nil, tail.Err
	}
	if len(tail.Records) == 0 {
		return nil, fmt.Errorf("topic %s has no committed records to infer a spec from. Produce some records, and try again", topic)
	}
	s := &Sample{topic: topic, taken: time.Now(), order: map[string]int{}}
	s.retention, _ = settings.Whole()
	return s, s.decode(ctx, registries, tail.Records, tail.Last(cluster.TailLeast))
}

func exists(ctx context.Context, c *cluster.Client, topic string) error {
	list, err := c.List(ctx, 0)
	if err != nil {
		return cluster.Denied(err, "list topics")
	}
	if _, ok := list[topic]; ok {
		return nil
	}
	if stream.IsGlob(topic) {
		return errPattern(topic, list.Names())
	}
	missing, errs := c.Missing(ctx, []string{topic})
	if err := cmp.Or(errs[topic], missing[topic]); denied(err) {
		return err
	}
	if near := spec.Suggest(topic, list.Names()); near != "" {
		return fmt.Errorf("topic %q does not exist (did you mean %s?)", topic, near)
	}
	return fmt.Errorf("topic %q does not exist: check the spelling and the brokers", topic)
}

// errPattern says how to get a spec for all topics of a pattern. The generated one names the fields of only one topic.
func errPattern(pattern string, topics []string) error {
	topics = slices.DeleteFunc(topics, func(topic string) bool { return topic[0] == '_' || !stream.GlobMatches(pattern, topic) })
	if len(topics) == 0 {
		return fmt.Errorf("%q is a pattern, but init needs a single topic, and no topic matches: check the spelling and the brokers", pattern)
	}
	return fmt.Errorf("%q is a pattern, but init needs a single topic. Begin with one topic, such as %s. Then write `topics: %[1]q` "+
		"in the source of the generated spec. If the topics have different fields, also write `fields: [\"*\", \"*[:]\"]` there, "+
		"and remove expect", pattern, slices.Min(topics))
}

func denied(err error) bool { return errors.Is(err, kerr.TopicAuthorizationFailed) }
