package member

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestOffsetsThatPassFitOneRequest(t *testing.T) {
	m := &Membership{smallRequests: true}
	var offsets []engine.Offset
	for id := int32(0); m.offsetsFitRequest(offsets); id++ {
		offsets = append(offsets, engine.Offset{Partition: stream.Partition{Topic: "orders", ID: id}, Metadata: strings.Repeat("A", 1000)})
	}
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.Version = 4
	req.Topics = m.encodeOffsets(offsets[:len(offsets)-1])
	if size := len(req.AppendTo(nil)); size > cluster.MaxRequest || size < cluster.MaxRequest*9/10 {
		t.Errorf("the most offsets that pass take %d bytes", size)
	}
}

func TestLargeGroupLiftsTheRequestLimit(t *testing.T) {
	for bytes, want := range map[int]bool{10_000: false, cluster.MaxRequest: true} {
		m := &Membership{Pipeline: &Pipeline{}, smallRequests: true}
		m.queue.wakeWorker = func() {}
		m.onGroupMessage(bytes)
		if got := m.largeRequests.Load(); got != want {
			t.Errorf("a message of %d bytes lifts the limit: %v", bytes, got)
		}
	}
}

// All requests that are under way fail when a broker restarts, and in a rolling restart each broker has its turn.
func TestRestartsOfBrokersAreNotReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var c closings
		for node := range int32(5) {
			for range 5 {
				c.OnBrokerE2E(kgo.BrokerMetadata{NodeID: node}, int16(kmsg.Produce), kgo.BrokerE2E{ReadErr: errors.New("EOF")})
			}
			time.Sleep(time.Second)
		}
		if err := c.explain(kerr.InvalidProducerEpoch); err != kerr.InvalidProducerEpoch {
			t.Errorf("got %v", err)
		}
	})
}
