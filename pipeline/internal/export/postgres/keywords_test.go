package postgres

import (
	"crypto/tls"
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
	for _, settings := range []string{
		"port=1 passfile=/none connect_timeout=3 target_session_attrs=primary load_balance_hosts=random hostaddr=::1",
		"keepalives=0 keepalives_idle=1 keepalives_interval=2 keepalives_count=3 fallback_application_name=x",
		"sslmode=require requiressl=1 sslnegotiation=direct sslcompression=1 sslsni=0 sslcertmode=allow sslpassword=x",
		"ssl_min_protocol_version=TLSv1 ssl_max_protocol_version=tlsv1.3 min_protocol_version=3.0 max_protocol_version=latest",
		"gssencmode=prefer gsslib=gssapi gssdelegation=0 krbsrvname=x require_auth=md5 channel_binding=require",
		"sslmode=disable sslcrl=x sslcrldir=x requiressl=0 requirepeer=x",
		"sslcrl=",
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
		"sslrootcert=keywords.go",
	}
	for name := range strings.FieldsSeq(`channel_binding connect_timeout gssencmode hostaddr keepalives keepalives_count
		keepalives_idle keepalives_interval max_protocol_version min_protocol_version oauth_client_id oauth_client_secret
		oauth_issuer oauth_scope pool_max_conns port require_auth scram_client_key scram_server_key service
		ssl_max_protocol_version ssl_min_protocol_version sslcert sslcertmode sslcrl sslcrldir sslkey sslkeylogfile sslmode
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
		PGREQUIRESSL PGSSLCRL PGSSLCRLDIR`)
	for _, variable := range variables {
		t.Setenv(variable, "1")
	}
	_, err := parseConfig("host=localhost,/none")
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
