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

// This file spaces out the fetches of a membership that keeps up with its source. kgo fetches again as soon as it is
// polled, and a broker answers with the first record that comes. So each new record would cost a request, which is a
// hundred times the work of the record itself.
//
// Time is divided into turns, and each connection may send one fetch in a turn. For example, turn 11 lasts from 1,210
// to 1,320 ms. A fetch that is sent at 1,250 ms and answered at 1,260 ms makes the next one wait until 1,320 ms. If the
// broker has no record until 2,000 ms, the next fetch is sent at once, so records after a silence are not delayed. All
// connections share the turns, so all brokers are asked at the same moment, and the process wakes only once for that.
//
// A pipeline with long windows is relaxed while nothing happens (relax.go). Its turns are then six times as long, so
// the fetch of 1,250 ms is still followed by one at 1,320 ms, but the next one waits until 1,980 ms.
//
// The request is held back on its connection, because kgo has no other place for it. Polling later would leave a stale
// answer waiting, and double the number of requests. FetchMinBytes would need a short FetchMaxWait, with which an idle
// reader asks all the time, and neither option can be changed once a client exists.

// fetchEvery is the length of a turn. Two turns are a little longer than the time for which the results of a live
// pipeline wait for their commit, so that the commit directly follows a fetch.
const fetchEvery = 110 * time.Millisecond

// relaxedTurns is how many turns make one turn of a relaxed pipeline. It delays results by up to 550 ms more. Records
// also seem to arrive 330 ms later on average, by which the clock may hold the watermark back (engine/progress.go).
// The sum has to stay below a second.
const relaxedTurns = 6

// hurryFor is how long fetches are not held back after one of them has left records unread.
const hurryFor = time.Second

// pacer decides when the clients of a membership's readers may fetch. The readers, the worker and kgo's goroutines all
// use it.
type pacer struct {
	began     time.Time    // when turn 0 began; it never changes
	pacedFrom atomic.Int64 // fetches are held back from this time on, in ns after began

	mayRelax    func() bool  // reports whether the pipeline's spec allows long turns
	relaxedFrom atomic.Int64 // turns may be long from this time on, in ns after began
	resultsWait atomic.Bool  // the worker has closed windows, and is about to commit their results
}

// newPacer returns a pacer that hurries at first, since a membership may begin with a backlog.
func newPacer(mayRelax func() bool) *pacer {
	p := &pacer{began: time.Now(), mayRelax: mayRelax}
	p.hurry()
	p.stir()
	return p
}

// hurry lets all fetches go at once, for the time hurryFor from now.
func (p *pacer) hurry() { p.pacedFrom.Store(int64(time.Since(p.began) + hurryFor)) }

// paces reports whether fetches are held back now.
func (p *pacer) paces() bool { return time.Since(p.began) >= time.Duration(p.pacedFrom.Load()) }

// polled looks at what a fetch has brought for a partition, which is at least one record. If the partition has more
// committed records than that, there is a backlog, and the pacer hurries.
func (p *pacer) polled(f kgo.FetchPartition) {
	nextOffset := f.Records[len(f.Records)-1].Offset + 1
	if nextOffset < f.LastStableOffset {
		p.hurry()
	}
}

// awaitTurn waits until the turn with the number lastTurn is over, unless the pacer hurries. It returns the number of
// the current turn.
func (p *pacer) awaitTurn(lastTurn int64) int64 {
	if p.paces() {
		p.sleepUntil(lastTurn + 1)
	}
	// A long turn is waited out in short ones, so that whatever ends the relaxation takes effect as soon as usual.
	nextLongTurn := (lastTurn + relaxedTurns) / relaxedTurns * relaxedTurns
	for p.turn() < nextLongTurn && p.relaxed() && !p.resultsWait.Load() {
		p.sleepUntil(p.turn() + 1)
	}
	return p.turn()
}

// turn returns the number of the current turn.
func (p *pacer) turn() int64 { return int64(time.Since(p.began) / fetchEvery) }

// sleepUntil waits until a turn begins. It returns at once if that turn has already begun.
func (p *pacer) sleepUntil(turn int64) {
	time.Sleep(time.Duration(turn)*fetchEvery - time.Since(p.began))
}

type dialer = func(ctx context.Context, network, host string) (net.Conn, error)

// options returns the options that make a new client connect in the same way as the client model, and pace its fetches.
// They have to come after all other options, since they replace any dialer that those set.
func (p *pacer) options(model *kgo.Client) []kgo.Opt {
	dial := model.OptValue(kgo.Dialer).(dialer) // This dialer includes TLS, in whichever way that was configured.
	dialPaced := func(ctx context.Context, network, host string) (net.Conn, error) {
		conn, err := dial(ctx, network, host)
		if err != nil {
			return nil, err
		}
		return p.paced(conn), nil
	}
	// kgo refuses to have both a TLS configuration and a dialer, so we remove the one that Config.Options may have set.
	return []kgo.Opt{kgo.DialTLSConfig(nil), kgo.Dialer(dialPaced)}
}

// paced returns a connection that holds back the fetches which are written to conn.
func (p *pacer) paced(conn net.Conn) net.Conn { return &pacedConn{Conn: conn, pacer: p, lastTurn: -1} }

// pacedConn is a connection to a broker. kgo writes each request with one call of Write, and one request after the
// other. So each call begins with the header of a request, and lastTurn needs no lock.
type pacedConn struct {
	net.Conn
	pacer    *pacer
	lastTurn int64 // the turn in which the last fetch was sent, or -1 before the first one
}

// Write sends a request. If it is a fetch, Write first waits for the connection's next turn.
func (c *pacedConn) Write(request []byte) (int, error) {
	// A request begins with 4 bytes for its length, and 2 bytes for the API key, which says what kind of request it is.
	const keyAt = 4
	isFetch := len(request) >= keyAt+2 && kmsg.Key(binary.BigEndian.Uint16(request[keyAt:])) == kmsg.Fetch
	if isFetch {
		c.lastTurn = c.pacer.awaitTurn(c.lastTurn)
	}
	return c.Conn.Write(request)
}
