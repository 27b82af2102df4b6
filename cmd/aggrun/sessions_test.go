package main

import (
	"strings"
	"testing"
)

func TestEndToEndSessions(t *testing.T) {
	s := newBackfillStage(t)
	s.produce(s.reading(0, 0, "a", 1), s.reading(1, 8, "a", 2), s.reading(0, 10, "b", 4), s.reading(0, 16, "a", 8),
		s.reading(0, 4, "b", 16), s.reading(0, 24, "a", 32))
	spec := s.pipeline("{session: 10s, max: 1m}", "sum(x)")
	if o := s.run("plan", "-f", spec); !strings.Contains(o.stdout, "1 of the last 6 records would be late") ||
		!strings.Contains(o.stdout, "zone.") {
		t.Errorf("plan does not warn of the late record:\n%s%s", o.stdout, o.stderr)
	}
	s.wantSaid(s.must("run", "-f", spec, "--until-end"), "It was 11s late.")
	s.wantTotal("out", `["b"] 10`, 4)

	// Another group finds the session that was open, although it began before the sink's last result.
	s.produce(s.reading(1, 30, "a", 64), s.reading(0, 50, "a", 128))
	s.must("run", "-f", spec, "--until-end", "--group", s.Prefix+"other", "--resume-from-sink")
	s.wantTotal("out", `["a"] 15`, 107)
	if _, n := s.upserted("out"); n != 2 {
		t.Errorf("%d results, want 2", n)
	}

	// A backfill has the whole sessions that overlap its range, and the late record.
	s.backfill(2, spec, 9, 12, "--sink", s.Prefix+"copy")
	s.wantTotal("copy", `["a"] 15`, 107)
	s.wantTotal("copy", `["b"] 7`, 20)

	shorter := s.pipeline("{session: 5s, max: 1m}", "sum(x)")
	s.wantSaid(s.must("run", "-f", shorter, "--until-end", "--close-open", "--group", s.Prefix+"other"), "sessions were open when the spec changed")
	s.wantTotal("out", `["a"] 50`, 128)
}
