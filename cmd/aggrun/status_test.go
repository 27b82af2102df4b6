package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Another program may have the first of the usual ports.
func TestStatusTriesTheNextPort(t *testing.T) {
	serve := func(text string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text) }))
		t.Cleanup(server.Close)
		return server.URL
	}
	other, worker := serve("<html>"), serve("1 pipeline")
	var out strings.Builder
	if err := new(statusOptions).printFirst(t.Context(), &out, other, worker); err != nil || out.String() != "1 pipeline" {
		t.Errorf("%q, %v", &out, err)
	}
	if err := new(statusOptions).printFirst(t.Context(), &out, other); err == nil {
		t.Error("another program is taken for a worker")
	}
}

func TestStatusStrict(t *testing.T) {
	serve := func(second string) string {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != "/status.json" {
				fmt.Fprint(w, "the page")
				return
			}
			fmt.Fprintf(w, `{"worker": %q, "began": "now", "pipelines": [{"name": "a", "grade": "well"}, {"name": "b", %s}]}`, r.Host, second)
		}))
		t.Cleanup(server.Close)
		return server.URL
	}
	noted := serve(`"grade": "waits", "notes": [{"code": "held-too-long", "severity": "note"}]`)
	warned := serve(`"grade": "loses", "problems": [{"code": "late-records", "severity": "warning"}]`)
	blocked := serve(`"grade": "broken", "problems": [{"code": "export-blocked", "severity": "error"}]`)
	f := func(want string, args ...string) {
		t.Helper()
		var out, errs strings.Builder
		noEnv := func(string) (string, bool) { return "", false }
		code := execute(t.Context(), append([]string{"status"}, args...), streams{out: &out, err: &errs, env: noEnv})
		if (code == 1) != (want != "") || !strings.Contains(errs.String(), want) || out.Len() == 0 {
			t.Errorf("%v exits with %d and says %q, want %q", args, code, &errs, want)
		}
	}
	f("", blocked)
	f("", blocked, warned)
	f("", "--strict", noted)
	f("", "--strict", blocked, "--pipeline", "a")
	f("", "--strict", blocked, warned, "--pipeline", "a")
	f("in b (late-records)", "--strict", warned)
	f("in b (export-blocked)", "--strict", blocked, "--pipeline", "b")
	f("in b (export-blocked, late-records)", "--strict", noted, warned, blocked)
	f("in b (Stuck)", "--strict", serve(`"grade": "broken", "text": "Stuck"`))
	f("not with aggrun's status.json", "--strict", serve("?"))

	strict := statusOptions{strict: true}
	if strict.printFirst(t.Context(), io.Discard, blocked, noted) == nil {
		t.Error("a healthy worker on the next port hides the problems of the first")
	}
}
