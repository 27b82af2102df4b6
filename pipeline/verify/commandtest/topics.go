package commandtest

import (
	"errors"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// This file reads and changes the cluster without aggrun. An argument called topic is a full name, and one called name lacks
// the prefix of the test.

// Produce writes records to the partitions that they name.
func (s *Stage) Produce(records ...*kgo.Record) {
	s.T.Helper()
	s.Must(s.client.ProduceSync(s.Context(), records...).FirstErr())
}

// Records returns the committed records of a topic, once no transaction is open. Those of each partition are in the order of
// their offsets.
func (s *Stage) Records(topic string) (records []*kgo.Record) {
	s.T.Helper()
	ends := s.Settled(topic)
	maps.DeleteFunc(ends, func(_ int32, end int64) bool { return end == 0 })
	if len(ends) == 0 {
		return nil
	}
	from := map[int32]kgo.Offset{}
	for partition := range ends {
		from[partition] = kgo.NewOffset().AtStart()
	}
	client := s.Client(s.T, kgo.ConsumePartitions(map[string]map[int32]kgo.Offset{topic: from}),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.KeepControlRecords())
	defer client.Close()
	ctx := s.Context()
	for len(ends) > 0 {
		fetches := client.PollFetches(ctx)
		s.Must(fetches.Err())
		for _, r := range fetches.Records() {
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
			if !r.Attrs.IsControl() {
				records = append(records, r)
			}
		}
	}
	return records
}

// Settled waits until a topic has no open transaction, and returns its end offsets.
func (s *Stage) Settled(topic string) map[int32]int64 {
	s.T.Helper()
	ctx := s.Context()
	ends := map[int32]int64{}
	testcluster.Eventually(s.T, func() bool {
		stable, errOfStable := s.Admin.ListCommittedOffsets(ctx, topic)
		high, errOfHigh := s.Admin.ListEndOffsets(ctx, topic)
		isSettled := errors.Join(errOfStable, errOfHigh, stable.Error(), high.Error()) == nil
		for partition, end := range stable[topic] {
			isSettled = isSettled && high[topic][partition].Offset == end.Offset
			ends[partition] = end.Offset
		}
		return isSettled
	})
	return ends
}

// RemoveBefore removes the first records of a topic with one partition, as retention does. The offset -1 removes all.
func (s *Stage) RemoveBefore(name string, offset int64) {
	s.T.Helper()
	var firstKept kadm.Offsets
	firstKept.Add(kadm.Offset{Topic: s.Prefix + name, At: offset})
	s.Remove(firstKept)
}

// Remove removes the records before some offsets.
func (s *Stage) Remove(firstKept kadm.Offsets) {
	s.T.Helper()
	removed, err := s.Admin.DeleteRecords(s.Context(), firstKept)
	if err != nil || removed.Error() != nil || len(removed) == 0 {
		s.T.Fatal(err, removed)
	}
}

// Configure changes a setting of a topic, and waits until brokers show it.
func (s *Stage) Configure(topic, key, value string) {
	s.T.Helper()
	_, err := s.Admin.AlterTopicConfigs(s.Context(), []kadm.AlterConfig{{Op: kadm.SetConfig, Name: key, Value: &value}}, topic)
	s.Must(err)
	testcluster.Eventually(s.T, func() bool {
		found, err := s.Admin.DescribeTopicConfigs(s.Context(), topic)
		return err == nil && len(found) == 1 &&
			slices.ContainsFunc(found[0].Configs, func(c kadm.Config) bool { return c.Key == key && c.MaybeValue() == value })
	})
}

// Grow gives a topic more partitions.
func (s *Stage) Grow(name string, partitions int) {
	s.T.Helper()
	topic := s.Prefix + name
	grown, err := s.Admin.UpdatePartitions(s.Context(), partitions, topic)
	s.Must(errors.Join(err, grown.Error()))
	// A real broker learns of the partitions a moment later, and a client that has asked too early remembers the old number.
	testcluster.Eventually(s.T, func() bool {
		s.client.PurgeTopicsFromClient(topic)
		ends, err := s.Admin.ListEndOffsets(s.Context(), topic)
		return err == nil && ends.Error() == nil && len(ends[topic]) == partitions
	})
}

// Topics returns all topics of the cluster in order. The admin client would answer from its cache.
func (s *Stage) Topics() (topics []string) {
	s.T.Helper()
	listed, err := kmsg.NewPtrMetadataRequest().RequestWith(s.Context(), s.client)
	s.Must(err)
	for _, topic := range listed.Topics {
		topics = append(topics, *topic.Topic)
	}
	slices.Sort(topics)
	return topics
}

// DeleteByHand deletes a topic, and waits until brokers no longer list it.
func (s *Stage) DeleteByHand(name string) {
	s.T.Helper()
	topic := s.Prefix + name
	_, err := s.Admin.DeleteTopic(s.Context(), topic)
	s.Must(err)
	s.client.PurgeTopicsFromClient(topic) // A new topic of this name has another id.
	testcluster.Eventually(s.T, func() bool { return !slices.Contains(s.Topics(), topic) })
}

// ExpireOffsets removes the group of the pipeline MY-p, as brokers do a week after its last worker has stopped.
func (s *Stage) ExpireOffsets() {
	s.T.Helper()
	_, err := s.Admin.DeleteGroup(s.Context(), s.Expand("MY-group.MY-p"))
	s.Must(err)
}

// Registry returns a client for the registry at a URL.
func (s *Stage) Registry(url string) *sr.Client {
	s.T.Helper()
	client, err := sr.NewClient(sr.URLs(url))
	s.Must(err)
	return client
}

// Register registers an Avro schema for the values of a topic, and returns its id.
func (s *Stage) Register(url, topic, schema string) int {
	s.T.Helper()
	registered, err := s.Registry(url).CreateSchema(s.Context(), topic+"-value", sr.Schema{Schema: schema})
	s.Must(err)
	return registered.ID
}
