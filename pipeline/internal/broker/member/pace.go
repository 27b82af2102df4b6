package member

import (
	"context"
	"encoding/binary"
	"net"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file spaces the fetches of a membership that keeps up. kgo asks again as soon as it is polled, and a
// broker answers with the first record that comes. So each live record would cost a request, which is a
// hundred times the work of the record itself.
//
// The request is held back on its connection, because kgo has no other place for it. To poll later
// would leave a stale answer waiting, and double the requests. FetchMinBytes needs a short
// FetchMaxWait, with which an idle reader asks all the time; neither can be changed in a client.

// fetchEvery is how often a broker is asked at most, while nothing is left to read. Twice this is a
// little more than the time for which live results wait, so their commit follows a fetch at once.
const fetchEvery = 110 * time.Millisecond

// hurryFor is how long fetches are not held back after one has left records unread.
const hurryFor = time.Second

// pacer divides time into turns of fetchEvery, and allows each connection one fetch in a turn. So a
// record after a silence is not delayed, and all brokers are asked at the same moment, for which the
// process wakes once.
type pacer struct {
	began     time.Time
	pacedFrom atomic.Int64 // the time after began from which fetches are paced, ns
}

// newPacer returns a pacer that hurries at first, since a membership may begin with a backlog.
func newPacer() *pacer {
	p := &pacer{began: time.Now()}
	p.hurry()
	return p
}

func (p *pacer) hurry() { p.pacedFrom.Store(int64(time.Since(p.began) + hurryFor)) }

// paces reports whether fetches are held back now.
func (p *pacer) paces() bool { return time.Since(p.began) >= time.Duration(p.pacedFrom.Load()) }

// polled hurries if a fetch has not brought all that a partition has.
func (p *pacer) polled(f kgo.FetchPartition) {
	if f.Records[len(f.Records)-1].Offset+1 < f.LastStableOffset {
		p.hurry()
	}
}

// awaitTurn waits for a turn after last, and returns it.
func (p *pacer) awaitTurn(last int64) (turn int64) {
	if p.paces() {
		time.Sleep(time.Duration(last+1)*fetchEvery - time.Since(p.began))
	}
	return int64(time.Since(p.began) / fetchEvery)
}

type dialer = func(ctx context.Context, network, host string) (net.Conn, error)

// options make a client connect as like does, and pace its fetches. They have to come last.
func (p *pacer) options(like *kgo.Client) []kgo.Opt {
	dial := like.OptValue(kgo.Dialer).(dialer) // includes TLS, in whichever way that was set
	return []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return p.paced(conn), nil
	})}
}

func (p *pacer) paced(conn net.Conn) net.Conn { return &pacedConn{Conn: conn, pacer: p, lastTurn: -1} }

// pacedConn is a connection to a broker. kgo writes each request at once, and one after the other.
type pacedConn struct {
	net.Conn
	pacer    *pacer
	lastTurn int64 // of the last fetch
}

func (c *pacedConn) Write(request []byte) (int, error) {
	const keyAt = 4 // behind the length
	if len(request) >= keyAt+2 && kmsg.Key(binary.BigEndian.Uint16(request[keyAt:])) == kmsg.Fetch {
		c.lastTurn = c.pacer.awaitTurn(c.lastTurn)
	}
	return c.Conn.Write(request)
}
