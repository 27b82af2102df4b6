package spec

// This file defines how clusters and registries are reached: logins, trusted
// certificates, and references to secrets. A spec never contains a secret itself.

import (
	"fmt"
	"regexp"
	"slices"

	"cuelang.org/go/cue"
)

// Kafka is the kafka section of a spec, which describes the connection to the cluster that has the source and sink
// topics. To connect with these settings, copy them into a connect.Cluster.
type Kafka struct {
	// Brokers lists the bootstrap servers, each as host:port.
	Brokers []string
	// Group is the prefix of the consumer groups: a pipeline uses the group <Group>.<pipeline id>. It is empty if the
	// spec does not set it.
	Group string
	// TLS configures encryption. If it is nil, connections are not encrypted.
	TLS *TLS
	// SASL configures authentication. If it is nil, SASL is not used.
	SASL *SASL

	// ClientID is the client.id that brokers show in their logs and use for quotas. The empty value means "aggrun".
	ClientID string
	// Rack is the client.rack of the worker, which lets it fetch from a replica in the same rack. It may be empty.
	Rack string
}

// Registry describes the connection to a schema registry that has Confluent's REST API. At most one way to authenticate
// is set: Username with Password, Token, or OAuth.
type Registry struct {
	// URL is the base URL of the registry, without credentials.
	URL string
	// Username is the user for HTTP basic authentication.
	Username Name
	// Password is the password for HTTP basic authentication.
	Password Secret
	// Token is the token for bearer authentication.
	Token Secret
	// Tenant has the ids that Confluent Cloud expects together with a token.
	Tenant Tenant
	// TLS applies to an https URL. If it is nil, the system's certificate authorities are trusted.
	TLS *TLS
	// OAuth says how to obtain bearer tokens from a token server.
	OAuth OAuth
}

// TLS says which certificate authorities to trust and, for mutual TLS, which client certificate to present.
type TLS struct {
	// CA is the path of a PEM file with the certificate authorities to trust. If it is empty, those of the system are
	// trusted.
	CA string
	// Cert and Key are the paths of the PEM files with the client certificate and its private key. They are empty if
	// there is no client certificate.
	Cert, Key string
	// Password decrypts the private key, if that is encrypted.
	Password Secret
	// ServerName is the name that the server's certificate must have. If it is empty, the host name is expected.
	ServerName string
}

// Tenant holds the ids that Confluent Cloud expects together with a token. Empty ids are not sent.
type Tenant struct {
	// LogicalCluster is the id of the cluster or registry, such as "lkc-abc123".
	LogicalCluster string
	// IdentityPool is the id of the identity pool, such as "pool-Ab1".
	IdentityPool string
}

// Secret says where to read a password or a token. A spec never contains the secret itself, and this package does not
// read it. At most one of the fields is set.
type Secret struct {
	// Env is the name of an environment variable that holds the secret.
	Env string
	// File is the path of a file that holds the secret.
	File string
}

// IsZero reports whether no secret is configured.
func (s Secret) IsZero() bool { return s == Secret{} }

// String returns the reference as a spec writes it, such as "{env: KAFKA_PASSWORD}", or "" for the zero Secret. It is
// safe to log, because it does not contain the secret.
func (s Secret) String() string {
	switch {
	case s.Env != "":
		return fmt.Sprintf("{env: %s}", s.Env)
	case s.File != "":
		return fmt.Sprintf("{file: %s}", s.File)
	}
	return ""
}

// Name is a user name or a client id. It is either written in the spec or, like a [Secret], read from an environment
// variable or a file.
type Name struct {
	// Text is the name if the spec contains it literally.
	Text string
	// Secret says where to read the name otherwise.
	Secret
}

// IsZero reports whether no name is configured.
func (n Name) IsZero() bool { return n == Name{} }

// String returns Text if it is set, and otherwise the reference that says where to read the name.
func (n Name) String() string {
	if n.Text != "" {
		return n.Text
	}
	return n.Secret.String()
}

// Pos returns the position at which the value at path, such as "kafka.tls.ca", was written. If the user left the value
// out, Pos returns the position of its nearest ancestor that was written, or the zero Position if there is none.
func (s *Spec) Pos(path string) Position {
	if s.origins == nil {
		return Position{}
	}
	for ; path != ""; path = parent(path) {
		if pos, ok := s.origins.at[path]; ok {
			return pos
		}
	}
	return Position{}
}

const (
	aSecret = "{env: NAME} or {file: PATH}"
	aName   = "a name, {env: NAME} or {file: PATH}"
)

// secrets maps the general path (see place) of each field that takes a secret to a description of what may be written
// there.
var secrets = map[string]string{
	"kafka.tls.password":               aSecret,
	"kafka.sasl.username":              aName,
	"kafka.sasl.password":              aSecret,
	"kafka.sasl.token":                 aSecret,
	"kafka.sasl.oauth.client_id":       aName,
	"kafka.sasl.oauth.client_secret":   aSecret,
	"registries.*.oauth.client_id":     aName,
	"registries.*.oauth.client_secret": aSecret,
	"registries.*.username":            aName,
	"registries.*.password":            aSecret,
	"registries.*.token":               aSecret,
	"registries.*.tls.password":        aSecret,
	"databases.*.postgres":             aSecret,
}

var variable = regexp.MustCompile(`^[A-Za-z_][A-Za-z0-9_]*$`)

// secret checks the value v of a field that takes a secret. want describes what is allowed. The messages never repeat
// the value, because it may be a secret that was written out by mistake.
func (c checker) secret(p place, v cue.Value, want string) {
	pos := c.note(p, v)
	if text, err := v.String(); err == nil && want == aName && text != "" {
		return
	}
	var names []string
	for name, inner := range entries(v) {
		text, _ := inner.String()
		c.note(p.field(name), inner)
		if text == "" || name == "env" && !variable.MatchString(text) {
			c.add(pos, p.path, "expected %s, where NAME is an environment variable such as KAFKA_PASSWORD", want)
			return
		}
		names = append(names, name)
	}
	switch {
	case v.Kind() != cue.StructKind && want == aSecret:
		c.add(pos, p.path, "expected %s, because a secret must not be written directly in a spec", want)
	case len(names) != 1 || !slices.Contains([]string{"env", "file"}, names[0]):
		c.add(pos, p.path, "expected %s", want)
	}
}

// connections decodes the connections to the cluster and the registries.
func (d decoder) connections(s *Spec) {
	d.into(&s.Kafka.Brokers, "kafka", "brokers")
	d.into(&s.Kafka.Group, "kafka", "group")
	d.into(&s.Kafka.ClientID, "kafka", "client_id")
	d.into(&s.Kafka.Rack, "kafka", "rack")
	s.Kafka.TLS = decoder{lookup(d.v, "kafka"), "kafka", d.at, d.r}.tls()
	if v := lookup(d.v, "kafka", "sasl"); v.Exists() {
		s.Kafka.SASL = decoder{v, "kafka.sasl", d.at, d.r}.sasl()
	}
	for name, v := range entries(lookup(d.v, "registries")) {
		s.Registries[name] = decoder{v, "registries." + name, d.at, d.r}.registry()
	}
}

func (d decoder) tls() *TLS {
	if !lookup(d.v, "tls").Exists() {
		return nil
	}
	t := &TLS{Password: d.secret("tls", "password")}
	d.into(&t.CA, "tls", "ca")
	d.into(&t.Cert, "tls", "cert")
	d.into(&t.Key, "tls", "key")
	d.into(&t.ServerName, "tls", "server_name")
	return t
}

func (d decoder) registry() Registry {
	r := Registry{Username: d.name("username"), Password: d.secret("password"), Token: d.secret("token"), Tenant: d.tenant(), TLS: d.tls(), OAuth: d.oauth()}
	d.into(&r.URL, "url")
	if !r.Token.IsZero() && !(r.Username.IsZero() && r.Password.IsZero()) {
		d.r.add(d.at.at[d.path+".token"], d.path+".token",
			"cannot be combined with username and password. Use either the token or the username and password")
	}
	for _, other := range []string{"token", "username", "password"} {
		d.oneOf("oauth", other)
	}
	return r
}

func (d decoder) tenant() (t Tenant) {
	d.into(&t.LogicalCluster, "logical_cluster")
	d.into(&t.IdentityPool, "identity_pool")
	return t
}

func (d decoder) secret(steps ...string) (s Secret) {
	d.into(&s.Env, append(slices.Clone(steps), "env")...)
	d.into(&s.File, append(slices.Clone(steps), "file")...)
	return s
}

func (d decoder) name(step string) Name {
	n := Name{Secret: d.secret(step)}
	d.into(&n.Text, step)
	return n
}
