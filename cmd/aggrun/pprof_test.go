package main

import (
	"net/http"
	"strings"
	"testing"
)

// TestEndToEndProfiles checks that profiles are served only on request, and never the command line.
func TestEndToEndProfiles(t *testing.T) {
	s := newStage(t)
	path := s.spec(`pipelines: {MY-p: {source: "MY-nothing-*", window: 1s, operations: [count]}}`)
	f := func(w *work, route string, want int) {
		t.Helper()
		if code, text, err := get(w.at(t) + route); err != nil || code != want {
			t.Errorf("%s: %d %.80s %v, want %d", route, code, text, err, want)
		}
	}
	without, with := s.start("run", "-f", path), s.start("run", "-f", path, "--pprof")
	defer without.stop()
	defer with.stop()
	f(without, "/debug/pprof/heap", http.StatusNotFound)
	f(with, "/debug/pprof/heap", http.StatusOK)
	f(with, "/debug/pprof/cmdline", http.StatusNotFound)
	f(with, "/livez", http.StatusOK)

	var out, stderr buffer
	code := execute(t.Context(), []string{"run", "-f", path, "--pprof"}, streams{out: &out, err: &stderr, env: unset})
	if code != 1 || !strings.Contains(stderr.String(), "Add `--listen") {
		t.Errorf("without an address: exit code %d\n%s", code, stderr.String())
	}
}
