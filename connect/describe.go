package connect

import (
	"strings"

	"github.com/aggrun/aggrun/spec"
)

// String describes for people how brokers are reached. It contains no secret.
func (c *Cluster) String() string {
	var parts []string
	if c.TLS != nil {
		parts = append(parts, describeTLS(c.TLS))
	}
	if s := c.SASL; s != nil {
		parts = append(parts, string(s.Mechanism)+c.login().describe(s))
	}
	return strings.Join(parts, ", ")
}

// String describes for people how the registry is reached. It contains no secret.
func (r *Registry) String() string {
	var parts []string
	if r.TLS != nil {
		parts = append(parts, describeTLS(r.TLS))
	}
	switch {
	case !r.OAuth.IsZero():
		parts = append(parts, describeOAuth(r.OAuth)+describeTenant(r.Tenant))
	case !r.Token.IsZero():
		parts = append(parts, "token "+r.Token.String()+describeTenant(r.Tenant))
	case !r.Username.IsZero():
		parts = append(parts, "user "+r.Username.String())
	}
	return strings.Join(parts, ", ")
}

func describeTenant(t spec.Tenant) string {
	var text strings.Builder
	for _, id := range tenantIDs(t) {
		text.WriteString(", " + id.field + " " + id.value)
	}
	return text.String()
}

func describeTLS(t *spec.TLS) string {
	text := "TLS"
	if t.CA != "" {
		text += ", CA certificates in " + t.CA
	}
	if t.Cert != "" {
		text += ", client certificate " + t.Cert
	}
	return text
}
