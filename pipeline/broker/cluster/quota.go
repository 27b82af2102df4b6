package cluster

import (
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file notices when a quota holds reading back. If the records of a fetch would exceed the client's quota, a broker
// sends none of them, and asks for a pause. Kafka measures over about 10 seconds, so a batch that is larger than the
// quota of that time is never sent at all.
//
// The length of one pause says little, because a generous quota causes many short ones. So we measure stretches in which
// one pause follows another. All consumers of a process have the same quota, and share the measurement.

const (
	stretchGap     = 2 * time.Second  // a stretch ends after this time without a pause
	longStretch    = 5 * time.Second  // a shorter stretch is just a burst of records
	throttleMemory = 30 * time.Second // how long reads still count as throttled after a long stretch
)

// QuotaRemedy says what to do if ReadsThrottled. A broker does not say which of its quotas has caused a pause.
const QuotaRemedy = "Raise the quota of this client (consumer_byte_rate or request_percentage)"

// readPauses follows the pauses that brokers ask of consumers. Several goroutines can use it at once.
type readPauses struct {
	mu           sync.Mutex
	began, ends  time.Time // of the latest stretch
	lastLongEnds time.Time // the end of the latest long stretch
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (p *readPauses) OnBrokerThrottle(_ kgo.BrokerMetadata, pause time.Duration, _ bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	if now.Sub(p.ends) > stretchGap {
		p.began = now
	}
	if ends := now.Add(pause); ends.After(p.ends) {
		p.ends = ends
	}
	if p.ends.Sub(p.began) >= longStretch {
		p.lastLongEnds = p.ends
	}
}

// WatchQuota returns the option with which a consumer that c has not made counts for ReadsThrottled too.
func (c *Client) WatchQuota() kgo.Opt { return kgo.WithHooks(&c.pauses) }

// ReadsThrottled reports whether a quota has recently been holding the consumers back.
func (c *Client) ReadsThrottled() bool {
	c.pauses.mu.Lock()
	defer c.pauses.mu.Unlock()
	return time.Since(c.pauses.lastLongEnds) < throttleMemory
}
