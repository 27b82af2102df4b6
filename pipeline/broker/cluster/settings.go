package cluster

import (
	"context"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The settings of topics that matter here.
const (
	CleanupPolicy  = "cleanup.policy"
	RetentionMS    = "retention.ms"
	RetentionBytes = "retention.bytes"
	CompactionLag  = "min.compaction.lag.ms"
	MaxMessage     = "max.message.bytes"
	TimestampType  = "message.timestamp.type"
)

// The values of TimestampType.
const (
	CreateTime    = "CreateTime"
	LogAppendTime = "LogAppendTime"
)

// Settings holds the settings of a topic, by name.
type Settings struct {
	Value   map[string]string
	Default map[string]string // those that the topic takes from its broker, and the broker's retention if it is known
	Err     error             // says what was tried

	// Replicas is the replication factor that ValidateCreation reports. It is less than 1 if it is not known.
	Replicas int
}

// Settings returns the settings of each topic.
func (c *Client) Settings(ctx context.Context, topics []string) map[string]Settings {
	all := c.NamedSettings(ctx, topics, []string{CleanupPolicy, RetentionMS, RetentionBytes, CompactionLag, TimestampType, TimestampBefore, TimestampDifference, MaxMessage})
	for topic, s := range all {
		if lag := s.Lag(); lag > 0 {
			c.lags.Store(topic, lag)
		} else if s.Err == nil {
			c.lags.Delete(topic)
		}
	}
	return all
}

// NamedSettings returns some settings of each topic, or with nil all.
func (c *Client) NamedSettings(ctx context.Context, topics, names []string) map[string]Settings {
	if len(topics) == 0 {
		return nil
	}
	req := kmsg.NewPtrDescribeConfigsRequest()
	req.IncludeSynonyms = true // for defaultRetention
	for _, topic := range slices.Compact(slices.Sorted(slices.Values(topics))) {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, topic
		r.ConfigNames = names
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, c.client)
	all := map[string]Settings{}
	for topic, err := range Unanswered(topics, err) {
		all[topic] = noSettings(topic, err)
	}
	if err == nil {
		for _, r := range resp.Resources {
			all[r.ResourceName] = settingsOf(r)
		}
	}
	return all
}

func noSettings(topic string, err error) Settings {
	return Settings{Err: Denied(err, "describe the configuration of topic "+topic)}
}

func settingsOf(r kmsg.DescribeConfigsResponseResource) Settings {
	if err := kerr.ErrorForCode(r.ErrorCode); err != nil {
		return noSettings(r.ResourceName, err)
	}
	s := Settings{Value: map[string]string{}, Default: map[string]string{}}
	for _, c := range r.Configs {
		if c.Value == nil {
			continue
		}
		if s.Value[c.Name] = *c.Value; c.Source != kmsg.ConfigSourceDynamicTopicConfig {
			s.Default[c.Name] = *c.Value
		} else if ms, found := defaultRetention(c.ConfigSynonyms); found {
			s.Default[RetentionMS] = ms
		}
	}
	return s
}

// defaultRetention finds the broker's retention, in ms, among the values that a topic's own setting overrides. They come
// with the strongest first, but a setting in a finer unit wins wherever it is set.
func defaultRetention(overridden []kmsg.DescribeConfigsResponseResourceConfigConfigSynonym) (ms string, found bool) {
	for _, unit := range []struct {
		name string
		ms   int64
	}{{"log.retention.ms", 1}, {"log.retention.minutes", 60_000}, {"log.retention.hours", 3_600_000}} {
		for _, synonym := range overridden {
			if synonym.Name == unit.name && synonym.Value != nil {
				n, err := strconv.ParseInt(*synonym.Value, 10, 64)
				return strconv.FormatInt(max(n*unit.ms, -1), 10), err == nil
			}
		}
	}
	return "", false
}

// Retention returns how long a topic keeps records, by their timestamps. limited is
// false if it keeps them for ever.
func (s Settings) Retention() (kept time.Duration, limited bool) { return s.duration(RetentionMS) }

func (s Settings) duration(name string) (d time.Duration, limited bool) {
	ms, err := strconv.ParseInt(s.Value[name], 10, 64)
	if err != nil || ms < 0 || ms > math.MaxInt64/int64(time.Millisecond) {
		return 0, false
	}
	return time.Duration(ms) * time.Millisecond, true
}

// Expiry is Retention, if it counts from the time that a producer gives a record.
func (s Settings) Expiry() (kept time.Duration, limited bool) {
	kept, limited = s.Retention()
	policy := s.Value[CleanupPolicy]
	return kept, limited && s.Value[TimestampType] != LogAppendTime && (policy == "" || strings.Contains(policy, "delete"))
}
