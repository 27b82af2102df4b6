package member

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestReaderInACrowdWaitsForItsWorker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := &Membership{Pipeline: &Pipeline{}, decoded: make(chan *chunk, maxChunks), ctx: t.Context(), pollTimer: time.NewTimer(time.Hour)}
		m.UntilEnd = true
		r := &reader{Membership: m, chunkTaken: make(chan struct{}, 1)}
		m.readers = []*reader{r}
		m.decoded <- &chunk{}
		m.decoded <- &chunk{}
		began := time.Now()
		change, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		r.awaitWorker(change)
		if waited := time.Since(began); waited != time.Second {
			t.Errorf("the reader has seen a change of its partitions after %v", waited)
		}

		go func() {
			for range 2 {
				time.Sleep(time.Second)
				m.awaitInput()
			}
		}()
		r.awaitWorker(t.Context())
		if waited := time.Since(began); waited != 3*time.Second {
			t.Errorf("the reader went on after %v, and the worker took its last chunk after 3s", waited)
		}
	})
}
