package connect

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/oauth2"

	"github.com/aggrun/aggrun/spec"
)

const clientSecret = "canary secret+/"

// oauthOf returns the settings for a token server that answers by handle.
func oauthOf(t *testing.T, handle http.HandlerFunc) (spec.OAuth, Surroundings) {
	t.Helper()
	server := httptest.NewServer(handle)
	t.Cleanup(server.Close)
	o := spec.OAuth{TokenURL: server.URL + "/token", ClientID: spec.Name{Text: "aggrun"}, ClientSecret: spec.Secret{Env: "SECRET"}, Scope: "kafka  read", Audience: "plant"}
	return o, Surroundings{Env: func(string) (string, bool) { return clientSecret, true }}
}

func TestOAuthTokenIsSharedAndHidden(t *testing.T) {
	var asked atomic.Int32
	o, around := oauthOf(t, func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		got := fmt.Sprint(user, "|", password, "|", r.FormValue("grant_type"), "|", r.FormValue("scope"), "|", r.FormValue("audience"))
		if want := "aggrun|canary+secret%2B%2F|client_credentials|kafka read|plant"; got != want {
			t.Errorf("the server gets %s, want %s", got, want)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"access_token":"canary-%d","expires_in":3600}`, asked.Add(1))
	})
	c := &Cluster{TLS: &spec.TLS{}, SASL: &spec.SASL{Mechanism: spec.OAuthBearer, OAuth: o}, Surroundings: around}
	for range 3 {
		if _, sent, err := c.login().mechanism(c).Authenticate(t.Context(), ""); err != nil || !strings.Contains(string(sent), "auth=Bearer canary-1\x01") {
			t.Fatalf("the broker gets %q, %v", sent, err)
		}
	}
	err := c.Explain(fmt.Errorf("%w: no good: canary-1", kerr.SaslAuthenticationFailed))
	if text := fmt.Sprintf("%v %+v %#v", err, c, c); !strings.HasPrefix(text, "kafka.sasl.oauth: the broker rejected the token") || strings.Contains(text, "canary") {
		t.Error(text)
	}
	r, request := &Registry{Registry: spec.Registry{OAuth: o}, Surroundings: around}, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/", nil)
	if shown, err := r.authorise(request); err != nil || request.Header.Get("Authorization") != "Bearer canary-2" || len(shown) != 1 {
		t.Errorf("the registry gets %v, %v", request.Header, err)
	}
}

func TestTokenServerErrors(t *testing.T) {
	f := func(status int, body, want string, refused bool) {
		t.Helper()
		o, around := oauthOf(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/token" {
				t.Error("a redirect was followed")
			}
			w.Header().Set("Content-Type", "application/json")
			w.Header().Set("Location", "/elsewhere")
			w.WriteHeader(status)
			fmt.Fprint(w, strings.ReplaceAll(body, "SENT", r.Header.Get("Authorization")+r.FormValue("client_secret")))
		})
		_, _, err := around.issue(t.Context(), "oauth", o)
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") || (refusal(err) != nil) != refused {
			t.Errorf("%d %s: %#v", status, body, err)
		}
	}
	f(401, `{"error":"invalid_client","error_description":"not SENT"}`, "oauth.client_secret: the token server rejected client aggrun", true)
	f(400, `{"error":"invalid_scope","error_description":"SENT"}`, "check scope and audience", true)
	f(404, `SENT`, "Use the URL of the token endpoint", true)
	f(307, ``, "redirects are not followed", true)
	f(200, `<html>SENT`, "contains no token", true)
	f(200, `{"id_token":"canary"}`, "contains no token", true)
	f(503, `SENT`, `responded with "503"`, false)
}

func TestOAuthSettings(t *testing.T) {
	good := spec.OAuth{TokenURL: "https://login/token", ClientID: spec.Name{Text: "a"}, ClientSecret: spec.Secret{Env: "S"}}
	for want, change := range map[string]func(*spec.OAuth){
		"would send the client secret unencrypted": func(o *spec.OAuth) { o.TokenURL = "http://login/token" },
		"without credentials":                      func(o *spec.OAuth) { o.TokenURL = "https://a:canary@login/token" },
		"expected the URL of a token endpoint":     func(o *spec.OAuth) { o.TokenURL = "" },
		"set client_id":                            func(o *spec.OAuth) { o.ClientID = spec.Name{} },
		"needs a client secret":                    func(o *spec.OAuth) { o.ClientSecret = spec.Secret{} },
	} {
		o := good
		change(&o)
		for _, err := range []error{
			(&Cluster{TLS: &spec.TLS{}, SASL: &spec.SASL{Mechanism: spec.OAuthBearer, OAuth: o}}).Check(),
			(&Registry{Registry: spec.Registry{URL: "https://r", OAuth: o}}).Check(),
		} {
			if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "canary") {
				t.Errorf("want %q, got %v", want, err)
			}
		}
	}
	if err := (&Registry{Registry: spec.Registry{URL: "http://r", OAuth: good}}).Check(); err == nil {
		t.Error("a token would go to a registry unencrypted")
	}
}

func TestExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		now := time.Now()
		jwt := func(life time.Duration) string {
			return "h." + base64.RawURLEncoding.EncodeToString(fmt.Appendf(nil, `{"exp":%d}`, now.Add(life).Unix())) + ".s"
		}
		for want, token := range map[time.Duration]oauth2.Token{
			time.Minute:     {AccessToken: jwt(time.Minute), Expiry: now.Add(time.Hour)},
			3 * time.Minute: {AccessToken: jwt(3 * time.Minute)},
			4 * time.Minute: {AccessToken: jwt(time.Hour), Expiry: now.Add(4 * time.Minute)},
			5 * time.Minute: {AccessToken: jwt(-time.Hour), Expiry: now.Add(5 * time.Minute)}, // our clock is ahead
			unknownLife:     {AccessToken: "opaque"},
		} {
			if got := expiry(&token).Sub(now); got != want {
				t.Errorf("%+v: %v, want %v", token, got, want)
			}
		}
	})
}

// Tokens live for 100 s.
func TestTokenCache(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var cache tokenCache
		var down error
		asked := 0
		after := func(seconds time.Duration, want string, wantAsked int) {
			t.Helper()
			time.Sleep(seconds * time.Second)
			token, err := cache.get(t.Context(), slog.New(slog.DiscardHandler), func(context.Context) (Value, time.Time, error) {
				asked++
				return value(fmt.Sprint(asked)), time.Now().Add(100 * time.Second), down
			})
			if token.Reveal() != want || (err != nil) != (want == "") || asked != wantAsked {
				t.Errorf("token %q after %d requests, %v; want %q after %d", token.Reveal(), asked, err, want, wantAsked)
			}
		}
		after(0, "1", 1)
		after(49, "1", 1)
		after(1, "2", 2)
		down = errors.New("down")
		after(60, "2", 3) // still valid
		after(1, "2", 3)
		after(39, "", 4)
		after(0, "", 4)
		down = nil
		after(1, "5", 5)
		cache.refused()
		after(1, "6", 6)
	})
}
