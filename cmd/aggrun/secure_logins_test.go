//go:build secure

package main

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// These tests need the Kafka and the KDC of .ci/harness/secure: the embedded broker has neither
// OAUTHBEARER nor GSSAPI.

const loginSpec = `
pipelines:
  MY-p:
    source: {topics: MY-in, format: json}
    window: {size: 1s, grace: 0s}
    idle: "off"
    operations: [sum]
    sink: {topic: MY-out, format: json, config: {retention.ms: -1}}
`

// countsOnce runs a worker with a login while records come, five to a window, until enough returns true.
// Then it checks that each window is there once, and whole.
func (s *secured) countsOnce(login map[string]string, enough func() bool) (log string) {
	s.t.Helper()
	keep := "-1"
	if _, err := s.admin.CreateTopic(s.context(), 1, -1, map[string]*string{"retention.ms": &keep}, s.Prefix+"in"); err != nil {
		s.t.Fatal(err)
	}
	path := s.spec(loginSpec)
	s.grant(s.allowed(path)...)
	windows := 0
	send := func() {
		var records []*kgo.Record
		for i := range 5 {
			at := time.Date(2024, 1, 1, 0, 0, windows, i*1e8, time.UTC)
			records = append(records, &kgo.Record{Topic: s.Prefix + "in", Timestamp: at, Value: fmt.Appendf(nil, `{"x":%d}`, windows)})
		}
		s.produce(records...)
		windows++
	}
	send()
	w := s.login(login).start("run", "-f", path)
	testcluster.Eventually(s.t, func() bool {
		send()
		time.Sleep(200 * time.Millisecond)
		return enough()
	})
	send()
	var results []*kgo.Record
	testcluster.Eventually(s.t, func() bool {
		if topics, err := s.admin.ListTopics(s.context(), s.Prefix+"out"); err != nil || topics.Error() != nil {
			return false
		}
		results = s.records(s.Prefix + "out")
		return len(results) >= windows-1
	})
	o := w.end()
	if o.code != 0 || len(results) != windows-1 || strings.Contains(o.stderr, "canary") {
		s.t.Fatalf("exit code %d, %d results of %d closed windows\n%s", o.code, len(results), windows-1, o.stderr)
	}
	for i, r := range results {
		var got struct {
			Count int
			Sum   float64 `json:"sum_x"`
		}
		if err := json.Unmarshal(r.Value, &got); err != nil || got.Count != 5 || got.Sum != float64(5*i) {
			s.t.Errorf("result %d is %s, %v", i, r.Value, err)
		}
	}
	s.t.Logf("%d windows, each once", len(results))
	return o.stderr
}

// Tokens live for 4 s, and the broker ends their sessions then. After the third, the token server is
// down for longer than that.
func TestEndToEndSecureOAuth(t *testing.T) {
	s := newSecured(t)
	var issued, downUntil atomic.Int64
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		now := time.Now().Unix()
		w.Header().Set("Content-Type", "application/json")
		switch _, secret, _ := r.BasicAuth(); {
		case now < downUntil.Load():
			w.WriteHeader(http.StatusServiceUnavailable)
		case secret != "canary-client-secret":
			w.WriteHeader(http.StatusUnauthorized)
		default:
			if issued.Add(1) == 3 {
				downUntil.Store(now + 8)
			}
			encode := func(text string) string { return base64.RawURLEncoding.EncodeToString([]byte(text)) }
			claims := fmt.Sprintf(`{"sub":%q,"iat":%d,"exp":%d}`, s.user(), now, now+4)
			fmt.Fprintf(w, `{"access_token":"%s.%s."}`, encode(`{"alg":"none"}`), encode(claims))
		}
	}))
	defer server.Close()
	login := map[string]string{
		"AGGRUN_SASL_MECHANISM": "OAUTHBEARER", "AGGRUN_SASL_OAUTH_TOKEN_URL": server.URL,
		"AGGRUN_SASL_OAUTH_CLIENT_ID": "aggrun", "AGGRUN_SASL_OAUTH_CLIENT_SECRET": "canary-wrong",
	}
	s.refuses(login, "the token server rejected client aggrun")
	login["AGGRUN_SASL_OAUTH_CLIENT_SECRET"] = "canary-client-secret"
	if log := s.countsOnce(login, func() bool { return issued.Load() >= 5 }); !strings.Contains(log, "Could not renew the access token") {
		t.Errorf("the log does not tell of the outage:\n%s", log)
	}
}

// refuses checks that a worker with a login stops, and says why.
func (s *secured) refuses(login map[string]string, why string) {
	s.t.Helper()
	if o := s.as(login, "run", "-f", s.spec(securedSpec)); o.code == 0 || !strings.Contains(o.stderr, why) || strings.Contains(o.stderr, "canary") {
		s.t.Errorf("want %q, got exit code %d\n%s", why, o.code, o.stderr)
	}
}

func TestEndToEndSecureKerberos(t *testing.T) {
	s := newSecured(t)
	kdc, dir := os.Getenv("AGGRUN_TEST_KDC"), t.TempDir()
	keytab, cache := filepath.Join(dir, "keytab"), "FILE:"+filepath.Join(dir, "cache")
	run := func(args ...string) {
		t.Helper()
		command := exec.CommandContext(t.Context(), args[0], args[1:]...)
		command.Env = append(os.Environ(), "KRB5_CONFIG="+kdc+"/krb5.conf", "KRB5_KDC_PROFILE="+kdc+"/kdc.conf", "KRB5CCNAME="+cache)
		if out, err := command.CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	run("kadmin.local", "addprinc", "-pw", s.password, "+requires_preauth", s.user())
	run("kadmin.local", "ktadd", "-norandkey", "-k", keytab, s.user())
	run("kinit", "-k", "-t", keytab, s.user())
	with := func(change map[string]string) map[string]string {
		login := map[string]string{
			"AGGRUN_BROKERS": os.Getenv("AGGRUN_TEST_KERBEROS"), "AGGRUN_TLS_CA": "", "AGGRUN_SASL_MECHANISM": "GSSAPI",
			"KRB5_CONFIG": kdc + "/krb5.conf", "KRB5CCNAME": cache,
		}
		maps.Copy(login, change)
		return login
	}
	byKeytab := with(map[string]string{"AGGRUN_SASL_KEYTAB": keytab, "AGGRUN_SASL_USERNAME": s.user() + "@AGGRUN.TEST"})
	for name, login := range map[string]map[string]string{
		"password": with(nil), "kinit": with(map[string]string{"AGGRUN_SASL_USERNAME": "", "AGGRUN_SASL_PASSWORD": ""}),
	} {
		if o := s.as(login, "list", "-f", s.spec(securedSpec)); o.code != 0 {
			t.Errorf("by %s: exit code %d\n%s", name, o.code, o.stderr)
		}
	}
	s.refuses(with(map[string]string{"AGGRUN_SASL_PASSWORD": "canary-wrong"}), "the KDC rejected the key")
	s.refuses(with(map[string]string{"AGGRUN_SASL_USERNAME": "nobody"}), "does not know the principal nobody")
	s.refuses(with(map[string]string{"AGGRUN_SASL_SERVICE_NAME": "other"}), "the KDC has no principal other/HOST")
	s.refuses(with(map[string]string{"AGGRUN_SASL_KEYTAB": kdc + "/broker.keytab"}), "has no current key")
	// The listener ends each session after 3 s. Halfway, the principal gets new keys, in the same file.
	sent := 0
	s.countsOnce(byKeytab, func() bool {
		if sent++; sent == 25 {
			run("kadmin.local", "ktadd", "-k", keytab, s.user())
		}
		return sent >= 50
	})
}
