package main

import (
	"strings"
	"testing"
)

// TestEndToEndStartIgnored checks which starts get a warning when the group has offsets, and follows
// its advice.
func TestEndToEndStartIgnored(t *testing.T) {
	s := newStage(t)
	const first, later = ", start: 2024-01-01T00:00:02Z", ", start: 2024-01-01T00:00:04Z"
	more := func(minute string) {
		s.history("mount", 1, "1", "--start", "2024-01-01T00:"+minute+":00Z", "--rate", "max", "--frequency", "10", "--max-messages", "100")
	}
	run := func(settings, warning string, flags ...string) {
		t.Helper()
		spec := s.spec("pipelines: {MY-p: {source: MY-mount-000, window: 1s, operations: mean" + settings + "}}")
		log := s.must(append([]string{"run", "-f", spec, "--until-end"}, flags...)...).stderr
		if strings.Contains(log, "has no effect") != (warning != "") || !strings.Contains(log, warning) {
			t.Errorf("%s %v: want the warning %q:\n%s", settings, flags, warning, log)
		}
	}
	results := func(sink string) int { return len(s.records(s.Prefix + sink)) }
	more("00")
	run(first, "")
	run(first, "")
	run(first, "--start has no effect", "--start", "earliest")
	run("", "")
	more("01")
	run(later, "The changed start has no effect")
	run(later, "")

	written := results("mount-000-aggregated")
	run(later+", id: MY-again, sink: MY-again", "")
	if got := results("again"); got != written-2 {
		t.Errorf("a new id and sink: %d results, want %d", got, written-2)
	}
	s.must("reset", "--yes", "-f", s.spec("pipelines: {MY-p: {source: MY-mount-000, window: 1s, operations: mean}}"))
	run(later, "", "--start", "2024-01-01T00:00:04Z")
	if got := results("mount-000-aggregated"); got != written-2 {
		t.Errorf("after a reset: %d results, want %d", got, written-2)
	}
}
