package main

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/dashboard"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file only pretends that clients have other addresses. The check private-status uses a real one.

const privateText = "account DE4711"

// routesWithValue returns the routes of a worker whose page, and the error of whose pipeline, show a value from a record.
func routesWithValue(l listening) http.Handler {
	source := func() []status.Pipeline {
		return []status.Pipeline{{Name: "p", State: status.Stopped, Fatal: true, Error: privateText}}
	}
	pages := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, privateText) })
	return l.routes(pages, dashboard.Handler(source, dashboard.Totals(source, nil, dashboard.Build{}, time.Now), time.Now))
}

// askFrom sends a request from the address of a client to that of a worker. Its headers always claim to be local.
func askFrom(ctx context.Context, h http.Handler, client, worker, path string) *httptest.ResponseRecorder {
	ctx = context.WithValue(ctx, http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(worker)})
	r := httptest.NewRequestWithContext(ctx, http.MethodGet, "http://localhost"+path, nil)
	r.RemoteAddr = net.JoinHostPort(client, "1")
	r.Header.Set("X-Forwarded-For", "127.0.0.1")
	answer := httptest.NewRecorder()
	h.ServeHTTP(answer, r)
	return answer
}

func TestOtherAddressesGetOnlyMetricsAndHealth(t *testing.T) {
	open := map[string]int{"/metrics": 200, "/livez": 503, "/readyz": 503, "/startedz": 503}
	private := routesWithValue(listening{profiles: true})
	for _, ends := range [][2]string{{"192.0.2.1", "192.0.2.2"}, {"2001:db8::1", "2001:db8::2"}, {"127.0.0.6", "192.0.2.2"}, {"192.0.2.1", "127.0.0.1"}} {
		for _, path := range slices.Concat(releasedPaths, []string{"/page/live.js", "/metrics/", "/unknown"}) {
			answer := askFrom(t.Context(), private, ends[0], ends[1], path)
			text := answer.Body.String()
			want, isOpen := open[path]
			if !isOpen {
				want = http.StatusForbidden
			}
			if answer.Code != want || strings.Contains(text, privateText) || want != 200 && !strings.Contains(text, "--public-status") {
				t.Errorf("%s between %v: got %d, want %d: %.300s", path, ends, answer.Code, want, text)
			}
		}
	}

	public := routesWithValue(listening{public: true})
	for _, path := range []string{"/", "/results.csv", "/status.json", "/livez", "/readyz", "/startedz"} {
		for who, answer := range map[string]*httptest.ResponseRecorder{
			"IPv4 loopback":   askFrom(t.Context(), private, "127.0.0.1", "127.0.0.1", path),
			"IPv6 loopback":   askFrom(t.Context(), private, "::1", "::1", path),
			"--public-status": askFrom(t.Context(), public, "192.0.2.1", "192.0.2.2", path),
		} {
			if !strings.Contains(answer.Body.String(), privateText) {
				t.Errorf("%s with %s: got %d: %s", path, who, answer.Code, answer.Body)
			}
		}
	}
}

func TestStatusExplainsARefusal(t *testing.T) {
	routes := routesWithValue(listening{})
	worker := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.RemoteAddr = "192.0.2.1:1"
		routes.ServeHTTP(w, r)
	}))
	defer worker.Close()
	for _, args := range [][]string{{"status", worker.URL}, {"status", worker.URL, worker.URL + "/"}} {
		var out, stderr buffer
		code := execute(t.Context(), args, streams{out: &out, err: &stderr, env: unset})
		if code != 1 || !strings.Contains(stderr.String(), "--public-status") {
			t.Errorf("%v: exit code %d\n%s%s", args, code, out.String(), stderr.String())
		}
	}
}
