package main

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"time"
)

// reloading is a worker whose spec file a test replaces.
type reloading struct {
	*work
	stage   *stage
	path    string
	hangups chan os.Signal
}

func (s *stage) startReloading(text string, flags ...string) reloading {
	s.hangups = make(chan os.Signal, 1)
	path := s.spec(text)
	defer func() { s.hangups = nil }()
	return reloading{s.start(append([]string{"run", "-f", path}, flags...)...), s, path, s.hangups}
}

// reload replaces the spec, and waits until the log has one more line with want.
func (r reloading) reload(text, want string) {
	r.stage.t.Helper()
	want = strings.ReplaceAll(want, "MY-", r.stage.Prefix)
	before := strings.Count(r.stderr.String(), want)
	if err := os.Rename(r.stage.spec(text), r.path); err != nil {
		r.stage.t.Fatal(err)
	}
	r.hangups <- syscall.SIGHUP
	r.await(want, func() bool { return strings.Count(r.stderr.String(), want) > before })
}

// shows waits until a route of the worker has a string.
func (r reloading) shows(route, want string) (body string) {
	r.stage.t.Helper()
	want = strings.ReplaceAll(want, "MY-", r.stage.Prefix)
	r.await(want+" at "+route, func() bool {
		_, body, _ = get(r.at(r.stage.t) + route)
		return strings.Contains(body, want)
	})
	return body
}

func (r reloading) await(what string, is func() bool) {
	r.stage.t.Helper()
	for ctx := r.stage.context(); !is(); time.Sleep(50 * time.Millisecond) {
		if ctx.Err() != nil {
			r.stage.t.Fatalf("no %s; the log:\n%s", what, r.stderr)
		}
	}
}

// TestEndToEndReload reloads wrong specs, and then a changed one, while records arrive. The old spec
// must write the windows up to some time, and the new one all later ones, each once.
func TestEndToEndReload(t *testing.T) {
	s := newStage(t)
	name := []string{"--name", s.Prefix + "mount", "--topics", "1"}
	s.must(append([]string{"init-example", "--fields", "1"}, name...)...)
	other := func(name, more string) string {
		return "  MY-" + name + ": {source: MY-mount-000, window: {size: 1s, grace: 1s}, idle: 10s, operations: mean, sink: MY-mount-" + name + more + "}\n"
	}
	rest, sink := other("kept", "")+other("gone", ""), s.Prefix+"mount-000-aggregated"
	w := s.startReloading(takeoverSpec + rest)
	producer := s.start(append([]string{"produce", "--frequency", "100"}, name...)...)
	s.awaitResults(sink, 2)

	const uncreatable = "sink: {topic: '{topic}-x', replication: 9}\n    "
	for text, want := range map[string]string{
		strings.Replace(takeoverSpec, "window", "windw", 1):                       "windw: unknown field; did you mean window?",
		strings.Replace(takenOverSpec, "value0", "valu0", 1):                      "no source topic has a field valu0",
		strings.Replace(takeoverSpec, "mount-*", "muont-*", 1):                    "no topic matches the new source",
		strings.Replace(takeoverSpec, "idle:", "sink: MY-all\n    idle:", 1):      "pipeline MY-p: ",
		takeoverSpec + "  MY-new: {source: MY-no, window: 1s, operations: max}\n": "pipeline MY-new: ",
		strings.Replace(takeoverSpec, "idle:", uncreatable+"idle:", 1):            "pipeline MY-p: cannot create topic MY-mount-000-x",
		"kafka: {group: other}" + takenOverSpec:                                   "kafka.group has changed, which a reload cannot apply",
	} {
		w.reload(text+rest, want)
	}
	w.shows("/metrics", "aggrun_last_reload_successful 0")
	w.shows("/?pipeline="+s.Prefix+"kept", "reload-rejected")
	s.awaitMore(sink)

	renamed := strings.Replace(takenOverSpec, "MY-p:", "MY-q:\n    id: MY-p", 1)
	w.reload("# moved\n"+renamed+other("kept", ", description: new words")+other("added", ""), "added=[MY-added] changed=[MY-q] removed=[MY-gone] unchanged=1")
	s.awaitTakeover(sink)
	s.awaitResults(s.Prefix+"mount-added", 1)
	w.shows("/?pipeline="+s.Prefix+"kept", "new words")
	w.shows("/?pipeline="+s.Prefix+"kept", "Cleared: A reload was rejected")
	w.shows("/readyz", "ok")
	for _, body := range []string{w.shows("/metrics", "aggrun_last_reload_successful 1"), w.shows("/", "MY-q")} {
		if strings.Contains(body, s.Prefix+"gone") || strings.Contains(body, `"`+s.Prefix+`p"`) || !strings.Contains(body, s.Prefix+"added") {
			t.Errorf("want only the pipelines that run:\n%s", body)
		}
	}
	s.endsWell(producer)
	log := s.endsWell(w.work)
	if n := strings.Count(log, " pipeline="+s.Prefix+"kept partitions="); n != 1 {
		t.Errorf("the unchanged pipeline was assigned its partitions %d times:\n%s", n, log)
	}
	s.must("run", "-f", w.path, "--only", s.Prefix+"q", "--until-end", "--close-open")
	s.checkTakeover(s.Prefix + "mount-000")
}
