package embedded_test

import (
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

func TestOtherProtocolsAreTurnedAway(t *testing.T) {
	c := start(t, embedded.Options{})
	for protocol, opening := range map[string]string{"TLS": "\x16\x03\x01\x05", "HTTP": "GET / HTTP/1.1\r\n"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			conn, err := net.Dial("tcp", c.Brokers()[0])
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(30 * time.Second))
			if _, err := io.WriteString(conn, opening); err != nil {
				t.Fatal(err)
			}
			if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
				t.Error("the broker waits for the rest of a huge request, and should have closed the connection")
			}
		})
	}
}
