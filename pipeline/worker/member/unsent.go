package member

import (
	"sync/atomic"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/cluster"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file keeps produce requests small, by making the worker wait when a request's worth of records is unsent.
//
// A broker reads each request into one array. With Kafka's default heap, an array of 512 KiB or more is "humongous" for
// Java's garbage collector, and costs it extra work. kgo's own limit on requests is twice as high (requestsize.go),
// because kgo refuses any record that is larger than that limit.

const (
	maxUnsentBytes = 480 << 10            // measured before compression
	unsentWait     = 5 * time.Millisecond // the longest that the worker waits for one request
)

// unsent counts the bytes that were produced since the client last began to write a batch. The worker's goroutine calls
// add, and kgo's goroutines call take.
type unsent struct {
	bytes atomic.Int64
	taken chan struct{} // wakes a waiting add; it holds one signal, so none is lost if take comes just before the wait
}

func newUnsent() *unsent { return &unsent{taken: make(chan struct{}, 1)} }

// add counts a record that was just produced. If that fills a request, it waits until the client begins to write. The
// wait is limited, because a client writes nothing while its broker is slow or refuses records.
func (u *unsent) add(r *kgo.Record) {
	waiting := u.bytes.Add(cluster.RecordSize(r))
	if waiting < maxUnsentBytes {
		return
	}
	timeout := time.After(unsentWait)
	// A signal may be left from a batch that was written before these records, so the count is checked after each.
	for u.bytes.Load() >= maxUnsentBytes {
		select {
		case <-u.taken:
		case <-timeout:
			u.bytes.Store(0)
		}
	}
}

// take notes that the client begins to write a batch, and never blocks. It resets the whole count, although batches for
// other brokers may still be waiting, so their requests can be larger than the limit.
func (u *unsent) take() {
	u.bytes.Store(0)
	signal(u.taken)
}
