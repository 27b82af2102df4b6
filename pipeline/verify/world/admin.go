package world

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/plain"
)

// This file does what the operator of a cluster would: it creates topics, removes records, and sets ACLs and policies.

// Deny takes a permission from the workers' user, until allow is called.
func (w *World) Deny(topic string, op kadm.ACLOperation) (allow func()) {
	acl := kadm.NewACLs().Topics(topic).ResourcePatternType(kadm.ACLPatternLiteral).Operations(op).Deny("User:worker").DenyHosts("*")
	if _, err := kadm.NewClient(w.Client).CreateACLs(w.T.Context(), acl); err != nil {
		w.T.Fatal(err)
	}
	return func() {
		if _, err := kadm.NewClient(w.Client).DeleteACLs(w.T.Context(), acl); err != nil {
			w.T.Fatal(err)
		}
	}
}

// MakeAnew deletes a topic, and makes another one of the same name.
func (w *World) MakeAnew(topic string) {
	w.T.Helper()
	admin := kadm.NewClient(w.Client)
	if _, err := admin.DeleteTopic(context.Background(), topic); err != nil {
		w.T.Fatal(err)
	}
	w.Client.PurgeTopicsFromClient(topic)
	if _, err := admin.CreateTopic(context.Background(), 1, 1, nil, topic); err != nil {
		w.T.Fatal(err)
	}
}

// AsUser logs in to a cluster that requires a login.
func AsUser(name string) kgo.Opt {
	return kgo.SASL(plain.Auth{User: name, Pass: name}.AsMechanism())
}

// NewWithACLs is a cluster with authorization. The workers' user may do everything that
// write does not deny.
func NewWithACLs(t *testing.T, seed uint64, topics map[string]int32) *World {
	all := func(of kmsg.ACLResourceType) kfake.ACL {
		return kfake.ACL{Resource: of, Name: "*", Pattern: kmsg.ACLResourcePatternTypeLiteral, Operation: kmsg.ACLOperationAll, Allow: true}
	}
	return NewGuarded(t, seed, topics, AsUser("root"), kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "root", "root"),
		kfake.User("PLAIN", "worker", "worker", all(kmsg.ACLResourceTypeTopic), all(kmsg.ACLResourceTypeGroup),
			all(kmsg.ACLResourceTypeTransactionalId), all(kmsg.ACLResourceTypeCluster)))
}

// Create makes a topic with one partition and some settings.
func (w *World) Create(topic string, configs map[string]string) {
	w.T.Helper()
	if err := w.Fake.CreateTopic(topic, 1, configs); err != nil {
		w.T.Fatal(err)
	}
}

// KeepForEver lifts the retention of existing topics, as an operator does before old results are written to them.
func (w *World) KeepForEver(topics ...string) {
	w.T.Helper()
	change := []kadm.AlterConfig{{Name: cluster.RetentionMS, Value: new("-1")}}
	if _, err := kadm.NewClient(w.Client).AlterTopicConfigs(w.T.Context(), change, topics...); err != nil {
		w.T.Fatal(err)
	}
}

// RetentionPolicy imitates a service that caps the retention of new topics.
type RetentionPolicy struct {
	Days         int64 // the cap
	LimitsSize   bool  // retention.bytes must not be set
	ChecksAll    bool  // a topic without a retention of its own is refused too
	HidesRefusal bool  // a request that only validates is accepted whatever it asks for
}

// DaysMS returns a number of days as a value of retention.ms.
func DaysMS(n int64) string { return fmt.Sprint(n * 24 * time.Hour.Milliseconds()) }

func (p RetentionPolicy) allows(topic kmsg.CreateTopicsRequestTopic) bool {
	hasRetention := false
	for _, c := range topic.Configs {
		n, _ := strconv.ParseInt(*c.Value, 10, 64)
		if c.Name == "retention.bytes" && p.LimitsSize {
			return false
		}
		if c.Name == cluster.RetentionMS {
			hasRetention = true
			if n < 0 || n > p.Days*24*time.Hour.Milliseconds() {
				return false
			}
		}
	}
	return hasRetention || !p.ChecksAll || topic.Topic != ItsState
}

// Enforce makes the brokers apply a policy. Their default retention is its cap.
func (w *World) Enforce(p RetentionPolicy) {
	w.Fake.ControlKey(int16(kmsg.CreateTopics), func(kreq kmsg.Request) (kmsg.Response, error, bool) {
		w.Fake.KeepControl()
		req := kreq.(*kmsg.CreateTopicsRequest)
		resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
		for _, topic := range req.Topics {
			answer := kmsg.NewCreateTopicsResponseTopic()
			answer.Topic = topic.Topic
			hasOwn := slices.ContainsFunc(topic.Configs, func(c kmsg.CreateTopicsRequestTopicConfig) bool { return c.Name == cluster.RetentionMS })
			switch {
			case req.ValidateOnly && p.HidesRefusal:
			case !p.allows(topic):
				answer.ErrorCode = kerr.PolicyViolation.Code
				answer.ErrorMessage = new("the plan does not allow this retention")
			case !req.ValidateOnly:
				continue
			case !hasOwn:
				answer.Configs = []kmsg.CreateTopicsResponseTopicConfig{{Name: cluster.RetentionMS, Value: new(DaysMS(p.Days))}}
			}
			resp.Topics = append(resp.Topics, answer)
		}
		return resp, nil, len(resp.Topics) > 0
	})
}

// DeleteBefore removes the records before an offset from the first partition of a topic.
func (w *World) DeleteBefore(topic string, offset int64) {
	w.T.Helper()
	if err := w.Fake.DeleteRecords(topic, 0, offset); err != nil {
		w.T.Fatal(err)
	}
}
