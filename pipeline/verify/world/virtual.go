package world

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// This file runs a world in virtual time. The clock moves only when all goroutines wait, so no
// timeout strikes because the machine is busy, and waiting takes no time. A goroutine that waits
// for a socket does not count as waiting, so brokers and registries are reached through memory.

// virtual has the network of each test that runs in virtual time.
var virtual sync.Map

// InVirtualTime runs a test whose world is in virtual time.
func InVirtualTime(t *testing.T, test func(*testing.T)) {
	t.Helper()
	RunBeside(t)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC))) // from 2000, to when the records of tests are past
		virtual.Store(t, &Network{})
		t.Cleanup(func() { virtual.Delete(t); time.Sleep(time.Hour) }) // the last timers of clients fire
		test(t)
	})
}

// Virtually returns a subtest that runs in virtual time.
func Virtually(test func(*testing.T)) func(*testing.T) {
	return func(t *testing.T) { InVirtualTime(t, test) }
}

// Network connects the parts of a world in memory. nil stands for the machine's sockets.
type Network struct {
	kfake.VirtualNetwork
	worlds int // Each world needs ports of its own.
}

// NetworkOf returns the network of a test in virtual time, or nil for any other test.
func NetworkOf(t *testing.T) *Network {
	n, _ := virtual.Load(t)
	found, _ := n.(*Network)
	return found
}

func (n *Network) brokerOptions() []kfake.Opt {
	if n == nil {
		return nil
	}
	port := 9092 + 2*n.worlds
	n.worlds++
	return []kfake.Opt{kfake.Ports(port, port+1), kfake.ListenFn(n.Listen)}
}

// ClientOptions returns the options that every client of a world needs.
func (n *Network) ClientOptions() []kgo.Opt {
	options := []kgo.Opt{kgo.DisableClientMetrics()} // each client would compress them, with megabytes of state
	if n != nil {
		options = append(options, kgo.Dialer(n.DialContext))
	}
	return options
}

var (
	servers      sync.Map // the networks of HTTP servers in memory, by address
	serversSoFar atomic.Int64
)

// serve starts an HTTP server in memory, and returns its URL. No socket can have its port.
func (n *Network) serve(t *testing.T, h http.Handler) string {
	address := fmt.Sprint("localhost:", 1<<16+serversSoFar.Add(1))
	listener, err := n.Listen("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	servers.Store(address, n)
	server := &http.Server{Handler: h}
	server.SetKeepAlivesEnabled(false)         // a transport that tests share would keep the connection
	go func() { _ = server.Serve(listener) }() // It ends with an error when the server is closed.
	t.Cleanup(func() {
		_ = server.Close()
		servers.Delete(address)
	})
	return "http://" + address
}

// reachServersInMemory teaches that to http.DefaultTransport, which the clients of registries copy.
func reachServersInMemory() {
	transport := http.DefaultTransport.(*http.Transport)
	socket := transport.DialContext
	transport.DialContext = func(ctx context.Context, kind, address string) (net.Conn, error) {
		if n, ok := servers.Load(address); ok {
			return n.(*Network).DialContext(ctx, kind, address)
		}
		return socket(ctx, kind, address)
	}
}
