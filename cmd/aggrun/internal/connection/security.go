package connection

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/spec"
)

// This file defines how connections are secured. For each setting, a flag overrides
// the environment, which overrides the spec. No flag contains a secret: secrets are
// in files or in variables.

// settings are flags for what a spec may say too.
type settings struct {
	prefix    string // of the flags: "", "source-registry-" ...
	variables string // of the environment: AGGRUN_, AGGRUN_SOURCE_REGISTRY_ ...
	path      string // in a spec: kafka, registries.source ...
	flags     map[string]*setting
}

// setting is one flag. Its path is relative to that of the settings.
type setting struct {
	flag, variable string
	text           string
	secret         bool // the variable without _FILE may have the secret itself
}

func (s *settings) text(fs *pflag.FlagSet, path, name, usage string) {
	s.bind(fs, path, &setting{flag: s.prefix + name}, usage)
}

// secret declares a flag for a file with a secret. A variable can have the secret
// itself instead.
func (s *settings) secret(fs *pflag.FlagSet, path, name, what string) {
	s.bind(fs, path, &setting{flag: s.prefix + name + "-file", secret: true}, "`FILE` that holds the "+what)
}

func (s *settings) bind(fs *pflag.FlagSet, path string, x *setting, usage string) {
	if s.flags == nil {
		s.flags = map[string]*setting{}
	}
	s.flags[path] = x
	name := strings.TrimPrefix(x.flag, s.prefix)
	x.variable = s.variables + strings.ToUpper(strings.ReplaceAll(name, "-", "_"))
	if x.secret {
		usage += "; or set $" + strings.TrimSuffix(x.variable, "_FILE")
	}
	fs.StringVar(&x.text, x.flag, "", usage)
	flags.OrEnvironment(fs, x.flag, x.variable)
}

// over replaces a spec's value by that of a flag, if it was given.
func (s *settings) over(to *string, path string) {
	if x := s.flags[path]; x != nil && x.text != "" {
		*to = x.text
	}
}

func (s *settings) nameOver(to *spec.Name, path string) {
	if x := s.flags[path]; x != nil && x.text != "" {
		*to = spec.Name{Text: x.text}
	}
}

func (s *settings) secretOver(to *spec.Secret, path string, env func(string) (string, bool)) {
	x := s.flags[path]
	if x == nil {
		return
	}
	itself := strings.TrimSuffix(x.variable, "_FILE")
	if x.text != "" {
		*to = spec.Secret{File: x.text}
	} else if text, _ := env(itself); text != "" {
		*to = spec.Secret{Env: itself}
	}
}

// any reports whether a flag was given whose path begins with prefix.
func (s *settings) any(prefix string) bool {
	for path, x := range s.flags {
		if strings.HasPrefix(path, prefix) && x.text != "" {
			return true
		}
	}
	return false
}

// given names the first setting, by path, that a flag or a variable makes and whose
// path begins with prefix. It returns "" if there is none.
func (s *settings) given(prefix string, env func(string) (string, bool)) string {
	for _, path := range slices.Sorted(maps.Keys(s.flags)) {
		x := s.flags[path]
		if !strings.HasPrefix(path, prefix) {
			continue
		}
		if x.text != "" {
			return fmt.Sprintf("--%s (or %s)", x.flag, x.variable)
		}
		if itself := strings.TrimSuffix(x.variable, "_FILE"); x.secret && env != nil {
			if text, _ := env(itself); text != "" {
				return itself
			}
		}
	}
	return ""
}

// place returns where the setting at path was made, for messages.
func (s *settings) place(loaded *spec.Spec) func(path string) string {
	return func(path string) string {
		if x := s.flags[strings.TrimPrefix(path, s.path+".")]; x != nil && x.text != "" {
			return fmt.Sprintf("--%s (or %s)", x.flag, x.variable)
		}
		if loaded != nil {
			if pos := loaded.Pos(path); pos.File != "" {
				return pos.String() + ": " + path
			}
		}
		return path
	}
}

// tlsSettings declares the flags for trusted certificates and for our own
// certificate.
func (s *settings) tlsSettings(fs *pflag.FlagSet, prefix string) {
	s.text(fs, "tls.ca", prefix+"ca", "trust the certificate authorities in `FILE` (PEM) instead of the system's")
	s.text(fs, "tls.cert", prefix+"cert", "client certificate in `FILE` (PEM)")
	s.text(fs, "tls.key", prefix+"key", "key of the client certificate in `FILE` (PEM)")
	s.secret(fs, "tls.password", prefix+"key-password", "password for the client key")
	s.text(fs, "tls.server_name", prefix+"server-name", "expect a server certificate for `NAME` instead of the host name")
}

func (s *settings) tlsOver(t *spec.TLS, env func(string) (string, bool)) *spec.TLS {
	made := spec.TLS{}
	if t != nil {
		made = *t
	}
	s.over(&made.CA, "tls.ca")
	s.over(&made.Cert, "tls.cert")
	s.over(&made.Key, "tls.key")
	s.over(&made.ServerName, "tls.server_name")
	s.secretOver(&made.Password, "tls.password", env)
	if t == nil && !s.any("tls.") {
		return nil
	}
	return &made
}

// tenantSettings declares the flags for the ids that are sent with a token.
func (s *settings) tenantSettings(fs *pflag.FlagSet, path, prefix string) {
	s.text(fs, path+"logical_cluster", prefix+"logical-cluster", "send this cluster `ID` with the token, for Confluent Cloud")
	s.text(fs, path+"identity_pool", prefix+"identity-pool", "send this pool `ID` with the token, for Confluent Cloud")
}

func (s *settings) tenantOver(t *spec.Tenant, path string) {
	s.over(&t.LogicalCluster, path+"logical_cluster")
	s.over(&t.IdentityPool, path+"identity_pool")
}

// oauthSettings declares the flags for a token server.
func (s *settings) oauthSettings(fs *pflag.FlagSet, path, prefix string) {
	s.text(fs, path+"oauth.token_url", prefix+"oauth-token-url", "get tokens from this endpoint `URL`, using the "+
		"client credentials grant")
	s.text(fs, path+"oauth.client_id", prefix+"oauth-client-id", "OAuth client `ID`")
	s.secret(fs, path+"oauth.client_secret", prefix+"oauth-client-secret", "OAuth client secret")
	s.text(fs, path+"oauth.scope", prefix+"oauth-scope", "request these `SCOPES`, separated by spaces")
	s.text(fs, path+"oauth.audience", prefix+"oauth-audience", "request this `AUDIENCE`")
	s.text(fs, path+"oauth.ca", prefix+"oauth-ca", "trust the certificate authorities in `FILE` (PEM) for the token server")
}

// oauthOver applies the flags for a token server. The spec's secret is not sent to another server.
func (s *settings) oauthOver(o *spec.OAuth, path string, env func(string) (string, bool)) {
	inSpec := o.TokenURL
	if s.over(&o.TokenURL, path+"oauth.token_url"); !sameServer(o.TokenURL, inSpec) {
		o.ClientSecret = spec.Secret{}
	}
	s.nameOver(&o.ClientID, path+"oauth.client_id")
	s.secretOver(&o.ClientSecret, path+"oauth.client_secret", env)
	s.over(&o.Scope, path+"oauth.scope")
	s.over(&o.Audience, path+"oauth.audience")
	s.over(&o.CA, path+"oauth.ca")
}

// checkSecretKept returns an error if oauthOver has dropped the spec's secret, and nothing replaces it.
func (s *settings) checkSecretKept(inSpec, made spec.OAuth, path string) error {
	if inSpec.ClientSecret.IsZero() || made.IsZero() || !made.ClientSecret.IsZero() {
		return nil
	}
	server, secret := s.flags[path+"oauth.token_url"], s.flags[path+"oauth.client_secret"]
	return fmt.Errorf("--%s (or %s) points to a different token server than the spec, so the spec's client_secret "+
		"will not be sent to it. Provide the secret for that server with --%s (or %s)",
		server.flag, server.variable, secret.flag, secret.variable)
}
