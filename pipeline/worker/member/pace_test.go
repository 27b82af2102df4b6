package member

import (
	"encoding/binary"
	"net"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// discarding is a connection whose writes succeed at once.
type discarding struct{ net.Conn }

func (discarding) Write(b []byte) (int, error) { return len(b), nil }

func TestPacing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPacer(func() bool { return false })
		one, other := p.paced(discarding{}), p.paced(discarding{})
		f := func(what string, conn net.Conn, key kmsg.Key, want ...time.Duration) {
			t.Helper()
			var waits []time.Duration
			for range want {
				began := time.Now()
				conn.Write(binary.BigEndian.AppendUint16(make([]byte, 4), uint16(key)))
				waits = append(waits, time.Since(began))
			}
			if !slices.Equal(waits, want) {
				t.Errorf("%s: requests waited %v, want %v", what, waits, want)
			}
		}
		brought := func(last, stable int64) {
			p.polled(kgo.FetchPartition{Records: []*kgo.Record{{Offset: last}}, LastStableOffset: stable})
		}
		f("at the start", one, kmsg.Fetch, 0, 0, 0)
		time.Sleep(10 * fetchEvery)
		brought(9, 10)
		f("live, after a silence", one, kmsg.Fetch, 0, fetchEvery, fetchEvery)
		f("other requests", one, kmsg.Metadata, 0, 0)
		time.Sleep(fetchEvery / 2)
		f("another broker", other, kmsg.Fetch, 0, fetchEvery/2)
		brought(19, 21)
		f("a backlog", other, kmsg.Fetch, 0, 0, 0)
		time.Sleep(10 * fetchEvery)
		f("live again", other, kmsg.Fetch, 0, fetchEvery)
	})
}
