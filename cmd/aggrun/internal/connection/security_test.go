package connection

import (
	"bytes"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/cmd/aggrun/internal/flags"
	"github.com/aggrun/aggrun/connect"
	"github.com/aggrun/aggrun/pipeline/worker/supervisor"
	"github.com/aggrun/aggrun/spec"
)

// variables returns an environment with these variables.
func variables(pairs ...string) func(string) (string, bool) {
	return func(name string) (string, bool) {
		for i := 0; i < len(pairs); i += 2 {
			if pairs[i] == name {
				return pairs[i+1], true
			}
		}
		return "", false
	}
}

// parsed fills settings from flags and an environment.
func parsed(t *testing.T, bind func(*pflag.FlagSet), env func(string) (string, bool), args ...string) {
	t.Helper()
	fs := pflag.NewFlagSet("x", pflag.ContinueOnError)
	bind(fs)
	if err := fs.Parse(args); err != nil {
		t.Fatal(err)
	}
	if err := flags.FromEnvironment(fs, env); err != nil {
		t.Fatal(err)
	}
}

// TestTLSIsNotDropped checks that connections to brokers use TLS if any setting
// says so. Only a flag can turn off the TLS of a spec, and that is logged.
func TestTLSIsNotDropped(t *testing.T) {
	ofSpec := &spec.Spec{Kafka: spec.Kafka{TLS: &spec.TLS{CA: "ca.pem"}}}
	for _, c := range []struct {
		env   []string
		flags []string
		spec  *spec.Spec
		want  string // error, warning, or how it connects
	}{
		{nil, nil, ofSpec, "TLS, CA certificates in ca.pem"},
		{nil, nil, nil, ""},
		{[]string{"AGGRUN_TLS", "true"}, nil, nil, "TLS"},
		{nil, []string{"--tls=false"}, nil, ""},
		{[]string{"AGGRUN_TLS", "false"}, []string{"--tls-ca", "ca.pem"}, nil, "but --tls-ca (or AGGRUN_TLS_CA) configures TLS"},
		{[]string{"AGGRUN_TLS_CERT", "a.pem"}, []string{"--tls=false"}, nil, "but --tls-cert (or AGGRUN_TLS_CERT) configures TLS"},
		{[]string{"AGGRUN_TLS_SERVER_NAME", "a"}, []string{"--tls=false"}, ofSpec, "but --tls-server-name (or AGGRUN_TLS_SERVER_NAME) configures TLS"},
		{[]string{"AGGRUN_TLS_KEY_PASSWORD", "canary"}, []string{"--tls=false"}, nil, "but AGGRUN_TLS_KEY_PASSWORD configures TLS"},
		{nil, []string{"--tls=false"}, ofSpec, "overrides kafka.tls in the spec"},
	} {
		var log bytes.Buffer
		var k kafkaSettings
		env := variables(c.env...)
		parsed(t, k.bind, env, c.flags...)
		made, err := k.cluster([]string{"b:1"}, c.spec, connect.Surroundings{Env: env, Log: slog.New(slog.NewTextHandler(&log, nil))})
		got := log.String()
		if err != nil {
			got += err.Error()
		} else if made.TLS != nil {
			got += made.String()
		}
		if !strings.Contains(got, c.want) || c.want == "" && got != "" || strings.Contains(got, "canary") {
			t.Errorf("%v %v: %q, want %q", c.env, c.flags, got, c.want)
		}
	}
}

// TestRegistryLogins checks that flags and variables override a spec's login to a
// registry, and that the spec's login is only sent to the spec's server.
func TestRegistryLogins(t *testing.T) {
	token := spec.Registry{URL: "https://r", Token: spec.Secret{Env: "T"}, Tenant: spec.Tenant{IdentityPool: "p"}}
	name := spec.Registry{URL: "https://r/path", Username: spec.Name{Text: "ann"}, Password: spec.Secret{Env: "P"}}
	trusted := spec.Registry{URL: "https://r", TLS: &spec.TLS{CA: "ca.pem"}}
	for _, c := range []struct {
		said    spec.Registry
		address string
		env     []string
		flags   []string
		want    string
	}{
		{token, "", nil, nil, "token {env: T}, identity_pool p"},
		{token, "https://r/", nil, nil, "token {env: T}"},
		{token, "https://else", nil, nil, " are not sent to it"},
		{token, "http://r", nil, nil, " are not sent to it"},
		{name, "https://r", nil, nil, "user ann"},
		{name, "https://r:8443", nil, nil, " are not sent to it"},
		{name, "https://r:8443", []string{"AGGRUN_SOURCE_REGISTRY_TOKEN", "canary"}, nil, "token {env: AGGRUN_SOURCE_REGISTRY_TOKEN}"},
		{token, "", []string{"AGGRUN_SOURCE_REGISTRY_PASSWORD", "canary"}, []string{"--source-registry-username", "bob"}, "user bob"},
		{token, "", nil, []string{"--source-registry-username", "bob"}, "username and password must be set together"},
		{name, "", nil, []string{"--source-registry-token-file", "t"}, "token {file: t}"},
		{trusted, "http://r", nil, nil, "registries.source.tls: this setting applies only to https://"},
	} {
		var log bytes.Buffer
		var r registrySettings
		env := variables(c.env...)
		parsed(t, func(fs *pflag.FlagSet) { r.bind(fs, "source") }, env, c.flags...)
		made, err := r.registry("source", c.address, c.said, &spec.Spec{}, connect.Surroundings{Env: env, Log: slog.New(slog.NewTextHandler(&log, nil))})
		got := fmt.Sprint(made, " ", err, " ", log.String())
		if !strings.Contains(got, c.want) || strings.Contains(got, "canary") {
			t.Errorf("%v, %s %v %v: %s, want %s", c.said, c.address, c.env, c.flags, got, c.want)
		}
		if dropped := strings.Contains(c.want, "not sent"); dropped && !(made.Tenant == spec.Tenant{} && made.Token.IsZero() && made.Username.IsZero() && made.Password.IsZero()) {
			t.Errorf("%s: the login is kept: %v", c.address, made)
		}
	}
}

// Each id for Confluent Cloud comes from a flag, else from a variable, else from the spec.
func TestTenantSettings(t *testing.T) {
	const ids = "token: {env: T}, logical_cluster: l-spec, identity_pool: p-spec"
	file := filepath.Join(t.TempDir(), "a.yaml")
	text := "kafka: {tls: {}, sasl: {mechanism: OAUTHBEARER, " + ids + "}}\nregistries: {source: {url: 'https://r', " + ids + "}}\n" +
		"pipelines: {p: {source: a, window: 1s, operations: mean}}"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	loaded, err := spec.Load([]string{file}, spec.Options{})
	if err != nil {
		t.Fatal(err)
	}
	var k kafkaSettings
	var r registrySettings
	s := connect.Surroundings{Env: variables("AGGRUN_SOURCE_REGISTRY_IDENTITY_POOL", "p-env", "AGGRUN_SASL_LOGICAL_CLUSTER", "l-env")}
	parsed(t, func(fs *pflag.FlagSet) { k.bind(fs); r.bind(fs, "source") }, s.Env, "--sasl-logical-cluster", "l-flag")
	if c, err := k.cluster(nil, loaded, s); err != nil || c.SASL.Tenant != (spec.Tenant{LogicalCluster: "l-flag", IdentityPool: "p-spec"}) {
		t.Errorf("brokers: %#v, %v", c, err)
	}
	if c, err := r.registry("source", "", loaded.Registries["source"], loaded, s); err != nil || c.Tenant != (spec.Tenant{LogicalCluster: "l-spec", IdentityPool: "p-env"}) {
		t.Errorf("registry: %#v, %v", c, err)
	}
}

// TestLoginFlagsOverTheSpec checks which login counts where the spec and the environment both have one,
// and that the spec's client secret goes to no other token server.
func TestLoginFlagsOverTheSpec(t *testing.T) {
	oauth := spec.OAuth{TokenURL: "https://login/token", ClientID: spec.Name{Text: "a"}, ClientSecret: spec.Secret{Env: "S"}}
	loaded := &spec.Spec{Kafka: spec.Kafka{TLS: &spec.TLS{}, SASL: &spec.SASL{Mechanism: spec.OAuthBearer, OAuth: oauth}}}
	f := func(want string, pairs ...string) {
		t.Helper()
		var k kafkaSettings
		env := variables(pairs...)
		parsed(t, k.bind, env)
		made, err := k.cluster([]string{"b:1"}, loaded, connect.Surroundings{Env: env})
		if got := fmt.Sprint(made, " ", err); !strings.Contains(got, want) {
			t.Errorf("%v: %s, want %s", pairs, got, want)
		}
	}
	f("TLS, OAUTHBEARER as client a of https://login/token <nil>")
	f("as client b of https://login/other <nil>", "AGGRUN_SASL_OAUTH_CLIENT_ID", "b", "AGGRUN_SASL_OAUTH_TOKEN_URL", "https://login/other")
	f("Provide the secret for that server with --sasl-oauth-client-secret-file", "AGGRUN_SASL_OAUTH_TOKEN_URL", "https://elsewhere/token")
	f("of https://elsewhere/token <nil>", "AGGRUN_SASL_OAUTH_TOKEN_URL", "https://elsewhere/token", "AGGRUN_SASL_OAUTH_CLIENT_SECRET", "s")
	f("TLS, OAUTHBEARER <nil>", "AGGRUN_SASL_TOKEN", "t")
	f("TLS, AWS_MSK_IAM in eu-west-1 <nil>", "AGGRUN_SASL_MECHANISM", "aws_msk_iam", "AGGRUN_SASL_REGION", "eu-west-1")
}

func TestAnotherTokenServerOfARegistry(t *testing.T) {
	oauth := spec.OAuth{TokenURL: "https://login/token", ClientID: spec.Name{Text: "a"}, ClientSecret: spec.Secret{Env: "S"}}
	loaded := &spec.Spec{Registries: map[string]spec.Registry{spec.SourceRegistry: {URL: "https://registry", OAuth: oauth}}}
	var c Flags
	env := variables("AGGRUN_SOURCE_REGISTRY_OAUTH_TOKEN_URL", "https://elsewhere/token")
	parsed(t, func(fs *pflag.FlagSet) { c.BindSecurity(fs, spec.SourceRegistry, spec.SinkRegistry) }, env)
	err := c.Over(new(supervisor.Config), loaded, env)
	if strings.Count(fmt.Sprint(err), "Provide the secret for that server with --source-registry-oauth-client-secret-file") != 1 {
		t.Errorf("want the advice once: %v", err)
	}
}

func TestClientIDAndRack(t *testing.T) {
	f := func(inSpec spec.Kafka, id, rack string, args ...string) {
		t.Helper()
		var k kafkaSettings
		parsed(t, k.bind, variables(), args...)
		made, err := k.cluster([]string{"127.0.0.1:1"}, &spec.Spec{Kafka: inSpec}, connect.Surroundings{Env: variables()})
		if err != nil {
			t.Fatal(err)
		}
		client, err := kgo.NewClient(made.Options()...) // it connects only when it is used
		if err != nil {
			t.Fatal(err)
		}
		defer client.Close()
		if gotID, gotRack := client.OptValue(kgo.ClientID), client.OptValue(kgo.Rack); gotID != id || gotRack != rack {
			t.Errorf("client id %v and rack %v, want %s and %s", gotID, gotRack, id, rack)
		}
	}
	f(spec.Kafka{}, "aggrun", "")
	f(spec.Kafka{ClientID: "a", Rack: "b"}, "a", "c", "--rack", "c")
}
