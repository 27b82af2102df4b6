package postgres

import (
	"crypto/tls"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// bothForms returns a URL and a list of keywords with some settings, which are separated by spaces.
func bothForms(settings string) []string {
	return []string{
		"postgres://app:hunter2@localhost/db?" + strings.ReplaceAll(settings, " ", "&"),
		"user=app password=hunter2 host=localhost dbname=db " + settings,
	}
}

func TestKeywordsOfTheClientDoNotReachTheServer(t *testing.T) {
	t.Setenv("HOME", t.TempDir()) // A ~/.postgresql/root.crt would make sslcrl count.
	for _, settings := range []string{
		"port=1 passfile=/none connect_timeout=3 target_session_attrs=primary load_balance_hosts=random hostaddr=::1",
		"keepalives=0 keepalives_idle=1 keepalives_interval=2 keepalives_count=3 fallback_application_name=x",
		"tcp_user_timeout=90000", "tcp_user_timeout=-1",
		"sslmode=require requiressl=1 sslnegotiation=direct sslcompression=1 sslsni=0 sslcertmode=allow sslpassword=x",
		"ssl_min_protocol_version=TLSv1 ssl_max_protocol_version=tlsv1.3 min_protocol_version=3.0 max_protocol_version=latest",
		"gssencmode=prefer gsslib=gssapi gssdelegation=0 krbsrvname=x require_auth=md5 channel_binding=require",
		"sslmode=disable sslcrl=x sslcrldir=x requiressl=0 requirepeer=x",
		"sslcrl=", "sslmode=require sslcrl=keywords.go sslcrldir=.", "sslmode=verify-full sslcrl=/none",
	} {
		for _, text := range bothForms(settings) {
			config, err := parseConfig(text)
			if err != nil {
				t.Fatalf("%s: %v", text, err)
			}
			for name := range config.ConnConfig.RuntimeParams {
				if strings.Contains(" "+settings, " "+name+"=") {
					t.Errorf("%s: the server gets %s", text, name)
				}
			}
		}
	}
}

func TestRefusedKeywordsAreNamed(t *testing.T) {
	refused := []string{
		"gssencmode=require", "requiressl=1", "requirepeer=hunter host=/none",
		"hostaddr=127.0.0.1 host=/none", "hostaddr=127.0.0.1 host=a,b", "hostaddr=127.0.0.1,::1",
		"ssl_max_protocol_version=TLSv1.1", "ssl_max_protocol_version=TLSv1.2 ssl_min_protocol_version=TLSv1.3",
		"sslrootcert=keywords.go", "sslcrl=keywords.go sslmode=verify-full", "sslcrldir=hunter sslmode=verify-ca",
	}
	for name := range strings.FieldsSeq(`channel_binding connect_timeout gssencmode hostaddr keepalives keepalives_count
		keepalives_idle keepalives_interval max_protocol_version min_protocol_version oauth_client_id oauth_client_secret
		oauth_issuer oauth_scope pool_max_conns port require_auth scram_client_key scram_server_key service
		ssl_max_protocol_version ssl_min_protocol_version sslcert sslcertmode sslkey sslkeylogfile sslmode
		target_session_attrs`) {
		refused = append(refused, name+"=hunter")
	}
	for _, settings := range refused {
		name, _, _ := strings.Cut(settings, "=")
		for _, text := range bothForms(settings) {
			_, err := parseConfig(text)
			if err == nil || !strings.Contains(err.Error(), name) || strings.Contains(err.Error(), "hunter") {
				t.Errorf("%s: got %v, want the keyword without its value", text, err)
			}
		}
	}
}

func TestRefusedVariablesAreAllNamed(t *testing.T) {
	variables := strings.Fields(`PGSSLMINPROTOCOLVERSION PGSSLMAXPROTOCOLVERSION PGGSSENCMODE PGREQUIREPEER
		PGSSLCRL PGSSLCRLDIR`)
	for _, variable := range variables {
		t.Setenv(variable, "keywords.go")
	}
	_, err := parseConfig("host=localhost,/none sslmode=verify-full")
	for _, variable := range variables {
		if err == nil || !strings.Contains(err.Error(), variable+",") {
			t.Errorf("got %v, want %s", err, variable)
		}
	}
}

func TestKeywordOverridesItsVariableForEveryHost(t *testing.T) {
	t.Setenv("PGSSLMINPROTOCOLVERSION", "TLSv1.2")
	config, err := parseConfig("host=a,b sslmode=require ssl_min_protocol_version=TLSv1.3")
	if err != nil {
		t.Fatal(err)
	}
	for _, got := range []*tls.Config{config.ConnConfig.TLSConfig, config.ConnConfig.Fallbacks[0].TLSConfig} {
		if got.MinVersion != tls.VersionTLS13 {
			t.Errorf("%s: got %s", got.ServerName, tls.VersionName(got.MinVersion))
		}
	}
}

// The check connections/variables compares these rules with psql.
func TestVariableThatRequiresTLS(t *testing.T) {
	check := func(value, text, want string) {
		t.Helper()
		t.Setenv("PGREQUIRESSL", value)
		config, err := parseConfig(text)
		if err != nil {
			t.Errorf("PGREQUIRESSL=%s, %s: %v", value, text, err)
			return
		}
		var got []string
		for _, attempt := range attemptsOf(config.ConnConfig) {
			switch {
			case attempt.TLSConfig == nil:
				got = append(got, "plain")
			case attempt.TLSConfig.InsecureSkipVerify:
				got = append(got, "tls")
			default:
				got = append(got, "verified")
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("PGREQUIRESSL=%s, %s: got %s, want %s", value, text, got, want)
		}
	}
	for _, text := range []string{
		"host=a", "host=a application_name=", "host=a password=sslmode=x",
		"postgres://a", "postgresql://a/db?", "postgres://a/db?port=1", "postgres://a/db?port=1&", "postgres://u:p?w@a/db",
		"host=a password='x sslmode=y'", "host=a password=x&requiressl=0", "postgres://u:p&sslmode=x@a/db",
	} {
		check("1", text, "tls")
		check("10", text, "tls")
		local := strings.NewReplacer("host=a", "host=localhost", "/a", "/localhost", "@a", "@localhost").Replace(text)
		check("1", local, "tls")
		check("false", local, "tls plain")
		check("true", local, "tls plain")
	}
	check("1", "host=a,/none,b", "tls plain tls")
	check("1", "host=a sslmode = prefer", "tls plain")
	check("1", "postgres://a?sslmode=prefer", "tls plain")
	check("1", "host=localhost requiressl=0", "tls plain")
	check("1", "postgres://a?sslmode=disable", "plain")
	check("1", "postgres://a?port=1&sslmode=allow", "plain tls")

	for _, text := range []string{"postgres://a?sslmode=", "postgres://a?sslmode=&port=1", "host=a sslmode=''", "host=a sslmode= "} {
		if _, err := parseConfig(text); err == nil {
			t.Errorf("%s: an empty sslmode has undone the variable", text)
		}
	}

	services := filepath.Join(t.TempDir(), "services")
	if err := os.WriteFile(services, []byte("[off]\nsslmode=disable\n[full]\nsslmode=verify-full\n[none]\nport=1\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("PGSERVICEFILE", services)
	check("1", "host=a service=off", "plain")
	check("1", "host=a service=full", "verified")
	check("1", "host=a service=none", "tls")

	t.Setenv("PGSSLMODE", "prefer")
	check("1", "host=a", "tls plain")
}

// Only the server understands a unit, and earlier releases have sent it every value.
func TestUserTimeoutWithAUnitIsLeftToTheServer(t *testing.T) {
	config, err := parseConfig("host=a tcp_user_timeout=1min")
	if err != nil || config.ConnConfig.RuntimeParams["tcp_user_timeout"] != "1min" {
		t.Errorf("got %v, %v", config, err)
	}
}

// A root certificate that is missing must never turn off a check of the server's certificate.
func TestMissingRootCertificateOfTheEnvironment(t *testing.T) {
	missing := filepath.Join(t.TempDir(), "root.crt")
	t.Setenv("PGSSLROOTCERT", missing)
	check := func(settings string, isRefused bool) {
		t.Helper()
		for _, text := range bothForms(settings) {
			_, err := parseConfig(text)
			if (err != nil) != isRefused || isRefused && !strings.Contains(err.Error(), missing) {
				t.Errorf("%s: got %v, want a refusal: %t", text, err, isRefused)
			}
		}
	}
	for _, settings := range []string{"port=1", "sslmode=disable", "sslmode=allow", "sslmode=prefer"} {
		check(settings, false)
	}
	for _, settings := range []string{"sslmode=require", "sslmode=verify-ca", "sslmode=verify-full", "sslrootcert=" + missing} {
		check(settings, true)
	}
	t.Setenv("PGREQUIRESSL", "1")
	check("port=1", true)
	check("sslmode=prefer", false)
}
