package connection

import (
	"cmp"
	"net/url"
	"strings"

	"github.com/spf13/pflag"

	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/spec"
)

// This file defines how connections to registries are secured. kafkasecurity.go does
// the same for brokers.

// registrySettings are the settings of one registry.
type registrySettings struct{ settings }

func (r *registrySettings) bind(fs *pflag.FlagSet, name string) {
	r.settings = settings{
		prefix:    name + "-registry-",
		variables: "AGGRUN_" + strings.ToUpper(name) + "_REGISTRY_",
		path:      "registries." + name,
	}
	r.text(fs, "username", "username", "user `NAME` for basic authentication")
	r.secret(fs, "password", "password", "password for basic authentication")
	r.secret(fs, "token", "token", "bearer token, instead of a user and password")
	r.oauthSettings(fs, "", "")
	r.tenantSettings(fs, "", "")
	r.tlsSettings(fs, "")
}

// registry returns the connection to the registry at address. inSpec is what the spec
// says of it.
func (r *registrySettings) registry(name, address string, inSpec spec.Registry, loaded *spec.Spec, s connect.Surroundings) (*connect.Registry, error) {
	if r.path == "" {
		r.path = "registries." + name
	}
	s.Place = r.place(loaded)
	if address = strings.TrimSuffix(address, "/"); address != "" && inSpec.URL != "" && !sameServer(address, inSpec.URL) {
		inSpec = r.elsewhere(inSpec, loaded, s)
	}
	inSpec.URL = cmp.Or(address, strings.TrimSuffix(inSpec.URL, "/"))
	oauth := inSpec.OAuth
	r.loginOver(&inSpec, s.Env)
	inSpec.TLS = r.tlsOver(inSpec.TLS, s.Env)
	made := &connect.Registry{Name: name, Registry: inSpec, Surroundings: s}
	if inSpec.URL == "" {
		return made, nil
	}
	return made, cmp.Or(r.checkSecretKept(oauth, inSpec.OAuth, ""), made.Check())
}

// loginOver replaces the login of a spec by that of flags and variables. A name and
// password given there are used, whatever login the spec has.
func (r *registrySettings) loginOver(inSpec *spec.Registry, env func(string) (string, bool)) {
	byToken := r.given("token", env) != ""
	byName := !byToken && r.given("username", env)+r.given("password", env) != ""
	r.nameOver(&inSpec.Username, "username")
	r.secretOver(&inSpec.Password, "password", env)
	r.secretOver(&inSpec.Token, "token", env)
	r.oauthOver(&inSpec.OAuth, "", env)
	r.tenantOver(&inSpec.Tenant, "")
	if byToken || byName {
		inSpec.OAuth = spec.OAuth{}
	}
	switch {
	case byName:
		inSpec.Token = spec.Secret{}
	case !inSpec.Token.IsZero(), !inSpec.OAuth.IsZero():
		inSpec.Username, inSpec.Password = spec.Name{}, spec.Secret{}
	}
}

// elsewhere returns what a spec says of a registry, if a flag or a variable names
// another server. It removes the spec's login, which must not be sent to another
// server.
func (r *registrySettings) elsewhere(inSpec spec.Registry, loaded *spec.Spec, s connect.Surroundings) spec.Registry {
	if inSpec.Username.IsZero() && inSpec.Password.IsZero() && inSpec.Token.IsZero() && inSpec.OAuth.IsZero() {
		return inSpec
	}
	if s.Log != nil {
		s.Log.Warn("A flag or environment variable points to a different registry server than the spec, so the "+
			"spec's credentials are not sent to it. If that server needs credentials, set them with flags or "+
			"environment variables too.", "registry", strings.TrimPrefix(r.path, "registries."), "spec", loaded.Pos(r.path))
	}
	return spec.Registry{URL: inSpec.URL, TLS: inSpec.TLS}
}

// sameServer reports whether two URLs have the same server and scheme.
func sameServer(a, b string) bool {
	x, err := url.Parse(a)
	if err != nil {
		return false
	}
	y, err := url.Parse(b)
	return err == nil && x.Scheme == y.Scheme && x.Host == y.Host
}
