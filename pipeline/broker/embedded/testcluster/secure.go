package testcluster

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/aggrun/aggrun/pipeline/broker/embedded"
)

// Secure is a cluster whose brokers authenticate clients and check ACLs. If
// AGGRUN_TEST_LOGIN and the related variables are set, it is the real cluster that
// .ci/harness/secure starts, else an embedded one. Cluster connects as the
// administrator.
type Secure struct {
	*Cluster
	Login   string            // broker that accepts logins over TLS
	Mutual  string            // broker that accepts client certificates
	Expired string            // broker with an expired certificate
	Files   string            // folder with the certificates ca, broker, expired, aggrun and stranger
	Env     map[string]string // variables for the administrator's commands, in addition to the brokers
	Plain   [2]string         // a user of PLAIN and the password
}

// administrator is the user that administers embedded clusters.
const administrator, administratorPassword = "admin", "admin-secret"

// NewSecure returns such a cluster. It exists until the test ends.
func NewSecure(t testing.TB) *Secure {
	t.Helper()
	s := &Secure{
		Login: os.Getenv("AGGRUN_TEST_LOGIN"), Mutual: os.Getenv("AGGRUN_TEST_MUTUAL"), Expired: os.Getenv("AGGRUN_TEST_EXPIRED"),
		Files: os.Getenv("AGGRUN_TEST_TLS"), Plain: [2]string{"plain", "plain-secret"},
	}
	if s.Login != "" {
		s.Cluster = New(t)
		return s
	}
	s.embed(t)
	return s
}

// embed starts brokers in the process, one for each kind of listener.
func (s *Secure) embed(t testing.TB) {
	t.Helper()
	s.Files = t.TempDir()
	ca, err := NewAuthority(s.Files, "ca")
	if err == nil {
		_, err = NewAuthority(s.Files, "stranger")
	}
	for name, until := range map[string]time.Duration{"broker": time.Hour, "aggrun": time.Hour, "expired": -time.Hour} {
		if err == nil {
			err = ca.Issue(name, until)
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	server := func(name string, clients tls.ClientAuthType) *tls.Config {
		config, err := ca.Server(name, clients)
		if err != nil {
			t.Fatal(err)
		}
		return config
	}
	login := server("broker", tls.NoClientCert)
	s.Cluster = &Cluster{Prefix: prefix(t)}
	s.start(t, embedded.Options{Broker: []kfake.Opt{
		kfake.TLS(login), kfake.EnableSASL(), kfake.EnableACLs(),
		kfake.Superuser("SCRAM-SHA-512", administrator, administratorPassword),
		kfake.User("PLAIN", s.Plain[0], s.Plain[1]),
	}})
	s.Login = s.Brokers[0]
	s.Mutual = listener(t, kfake.TLS(server("broker", tls.RequireAndVerifyClientCert)))
	s.Expired = listener(t, kfake.TLS(server("expired", tls.NoClientCert)))
	trusting := &tls.Config{RootCAs: login.ClientCAs, MinVersion: tls.VersionTLS12}
	s.Options = []kgo.Opt{kgo.DialTLSConfig(trusting), kgo.SASL(scram.Auth{User: administrator, Pass: administratorPassword}.AsSha512Mechanism())}
	s.Env = map[string]string{
		"AGGRUN_TLS_CA":         filepath.Join(s.Files, "ca.pem"),
		"AGGRUN_SASL_MECHANISM": "SCRAM-SHA-512",
		"AGGRUN_SASL_USERNAME":  administrator,
		"AGGRUN_SASL_PASSWORD":  administratorPassword,
	}
}

func listener(t testing.TB, opts ...kfake.Opt) string {
	t.Helper()
	c, err := kfake.NewCluster(append(opts, kfake.NumBrokers(1))...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c.ListenAddrs()[0]
}

// File returns the path of a certificate or key.
func (s *Secure) File(name string) string { return filepath.Join(s.Files, name) }
