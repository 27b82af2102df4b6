package postgres

import (
	"net"
	"path/filepath"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"
)

func TestUserTimeoutIsAnOptionOfTheSocket(t *testing.T) {
	config, err := parseConfig("host=localhost tcp_user_timeout=90000")
	if err != nil {
		t.Fatal(err)
	}
	dial := func(network, address string) syscall.RawConn {
		listener, err := net.Listen(network, address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { listener.Close() })
		conn, err := config.ConnConfig.DialFunc(t.Context(), network, listener.Addr().String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		socket, err := conn.(syscall.Conn).SyscallConn()
		if err != nil {
			t.Fatal(err)
		}
		return socket
	}
	dial("unix", filepath.Join(t.TempDir(), "s")) // It has no such option, and has to work all the same.
	var got int
	dial("tcp", "127.0.0.1:0").Control(func(fd uintptr) {
		got, err = unix.GetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT)
	})
	if err != nil || got != 90000 {
		t.Errorf("got %d, %v", got, err)
	}
}
