package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file creates topics, and asks brokers whether they would. Both send the same requests, so that a check cannot
// refuse a topic that a worker could create.

// NewTopic returns the CreateTopics entry for a topic, without its name.
func NewTopic(partitions, replication int, config map[string]string) kmsg.CreateTopicsRequestTopic {
	like := kmsg.NewCreateTopicsRequestTopic()
	like.NumPartitions = int32(partitions)
	like.ReplicationFactor = int16(replication)
	for name, value := range config {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name = name
		c.Value = &value
		like.Configs = append(like.Configs, c)
	}
	return like
}

// creationError returns the error in the answer for a topic, with the broker's explanation, such as which setting is
// wrong.
func creationError(answer kmsg.CreateTopicsResponseTopic) error {
	err := kerr.ErrorForCode(answer.ErrorCode)
	if err != nil && answer.ErrorMessage != nil {
		return fmt.Errorf("%w %s", err, *answer.ErrorMessage)
	}
	return err
}

// RefusesSetting reports whether a topic may have been refused for one of its settings.
func RefusesSetting(err error) bool {
	return errors.Is(err, kerr.InvalidConfig) || errors.Is(err, kerr.PolicyViolation)
}

// ValidateCreation asks the brokers whether they would create a topic under a name, which needs the permission to create
// it. The result has the settings that the topic would get, as far as the brokers report them, and their refusal in
// Err. The error says that the brokers have not answered.
func (c *Client) ValidateCreation(ctx context.Context, name string, topic kmsg.CreateTopicsRequestTopic) (Settings, error) {
	answers, err := c.createPreferring(ctx, []string{name}, topic, preferredSettings, true)
	return answers[name], err
}

// Create creates topics from a template, and returns the error of each that has failed. It is not an error if another
// worker has created them first.
func (c *Client) Create(ctx context.Context, names []string, like kmsg.CreateTopicsRequestTopic) map[string]error {
	answers, _ := c.createPreferring(ctx, names, like, preferredSettings, false) // The answers have this error too.
	errs := map[string]error{}
	for name, answer := range answers {
		if answer.Err != nil && !errors.Is(answer.Err, kerr.TopicAlreadyExists) {
			errs[name] = Denied(answer.Err, "create topic "+name)
		}
	}
	return errs
}

// preferredSettings replace the brokers' defaults in every topic that aggrun creates, the most important first.
var preferredSettings = []kmsg.CreateTopicsRequestTopicConfig{
	// Under LogAppendTime, a broker replaces the timestamp of a result by the time of the write. A downstream pipeline
	// would then put results that are minutes apart in event time, but were written together, into one window.
	{Name: TimestampType, Value: new(CreateTime)},
	// A compacted topic keeps only one window of each group, and refuses a dead letter that has no key.
	{Name: CleanupPolicy, Value: new("delete")},
}

// createPreferring is like create, but adds those preferred settings that the template does not have. If the cluster
// rejects them, it tries again with fewer: for the settings A and B, it tries both, then A, then B, and then neither.
func (c *Client) createPreferring(
	ctx context.Context, names []string, like kmsg.CreateTopicsRequestTopic, preferred []kmsg.CreateTopicsRequestTopicConfig, validateOnly bool,
) (map[string]Settings, error) {
	if len(preferred) == 0 {
		return c.create(ctx, names, like, validateOnly)
	}
	first, others := preferred[0], preferred[1:]
	if slices.ContainsFunc(like.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == first.Name }) {
		return c.createPreferring(ctx, names, like, others, validateOnly)
	}
	withFirst := like
	withFirst.Configs = append(slices.Clip(like.Configs), first)
	answers, err := c.createPreferring(ctx, names, withFirst, others, validateOnly)
	refused := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return !RefusesSetting(answers[name].Err) })
	retried, retryErr := c.createPreferring(ctx, refused, like, others, validateOnly)
	maps.Copy(answers, retried)
	return answers, cmp.Or(err, retryErr)
}

// create sends one CreateTopics request, and returns the answer for each topic. With validateOnly, nothing is created.
func (c *Client) create(
	ctx context.Context, names []string, like kmsg.CreateTopicsRequestTopic, validateOnly bool,
) (map[string]Settings, error) {
	answers := map[string]Settings{}
	if len(names) == 0 {
		return answers, nil
	}
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 15_000
	req.ValidateOnly = validateOnly
	for _, like.Topic = range names {
		req.Topics = append(req.Topics, like)
	}
	resp, err := req.RequestWith(ctx, c.client)
	for _, name := range names {
		answers[name] = Settings{Err: cmp.Or(err, errNoAnswer)}
	}
	if err != nil {
		return answers, err
	}
	for _, answer := range resp.Topics {
		s := Settings{Value: map[string]string{}, Err: creationError(answer), Replicas: int(answer.ReplicationFactor)}
		for _, config := range answer.Configs {
			if config.Value != nil {
				s.Value[config.Name] = *config.Value
			}
		}
		answers[answer.Topic] = s
	}
	return answers, nil
}
