// Package connect sets up connections to Kafka clusters and schema registries. It handles TLS with custom certificate
// authorities and client certificates, logins and their secrets, and it explains why a connection was refused. Callers
// describe a connection as a Cluster or a Registry, and use these methods:
//
//   - Cluster.Options returns the options for a kgo client.
//   - Registry.Transport returns the transport for an HTTP client.
//   - Explain, on either type, rewrites a connection error to name the setting that causes it. It returns a *Refusal if
//     trying again would not help.
//
// Secrets and certificate files are read again for every new connection, so they can be rotated without a restart. Only
// tokens that a service has issued are cached. A secret that has been read stays in a Value, which prints as asterisks,
// until it is handed to a library.
//
// The table of SASL mechanisms is in logins.go.
package connect

import (
	"log/slog"
	"net"
	"net/url"
	"os"

	"github.com/aggrun/aggrun/spec"
)

// Cluster is how to reach brokers.
type Cluster struct {
	Brokers []string // host:port
	TLS     *spec.TLS
	SASL    *spec.SASL
	Surroundings

	ClientID string // "": aggrun
	Rack     string // "": none

	tokens tokenCache
}

// Registry is how to reach a schema registry.
type Registry struct {
	Name string
	spec.Registry
	Surroundings

	tokens tokenCache
}

// Surroundings are what a connection needs beside its own settings.
type Surroundings struct {
	// Place returns where a setting was made, given its path in a spec, such as
	// "kafka.tls.ca". Messages begin with it. nil: they begin with the path.
	Place func(path string) string
	Env   func(string) (string, bool) // looks up a variable; nil: in the process's environment
	Log   *slog.Logger                // nil: none
}

func (s Surroundings) at(path string) string {
	if s.Place == nil {
		return path
	}
	return s.Place(path)
}

func (s Surroundings) env(name string) (string, bool) {
	if s.Env == nil {
		return os.LookupEnv(name)
	}
	return s.Env(name)
}

func (s Surroundings) log() *slog.Logger {
	if s.Log == nil {
		return slog.New(slog.DiscardHandler)
	}
	return s.Log
}

// path returns the registry's path in a spec.
func (r *Registry) path() string { return "registries." + r.Name }

// Refusal says why a connection is refused, and what to do.
type Refusal struct {
	Msg string
	// Doubtful means that the broker may only be starting or stopping: it closed the
	// connection, as such a broker also does.
	Doubtful bool
}

func (r *Refusal) Error() string { return r.Msg }

// Check refuses settings that do not go together, or that would show a secret to
// somebody who listens.
func (c *Cluster) Check() error {
	if err := c.checkTLS("kafka", c.TLS); err != nil {
		return err
	}
	for _, b := range c.Brokers {
		if hasLogin(b) {
			return c.refuse("kafka.brokers", "a broker address contains credentials; "+
				"write only host:port, and put the credentials in kafka.sasl")
		}
	}
	switch s := c.SASL; {
	case s == nil:
		return nil
	case c.TLS == nil && c.login().needsTLS:
		return c.refuse("kafka.sasl.mechanism", "%s sends the secret unencrypted, so it needs TLS. "+
			"Use SCRAM, or enable TLS by writing `tls: {}` under kafka, which trusts the system's certificate authorities",
			s.Mechanism)
	}
	return c.login().check(c)
}

// Check refuses settings that do not go together, or that would show a secret to
// somebody who listens.
func (r *Registry) Check() error {
	u, err := url.Parse(r.URL)
	if err != nil || u.Host == "" || hasLogin(r.URL) {
		return r.refuse(r.path()+".url", "expected the URL of a schema registry without credentials; "+
			"put those in username and password")
	}
	if err := r.checkTLS(r.path(), r.TLS); err != nil {
		return err
	}
	switch {
	case r.Username.IsZero() != r.Password.IsZero():
		return r.refuse(r.path(), "username and password must be set together; set both, or use a token instead")
	case r.hasLogin() && u.Scheme != "https" && !IsLocal(u.Hostname()):
		return r.refuse(r.path(), "http:// would send the credentials unencrypted; use https://")
	case r.TLS != nil && u.Scheme != "https":
		return r.refuse(r.path()+".tls", "this setting applies only to https://, but the URL begins with http://. "+
			"Change the URL, or remove tls")
	}
	if err := r.checkOAuth(r.path(), r.OAuth); err != nil {
		return err
	}
	return r.checkTenant(r.path(), r.Tenant)
}

func (r *Registry) hasLogin() bool { return !r.Username.IsZero() || r.hasToken() }

func (r *Registry) hasToken() bool { return !r.Token.IsZero() || !r.OAuth.IsZero() }

func (s Surroundings) checkTLS(path string, t *spec.TLS) error {
	switch {
	case t == nil:
		return nil
	case (t.Cert == "") != (t.Key == ""):
		return s.refuse(path+".tls", "cert and key must be set together; add the missing one")
	case t.Key == "" && !t.Password.IsZero():
		return s.refuse(path+".tls.password", "this password decrypts a private key, but no key is set; set cert and key too")
	}
	return nil
}

// IsLocal reports whether what is sent to host stays on this machine.
func IsLocal(host string) bool {
	ip := net.ParseIP(host)
	return host == "localhost" || ip != nil && ip.IsLoopback()
}
