package connect

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

// What is wrong with the files is found before a KDC is asked. cmd/aggrun has the tests with a KDC.
func TestKerberosFiles(t *testing.T) {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	write(t, in("krb5.conf"), "\ufeffincludedir /etc/krb5.conf.d/\r\n[libdefaults]\r\n  dns_lookup_kdc = false\r\n"+
		"  dns_canonicalize_hostname = fallback\r\n  qualify_shortname = \"\"\r\n  rdns = off\r\n  forwardable = On\r\n")
	write(t, in("text"), "canary")
	write(t, in("cut"), "\x05\x02\x00\x00\x00\x40canary")
	write(t, in("cache"), "\x05\x04\x00")
	f := func(s spec.SASL, want string) {
		t.Helper()
		s.Mechanism = spec.GSSAPI
		c := &Cluster{SASL: &s}
		c.Env = func(name string) (string, bool) {
			return map[string]string{"KRB5_CONFIG": in("krb5.conf"), "KRB5CCNAME": "FILE:" + in("cache"), "P": "canary"}[name], true
		}
		err := c.Check()
		if err == nil {
			_, _, err = c.login().mechanism(c).Authenticate(t.Context(), "localhost:9092")
		}
		if refusal(err) == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
			t.Errorf("want %q, got %v", want, err)
		}
	}
	user := spec.Name{Text: "aggrun@AGGRUN.TEST"}
	f(spec.SASL{Keytab: in("text")}, "GSSAPI needs a principal")
	f(spec.SASL{Username: user}, "set keytab or password")
	f(spec.SASL{Username: spec.Name{Text: "aggrun"}, Keytab: in("text")}, "add the realm")
	f(spec.SASL{Username: user, Keytab: in("text"), KRB5Conf: in("none")}, "kafka.sasl.krb5_conf: the file cannot be read")
	f(spec.SASL{Username: user, Keytab: in("none")}, "kafka.sasl.keytab: the file cannot be read")
	f(spec.SASL{Username: user, Keytab: in("text")}, "is not a keytab")
	f(spec.SASL{Username: user, Keytab: in("cut")}, "is not a keytab")
	f(spec.SASL{Username: user, Password: spec.Secret{Env: "P"}}, "names no KDC for the realm")
	f(spec.SASL{}, "is not a ticket cache. Set username and keytab, or run kinit")
}

func TestEachMechanismHasALogin(t *testing.T) {
	for _, m := range spec.Mechanisms() {
		if _, ok := logins[m]; !ok {
			t.Errorf("%s has no row in logins", m)
		}
	}
}
