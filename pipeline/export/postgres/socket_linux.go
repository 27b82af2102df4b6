package postgres

import (
	"cmp"
	"net"
	"syscall"

	"golang.org/x/sys/unix"
)

// limitUnacknowledged makes the TCP connections of a dialer fail once sent data has not been acknowledged for some time.
func limitUnacknowledged(dialer *net.Dialer, milliseconds int) {
	dialer.Control = func(network, _ string, socket syscall.RawConn) error {
		if network == "unix" {
			return nil
		}
		var optionErr error
		err := socket.Control(func(fd uintptr) {
			optionErr = unix.SetsockoptInt(int(fd), unix.IPPROTO_TCP, unix.TCP_USER_TIMEOUT, milliseconds)
		})
		return cmp.Or(err, optionErr)
	}
}
