package exporter

import (
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/export/feed"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The fake brokers neither choose replicas nor lose records, so these tests supply such answers themselves.
// .ci/integrations/export/replicas.py gets them from real brokers.

var replicated = stream.Partition{Topic: "out"}

// replicas has a partition of ten records, which broker 0 has written in leader epoch 1. Broker 1 follows it.
type replicas struct {
	t      *testing.T
	fake   *kfake.Cluster
	client *kgo.Client
	log    *topicLog

	followerLost chan struct{} // has a value once the client has given up a connection to the follower
}

// OnBrokerDisconnect implements kgo.HookBrokerDisconnect.
func (r *replicas) OnBrokerDisconnect(broker kgo.BrokerMetadata, _ net.Conn) {
	if broker.NodeID != 1 {
		return
	}
	select {
	case r.followerLost <- struct{}{}:
	default:
	}
}

func newReplicas(t *testing.T) *replicas {
	t.Parallel()
	r := &replicas{t: t, followerLost: make(chan struct{}, 1)}
	var err error
	r.fake, err = kfake.NewCluster(kfake.NumBrokers(2), kfake.SeedTopics(1, replicated.Topic))
	r.must(err)
	t.Cleanup(r.fake.Close)
	r.client, err = kgo.NewClient(kgo.SeedBrokers(r.fake.ListenAddrs()...), kgo.Rack("near"),
		kgo.MetadataMinAge(20*time.Millisecond), kgo.DisableClientMetrics(), kgo.WithHooks(r))
	r.must(err)
	t.Cleanup(r.client.Close)
	r.log = &topicLog{cluster: cluster.New(r.client, cluster.Config{Limit: time.Minute})}
	r.elect(0)
	r.fake.SetFollowers(replicated.Topic, 0, []int32{1})
	r.produce(10)
	return r
}

func (r *replicas) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

func (r *replicas) produce(count int) {
	var all []*kgo.Record
	for range count {
		all = append(all, &kgo.Record{Topic: replicated.Topic})
	}
	r.must(r.client.ProduceSync(r.t.Context(), all...).FirstErr())
}

func (r *replicas) topics(fresh bool) map[string]feed.Topic {
	topics, err := r.log.Topics(r.t.Context(), []string{replicated.Topic}, fresh)
	r.must(err)
	return topics
}

// elect begins a leader epoch, and lets the log learn of it.
func (r *replicas) elect(node int32) {
	r.must(r.fake.MoveTopicPartition(replicated.Topic, 0, node))
	r.topics(true)
}

func (r *replicas) fetchAll() {
	r.t.Helper()
	fetched, err := r.log.Fetch(r.t.Context(), map[stream.Partition]int64{replicated: 0})
	if got := len(fetched[replicated].Records); err != nil || got != 10 {
		r.t.Fatalf("got %d records and %v, want 10", got, err)
	}
}

func (r *replicas) wantIntact(offset, want int64) {
	r.t.Helper()
	if got, err := r.log.Intact(r.t.Context(), replicated, offset); err != nil || got != want {
		r.t.Errorf("the log below offset %d is intact up to %d (%v), want %d", offset, got, err, want)
	}
}

// endEpochsAt sets the answer to all questions about the end of an epoch.
func (r *replicas) endEpochsAt(epoch int32, offset int64) {
	r.fake.ControlKey(int16(kmsg.OffsetForLeaderEpoch), func(req kmsg.Request) (kmsg.Response, error, bool) {
		r.fake.KeepControl()
		resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
		partitions := []kmsg.OffsetForLeaderEpochResponseTopicPartition{{LeaderEpoch: epoch, EndOffset: offset}}
		resp.Topics = []kmsg.OffsetForLeaderEpochResponseTopic{{Topic: replicated.Topic, Partitions: partitions}}
		return resp, nil, true
	})
}

func TestFetchFromFollower(t *testing.T) {
	for _, follower := range []string{"healthy", "behind", "cut", "disconnected"} {
		t.Run(follower, func(t *testing.T) {
			r := newReplicas(t)
			var mu sync.Mutex
			var asked []int32
			r.fake.ControlKey(int16(kmsg.Fetch), func(request kmsg.Request) (kmsg.Response, error, bool) {
				r.fake.KeepControl()
				req := request.(*kmsg.FetchRequest)
				node := r.fake.CurrentNode()
				mu.Lock()
				defer mu.Unlock()
				asked = append(asked, node)
				p := kmsg.NewFetchResponseTopicPartition()
				switch {
				case node == 0 && req.Rack == "near":
					p.PreferredReadReplica = 1
					p.LastStableOffset = 10
				case node == 0 || follower == "healthy":
					return nil, nil, false
				case follower == "cut":
					p.ErrorCode = kerr.OffsetOutOfRange.Code
				case follower == "disconnected":
					return nil, errors.New("the broker closes the connection"), true
				}
				resp := req.ResponseKind().(*kmsg.FetchResponse)
				resp.Topics = []kmsg.FetchResponseTopic{{TopicID: req.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}}
				return resp, nil, true
			})
			fetchAsks := func(want ...int32) {
				t.Helper()
				r.fetchAll()
				mu.Lock()
				defer mu.Unlock()
				if !slices.Equal(asked, want) {
					t.Errorf("the brokers %v were asked, want %v", asked, want)
				}
				asked = nil
			}
			if follower == "healthy" {
				fetchAsks(0, 1)
				fetchAsks(0, 1)
				return
			}
			fetchAsks(0, 1, 0)
			fetchAsks(0)
			if follower == "disconnected" {
				// kgo fails a request before it marks the connection as dead. A request in between would use that
				// connection, and fail without reaching the follower. A real pause is long enough to rule this out.
				<-r.followerLost
			}
			r.log.fellBack = r.log.fellBack.Add(-followerPause)
			fetchAsks(0, 1, 0)
		})
	}
}

func TestElectionOfTheSameBrokerIsNoticed(t *testing.T) {
	r := newReplicas(t)
	before := r.topics(true)
	if listed := r.topics(false); !maps.Equal(listed, before) {
		t.Errorf("the shared list has %v, want %v", listed, before)
	}
	r.must(r.fake.MoveTopicPartition(replicated.Topic, 0, 0))
	if _, err := r.log.Fetch(t.Context(), map[stream.Partition]int64{replicated: 0}); !errors.Is(err, feed.ErrStale) {
		t.Errorf("got %v, want %v", err, feed.ErrStale)
	}
	if maps.Equal(r.topics(true), before) {
		t.Error("the topic looks as it did before the election")
	}
}

func TestIntact(t *testing.T) {
	check := func(name string, story func(*replicas)) {
		t.Run(name, func(t *testing.T) { story(newReplicas(t)) })
	}
	check("another worker has continued after an ordinary election", func(r *replicas) {
		r.fetchAll()
		r.elect(1)
		r.produce(5)
		r.wantIntact(15, 15)
	})
	check("a truncation is remembered until the next fetch", func(r *replicas) {
		r.fetchAll()
		r.elect(1)
		r.endEpochsAt(1, 6)
		r.wantIntact(10, 6)
		r.wantIntact(10, 6)
		r.fetchAll()
		r.wantIntact(10, 10)
	})
	check("the partition was idle before its truncation", func(r *replicas) {
		r.wantIntact(10, 10)
		r.elect(1)
		r.endEpochsAt(1, 6)
		r.wantIntact(10, 6)
	})
	check("the lost records were not stored", func(r *replicas) {
		r.fetchAll()
		r.elect(1)
		r.endEpochsAt(1, 6)
		r.wantIntact(4, 4)
	})
	check("the leader has missed a whole epoch", func(r *replicas) {
		r.fetchAll()
		r.elect(1)
		r.endEpochsAt(0, 10)
		r.wantIntact(10, feed.Unread)
	})
	check("the log is shorter and no epoch is known", func(r *replicas) { r.wantIntact(11, feed.Unread) })
	check("retention has passed the offset", func(r *replicas) {
		r.must(r.fake.DeleteRecords(replicated.Topic, 0, 10))
		r.wantIntact(4, 4)
	})
	check("the topic may no longer be read", func(r *replicas) {
		r.fake.ControlKey(int16(kmsg.Fetch), func(req kmsg.Request) (kmsg.Response, error, bool) {
			resp := req.ResponseKind().(*kmsg.FetchResponse)
			resp.Topics = []kmsg.FetchResponseTopic{{Partitions: []kmsg.FetchResponseTopicPartition{{ErrorCode: kerr.TopicAuthorizationFailed.Code}}}}
			return resp, nil, true
		})
		r.wantIntact(10, 10)
	})
	check("a former leader is not believed", func(r *replicas) {
		r.fetchAll()
		r.log.leaders[replicated.Topic].Epochs[0]--
		r.endEpochsAt(0, 6)
		if intact, err := r.log.Intact(r.t.Context(), replicated, 10); err == nil {
			r.t.Errorf("got the offset %d, want an error", intact)
		}
	})
}
