package bench

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The checks of a start read the last records of each topic. That is not the backlog yet.
func TestMeterStartsWithTheBacklog(t *testing.T) {
	startsByFetch := func(m *meter) bool {
		m.OnBrokerE2E(kgo.BrokerMetadata{}, kmsg.Fetch.Int16(), kgo.BrokerE2E{})
		m.OnFetchBatchRead(kgo.BrokerMetadata{}, "t", 0, kgo.FetchBatchMetrics{})
		return m.started.Load()
	}
	if !startsByFetch(newMeter(false)) {
		t.Error("the floor's first fetch does not count")
	}
	m := newMeter(true)
	if startsByFetch(m) {
		t.Error("a fetch counts before the pipeline is in its group")
	}
	if m.OnBrokerE2E(kgo.BrokerMetadata{}, kmsg.SyncGroup.Int16(), kgo.BrokerE2E{}); !startsByFetch(m) {
		t.Error("the pipeline's first fetch in its group does not count")
	}
}
