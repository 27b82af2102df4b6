package cluster

import (
	"cmp"
	"context"
	"math"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/retry"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// Forget makes the next List ask brokers.
func (c *Client) Forget() {
	c.listing <- struct{}{}
	c.topics = nil
	c.listed = time.Time{} // Otherwise a List that is waiting could take the empty list for a fresh answer.
	<-c.listing
}

// List returns the topics that exist, as of no longer than age ago. A caller that comes
// while brokers are asked waits for that answer, and gets its error too.
func (c *Client) List(ctx context.Context, age time.Duration) (kadm.TopicDetails, error) {
	came := time.Now()
	select {
	case c.listing <- struct{}{}:
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	defer func() { <-c.listing }()
	if c.listed.After(came) || c.failed == nil && c.topics != nil && time.Since(c.listed) < age {
		return c.topics, c.failed
	}
	asked := time.Now()
	topics, err := c.admin.ListTopics(ctx)
	if ctx.Err() != nil {
		return nil, err // this says nothing about the brokers
	}
	c.topics, c.failed, c.listed = topics, err, asked
	return topics, err
}

// metadataRequest asks about the given topics. With none, it would ask about all of them.
func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	for _, topic := range topics {
		t := kmsg.NewMetadataRequestTopic()
		t.Topic = &topic
		req.Topics = append(req.Topics, t)
	}
	return req
}

// IDOf returns the id of a client's cluster, or "" if the brokers have none.
func IDOf(ctx context.Context, c *Client) (string, error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics.
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return "", Denied(err, "describe the cluster")
	}
	if resp.ClusterID == nil {
		return "", nil
	}
	return *resp.ClusterID, nil
}

// exist returns for each topic why it cannot be used, or nil if it can. There must be
// at least one topic.
func (c *Client) exist(ctx context.Context, topics []string) (map[string]error, error) {
	resp, err := metadataRequest(topics).RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	errs := Unanswered(topics, nil)
	for _, t := range resp.Topics {
		if t.Topic != nil {
			errs[*t.Topic] = kerr.ErrorForCode(t.ErrorCode)
		}
	}
	return errs, nil
}

// Unpermitted returns the topics on which an operation is denied to us, and why.
func (c *Client) Unpermitted(ctx context.Context, topics []string, op kmsg.ACLOperation) (map[string]error, error) {
	denied := map[string]error{}
	if len(topics) == 0 {
		return denied, nil
	}
	req := metadataRequest(topics)
	req.IncludeTopicAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	for _, t := range resp.Topics {
		told := t.AuthorizedOperations != math.MinInt32 // only brokers with authorization say so
		if t.Topic != nil && (t.ErrorCode == kerr.TopicAuthorizationFailed.Code || t.ErrorCode == 0 && told && t.AuthorizedOperations&(1<<op) == 0) {
			denied[*t.Topic] = kerr.TopicAuthorizationFailed
		}
	}
	return denied, nil
}

// Missing returns the topics that do not exist, each with the broker's error. errs has those of
// which that cannot be found out.
func (c *Client) Missing(ctx context.Context, names []string) (missing, errs map[string]error) {
	missing, errs = map[string]error{}, map[string]error{}
	if len(names) == 0 {
		return missing, errs
	}
	found, err := c.exist(ctx, names)
	for _, name := range names {
		switch {
		case err != nil || retry.Denied.Has(found[name]):
			errs[name] = Denied(cmp.Or(err, found[name]), "describe topic "+name)
		case found[name] != nil:
			missing[name] = found[name]
		}
	}
	return missing, errs
}

// CountBrokers returns how many brokers the cluster has now.
func (c *Client) CountBrokers(ctx context.Context) (int, error) {
	m, err := c.admin.BrokerMetadata(ctx)
	return len(m.Brokers), err
}

// Partitions returns the partitions of some topics.
func (c *Client) Partitions(ctx context.Context, names []string) ([]stream.Partition, error) {
	ids, _, err := MarkedPartitions(ctx, c, names)
	return ids, err
}

// MarkedPartitions is like Partitions, but also returns the mark of each topic.
func MarkedPartitions(ctx context.Context, c *Client, names []string) (ids []stream.Partition, marks map[string]checkpoint.TopicMark, err error) {
	list, err := c.described(ctx, names)
	if err != nil {
		return nil, nil, err
	}
	marks = map[string]checkpoint.TopicMark{}
	for _, d := range list.Sorted() {
		marks[d.Topic] = checkpoint.MarkOf(d.ID)
		for _, p := range d.Partitions.Sorted() {
			ids = append(ids, stream.Partition{Topic: d.Topic, ID: p.Partition})
		}
	}
	return ids, marks, nil
}

// described lists topics. It fails if a broker cannot describe one of them at the
// Moment: otherwise the topic's commits would seem to be missing.
func (c *Client) described(ctx context.Context, names []string) (kadm.TopicDetails, error) {
	list, err := c.admin.ListTopics(ctx, names...)
	if err != nil {
		return nil, Denied(err, "describe "+words.List(names, 3)) // The client does not say which topic was refused.
	}
	for _, d := range list.Sorted() {
		if d.Err != nil {
			return nil, Denied(d.Err, "describe topic "+d.Topic)
		}
	}
	return list, nil
}

// CountPartitions returns how many partitions a topic has now, or 0 if that cannot be found out.
func (c *Client) CountPartitions(topic string) int {
	ctx, cancel := context.WithTimeout(context.Background(), c.limit)
	defer cancel()
	list, err := c.List(ctx, 0)
	if err != nil {
		return 0
	}
	return len(list[topic].Partitions)
}
