package embedded

// This file turns away clients that speak another protocol to the broker. A Kafka request begins with its size, and
// kfake allocates that many bytes and waits for them. Read as a size, the first four bytes of a TLS handshake are 369 MB,
// and those of an HTTP request are over a gigabyte. Kafka closes such a connection instead.

import (
	"errors"
	"net"
)

// largestRequest is the default of Kafka's socket.request.max.bytes.
const largestRequest = 100 << 20

// listenPlaintext is net.Listen for a broker without TLS.
func listenPlaintext(network, address string) (net.Listener, error) {
	l, err := net.Listen(network, address)
	if err != nil {
		return nil, err
	}
	return plaintextListener{l}, nil
}

type plaintextListener struct{ net.Listener }

func (l plaintextListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &plaintextConn{Conn: conn}, nil
}

// plaintextConn checks the first byte that it reads, which is the highest byte of the first request's size.
type plaintextConn struct {
	net.Conn
	checked bool
}

func (c *plaintextConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n == 0 || c.checked {
		return n, err
	}
	c.checked = true
	if p[0] > largestRequest>>24 {
		return 0, errors.New("the client does not speak Kafka's protocol")
	}
	return n, err
}
