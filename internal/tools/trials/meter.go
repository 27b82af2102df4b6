//go:build unix

package main

import (
	"context"
	"encoding/binary"
	"io"
	"maps"
	"net"
	"strconv"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file counts the connections and requests of a worker from the outside, so that any release can be measured.

// meter is a proxy between a worker and the brokers. It listens on one port for each broker, and puts these ports into
// the answers that tell a client where the brokers are.
type meter struct {
	ctx context.Context // When it ends, the meter stops listening.

	mu      sync.Mutex
	ports   map[string]int32 // by the address of the broker
	reading meterReading
}

// meterReading is what a meter has counted since it was made.
type meterReading struct {
	opened, closed int // connections
	requests       map[kmsg.Key]int
}

func newMeter(ctx context.Context) *meter {
	return &meter{ctx: ctx, ports: map[string]int32{}, reading: meterReading{requests: map[kmsg.Key]int{}}}
}

func (m *meter) read() meterReading {
	m.mu.Lock()
	defer m.mu.Unlock()
	reading := m.reading
	reading.requests = maps.Clone(reading.requests)
	return reading
}

func (m *meter) count(add func(*meterReading)) {
	m.mu.Lock()
	defer m.mu.Unlock()
	add(&m.reading)
}

// meterHost is where every meter listens.
const meterHost = "127.0.0.1"

// portFor returns the port of meterHost that leads to a broker.
func (m *meter) portFor(broker string) (int32, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if port, ok := m.ports[broker]; ok {
		return port, nil
	}
	listener, err := (&net.ListenConfig{}).Listen(m.ctx, "tcp", meterHost+":0")
	if err != nil {
		return 0, err
	}
	context.AfterFunc(m.ctx, func() { _ = listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go m.serve(client, broker)
		}
	}()
	m.ports[broker] = int32(listener.Addr().(*net.TCPAddr).Port)
	return m.ports[broker], nil
}

// serve passes on the requests of one connection until either side closes it.
func (m *meter) serve(client net.Conn, address string) {
	defer client.Close()
	broker, err := (&net.Dialer{}).DialContext(m.ctx, "tcp", address)
	if err != nil {
		return
	}
	defer broker.Close()
	m.count(func(r *meterReading) { r.opened++ })
	defer m.count(func(r *meterReading) { r.closed++ })

	var unanswered sync.Map // the requests, without their content, by correlation id
	go func() {
		defer client.Close()
		m.passAnswers(broker, client, &unanswered)
	}()
	for {
		// A request begins with its API key, its version and its correlation id.
		frame, err := readFrame(client)
		if err != nil || len(frame) < 8 {
			return
		}
		key := kmsg.Key(binary.BigEndian.Uint16(frame))
		m.count(func(r *meterReading) { r.requests[key]++ })
		if key == kmsg.Metadata || key == kmsg.FindCoordinator {
			request := key.Request()
			request.SetVersion(int16(binary.BigEndian.Uint16(frame[2:])))
			unanswered.Store(binary.BigEndian.Uint32(frame[4:]), request)
		}
		if writeFrame(broker, frame) != nil {
			return
		}
	}
}

// passAnswers passes on the answers of one connection, and redirects those to the requests in unanswered.
func (m *meter) passAnswers(broker, client net.Conn, unanswered *sync.Map) {
	for {
		frame, err := readFrame(broker)
		if err != nil || len(frame) < 4 {
			return
		}
		if request, ok := unanswered.LoadAndDelete(binary.BigEndian.Uint32(frame)); ok {
			frame, err = m.redirect(request.(kmsg.Request), frame)
		}
		if err != nil || writeFrame(client, frame) != nil {
			return
		}
	}
}

// redirect returns an answer in which the addresses of the meter stand for those of the brokers.
func (m *meter) redirect(request kmsg.Request, frame []byte) ([]byte, error) {
	headerSize := 4 // the correlation id
	if request.IsFlexible() {
		headerSize++ // an empty list of tagged fields
	}
	response := request.ResponseKind()
	err := response.ReadFrom(frame[headerSize:])
	replace := func(host *string, port *int32) {
		if err == nil && *port > 0 {
			*port, err = m.portFor(net.JoinHostPort(*host, strconv.Itoa(int(*port))))
			*host = meterHost
		}
	}
	switch r := response.(type) {
	case *kmsg.MetadataResponse:
		for i := range r.Brokers {
			replace(&r.Brokers[i].Host, &r.Brokers[i].Port)
		}
	case *kmsg.FindCoordinatorResponse:
		replace(&r.Host, &r.Port)
		for i := range r.Coordinators {
			replace(&r.Coordinators[i].Host, &r.Coordinators[i].Port)
		}
	}
	return response.AppendTo(frame[:headerSize:headerSize]), err
}

// readFrame reads a request or an answer, each of which follows its length.
func readFrame(from io.Reader) ([]byte, error) {
	var length uint32
	if err := binary.Read(from, binary.BigEndian, &length); err != nil {
		return nil, err
	}
	frame := make([]byte, length)
	_, err := io.ReadFull(from, frame)
	return frame, err
}

func writeFrame(to io.Writer, frame []byte) error {
	_, err := to.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(frame))), frame...))
	return err
}
