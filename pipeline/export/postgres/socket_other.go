//go:build !linux

package postgres

import "net"

// limitUnacknowledged does nothing, like libpq on a system without TCP_USER_TIMEOUT.
func limitUnacknowledged(*net.Dialer, int) {}
