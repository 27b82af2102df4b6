package member

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderInACrowdWaitsForItsWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &reader{Membership: &Membership{decoded: make(chan *chunk, maxChunks)}}
		r.decoded <- &chunk{}
		began := time.Now()
		change, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r.awaitWorker(change)
		if waited := time.Since(began).Round(time.Second); waited != time.Second {
			t.Errorf("the reader has seen a change of its partitions after %v", waited)
		}

		time.AfterFunc(time.Second, func() { <-r.decoded })
		r.awaitWorker(t.Context())
		if waited := time.Since(began).Round(time.Second); waited != 2*time.Second {
			t.Errorf("the reader went on after %v, and the worker took its chunk after 2s", waited)
		}
	})
}
