package member

import (
	"bytes"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// The worker waits only if a request is full, and until the client writes it or the limit is over.
func TestUnsent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		with := compressor{unsent: newUnsent()}
		write := func() { with.Compress(new(bytes.Buffer), nil) }
		part := make([]byte, maxUnsentBytes/6)
		half := &kgo.Record{Key: part, Value: part, Headers: []kgo.RecordHeader{{Value: part}}}
		waits := func(what string, want time.Duration) {
			t.Helper()
			began := time.Now()
			if with.unsent.add(half); time.Since(began) != want {
				t.Errorf("%s: the worker waits %v, want %v", what, time.Since(began), want)
			}
		}
		waits("half a request", 0)
		write()
		waits("half of the next request", 0)
		time.AfterFunc(time.Millisecond, write)
		waits("a full request", time.Millisecond)
		waits("after it was written", 0)
		waits("a request that is never written", unsentWait)
		waits("after the limit", 0)
	})
}
