package postgres

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// This file handles the keywords of libpq that pgx does not know. pgx would ignore their environment variables, and send
// the keywords to the server as settings, which the server refuses. One that restricts TLS or authentication is either
// enforced or refused here, but never ignored.

// libpqKeywords lacks replication, which libpq sends to the server too. An error of apply continues the words "sets
// KEYWORD, which", and must not quote the value.
var libpqKeywords = []struct {
	name     string
	variable string // applies unless the connection string or its service has the keyword; it may be empty
	apply    func(c *connector, value string) error
}{
	{"fallback_application_name", "", (*connector).setFallbackName},
	{"hostaddr", "", (*connector).setAddress}, // PGHOSTADDR restricts nothing, and would redirect exports that have ignored it.
	{"keepalives", "", keepAlive(func(k *net.KeepAliveConfig, n int) { k.Enable = n != 0 })},
	{"keepalives_count", "", keepAlive(func(k *net.KeepAliveConfig, n int) { k.Count = n })},
	{"keepalives_idle", "", keepAlive(func(k *net.KeepAliveConfig, n int) { k.Idle = time.Duration(n) * time.Second })},
	{"keepalives_interval", "", keepAlive(func(k *net.KeepAliveConfig, n int) { k.Interval = time.Duration(n) * time.Second })},
	{"ssl_min_protocol_version", "PGSSLMINPROTOCOLVERSION", (*connector).setMinTLS},
	{"ssl_max_protocol_version", "PGSSLMAXPROTOCOLVERSION", (*connector).setMaxTLS},
	{"tcp_user_timeout", "", (*connector).setUserTimeout},

	// These are refused wherever they would restrict the connection.
	{"gssencmode", "PGGSSENCMODE", (*connector).checkGSS},
	{"requirepeer", "PGREQUIREPEER", (*connector).checkPeer},
	{"requiressl", "", (*connector).checkRequireSSL}, // PGREQUIRESSL is a default for sslmode; see isTLSImplied.
	{"sslcrl", "PGSSLCRL", (*connector).checkRevocationFile},
	{"sslcrldir", "PGSSLCRLDIR", (*connector).checkRevocations},

	{"oauth_client_id", "", refuseKeyword},
	{"oauth_client_secret", "", refuseKeyword},
	{"oauth_issuer", "", refuseKeyword},
	{"oauth_scope", "", refuseKeyword},
	{"scram_client_key", "", refuseKeyword},
	{"scram_server_key", "", refuseKeyword},
	{"sslkeylogfile", "", refuseKeyword},

	// These restrict nothing. The export uses neither GSSAPI nor compression, and tries the hosts in their order.
	{"gssdelegation", "", ignoreKeyword},
	{"gsslib", "", ignoreKeyword},
	{"load_balance_hosts", "", ignoreKeyword},
	{"sslcompression", "", ignoreKeyword},
}

// connector has the settings that the keywords change.
type connector struct {
	conn *pgx.ConnConfig
	// attempts are the ways in which pgx tries to connect. With sslmode=prefer, each host has one with TLS and one without.
	attempts []*pgconn.FallbackConfig
	tls      []*tls.Config // of the attempts that have one
	dialer   net.Dialer
}

func attemptsOf(conn *pgx.ConnConfig) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: conn.Host, TLSConfig: conn.TLSConfig}}, conn.Fallbacks...)
}

// applyKeywords takes libpqKeywords out of the settings for the server, and applies them.
func applyKeywords(conn *pgx.ConnConfig) error {
	c := &connector{conn: conn, attempts: attemptsOf(conn)}
	// The negative KeepAlive turns the probes off unless KeepAliveConfig enables them. pgx limits the time with a context.
	c.dialer = net.Dialer{KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{Enable: true}}
	for _, attempt := range c.attempts {
		if attempt.TLSConfig != nil {
			c.tls = append(c.tls, attempt.TLSConfig)
		}
	}

	var refusals []string
	for _, k := range libpqKeywords {
		origin := "sets " + k.name
		value, isSet := conn.RuntimeParams[k.name]
		delete(conn.RuntimeParams, k.name)
		if !isSet {
			origin = "gets " + k.name + " from " + k.variable
			value = os.Getenv(k.variable)
		}
		if value == "" {
			continue
		}
		if err := k.apply(c, value); err != nil {
			refusals = append(refusals, fmt.Sprintf("%s, which %v", origin, err))
		}
	}
	if len(refusals) > 0 {
		return errors.New(strings.Join(refusals, ". It also "))
	}
	conn.DialFunc = c.dialer.DialContext
	return nil
}

var errUnsupported = errors.New("aggrun does not support")

func refuseKeyword(*connector, string) error { return errUnsupported }

func ignoreKeyword(*connector, string) error { return nil }

func keepAlive(set func(*net.KeepAliveConfig, int)) func(*connector, string) error {
	return func(c *connector, value string) error {
		n, err := strconv.ParseUint(value, 10, 31)
		if err != nil {
			return errors.New("has to be a whole number, and not negative")
		}
		set(&c.dialer.KeepAliveConfig, int(n))
		return nil
	}
}

// setUserTimeout takes milliseconds, as libpq does. The server has a setting of the same name, which gets any other
// value, such as 30s.
func (c *connector) setUserTimeout(value string) error {
	if milliseconds, err := strconv.ParseInt(value, 10, 32); err == nil {
		limitUnacknowledged(&c.dialer, max(int(milliseconds), 0))
	} else {
		c.conn.RuntimeParams["tcp_user_timeout"] = value
	}
	return nil
}

func (c *connector) setFallbackName(name string) error {
	params := c.conn.RuntimeParams
	params["application_name"] = cmp.Or(params["application_name"], name)
	return nil
}

// setAddress replaces the lookup of the host, whose name is still the one that the certificate must have. Without a
// host, pgx has chosen a Unix socket and dropped the settings for TLS, so the address must not be used.
func (c *connector) setAddress(address string) error {
	_, err := netip.ParseAddr(address)
	hasOtherHost := slices.ContainsFunc(c.attempts, func(a *pgconn.FallbackConfig) bool { return a.Host != c.conn.Host })
	if err != nil || hasOtherHost || usesSocket(c.attempts[0]) {
		return errors.New("has to be one IP address, for one name in host. Otherwise, write the addresses in host instead")
	}
	c.conn.LookupFunc = func(context.Context, string) ([]string, error) { return []string{address}, nil }
	return nil
}

func usesSocket(attempt *pgconn.FallbackConfig) bool {
	network, _ := pgconn.NetworkAddress(attempt.Host, attempt.Port)
	return network == "unix"
}

var tlsVersions = map[string]uint16{
	"tlsv1": tls.VersionTLS10, "tlsv1.1": tls.VersionTLS11, "tlsv1.2": tls.VersionTLS12, "tlsv1.3": tls.VersionTLS13,
}

// setMinTLS never lowers the minimum below Go's own, which is TLS 1.2.
func (c *connector) setMinTLS(name string) error {
	version, isKnown := tlsVersions[strings.ToLower(name)]
	if !isKnown {
		return errors.New("has to be TLSv1, TLSv1.1, TLSv1.2 or TLSv1.3")
	}
	for _, config := range c.tls {
		config.MinVersion = max(version, tls.VersionTLS12)
	}
	return nil
}

// setMaxTLS runs after setMinTLS. It refuses an empty range, with which sslmode=prefer would silently do without TLS.
func (c *connector) setMaxTLS(name string) error {
	version := tlsVersions[strings.ToLower(name)]
	for _, config := range c.tls {
		if version < max(config.MinVersion, tls.VersionTLS12) {
			return errors.New("has to be TLSv1.2 or TLSv1.3, and not below ssl_min_protocol_version")
		}
		config.MaxVersion = version
	}
	return nil
}

func (c *connector) checkGSS(mode string) error {
	if mode != "disable" && mode != "prefer" {
		return errors.New("has to be disable or prefer, because aggrun encrypts only with TLS")
	}
	return nil
}

func (c *connector) checkPeer(string) error {
	if slices.ContainsFunc(c.attempts, usesSocket) {
		return errUnsupported
	}
	return nil
}

func isPlainTCP(attempt *pgconn.FallbackConfig) bool {
	return attempt.TLSConfig == nil && !usesSocket(attempt)
}

func (c *connector) checkRequireSSL(value string) error {
	if value != "0" && slices.ContainsFunc(c.attempts, isPlainTCP) {
		return errors.New("is obsolete. Write sslmode=require instead")
	}
	return nil
}

// isTLSImplied reports whether PGREQUIRESSL turns the default sslmode into require. As in libpq, its value has to begin
// with 1, and any other source of an sslmode wins.
//
// pgx does not say where the sslmode came from, so a service that sets prefer cannot be told from the default.
func isTLSImplied(conn *pgx.ConnConfig) bool {
	_, hasKeyword := conn.RuntimeParams["requiressl"]
	if hasKeyword || os.Getenv("PGSSLMODE") != "" || !strings.HasPrefix(os.Getenv("PGREQUIRESSL"), "1") {
		return false
	}
	return prefersTLS(conn)
}

// checkRevocationFile passes over a file that does not exist, as libpq does. A missing sslcrldir is not passed over.
func (c *connector) checkRevocationFile(path string) error {
	if _, err := os.Stat(path); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	return c.checkRevocations(path)
}

// checkRevocations accepts a connection that has no root certificates, because libpq then reads no revocations either.
func (c *connector) checkRevocations(string) error {
	hasRoots := func(config *tls.Config) bool {
		usesSystemRoots := !config.InsecureSkipVerify || config.VerifyPeerCertificate != nil
		return config.RootCAs != nil || usesSystemRoots
	}
	if slices.ContainsFunc(c.tls, hasRoots) {
		return errors.New("aggrun does not support. Remove it only if you can do without the check for revoked certificates")
	}
	return nil
}
