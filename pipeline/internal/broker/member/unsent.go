package member

import (
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps produce requests small. A broker reads each request into one array. With Kafka's
// default heap, an array of 512 KiB or more is "humongous" for Java's collector, and costs it extra
// work. kgo can limit requests too, but then it refuses a record that is larger.

const (
	maxUnsentBytes = 480 << 10 // bytes, before compression
	unsentWait     = 5 * time.Millisecond
)

// unsent counts the bytes that were produced since the client last began to write a batch.
type unsent struct {
	bytes atomic.Int64
	taken chan struct{}
}

func newUnsent() *unsent { return &unsent{taken: make(chan struct{}, 1)} }

// add counts a record. If enough bytes wait, it waits until the client takes them. The wait is
// limited, since a client whose broker is slow or refuses records takes nothing.
func (u *unsent) add(r *kgo.Record) {
	if u.bytes.Add(sizeOf(r)) < maxUnsentBytes {
		return
	}
	limit := time.After(unsentWait)
	for u.bytes.Load() >= maxUnsentBytes {
		select {
		case <-u.taken:
		case <-limit:
			u.bytes.Store(0)
		}
	}
}

// take notes that the client writes a batch. Other brokers may still have batches waiting, so
// their requests can be larger.
func (u *unsent) take() {
	u.bytes.Store(0)
	select {
	case u.taken <- struct{}{}:
	default:
	}
}

// sizeOf is about how many bytes a record takes in a batch.
func sizeOf(r *kgo.Record) int64 {
	const lengthsAndDeltas = 16
	n := lengthsAndDeltas + len(r.Key) + len(r.Value)
	for _, h := range r.Headers {
		n += len(h.Key) + len(h.Value)
	}
	return int64(n)
}
