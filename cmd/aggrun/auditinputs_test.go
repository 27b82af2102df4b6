package main

import (
	"strings"
	"testing"
)

// This file tests which repairs of a later stage need a review for the sake of its inputs.

// stageOf returns a pipeline that adds up the totals in a sink. Its own sink has its name.
func stageOf(name, sink, window string) string {
	return "  MY-" + name + ": {source: {topics: MY-" + sink + ", format: json}, window: " + window +
		", aggregates: {total: sum(total)}, sink: {topic: MY-" + name + ", format: json, config: {retention.ms: -1}}}\n"
}

func TestAuditOfTheInputsOfARepair(t *testing.T) {
	// spoil backfills the first stage with a wrong formula. The later ones still have the right totals.
	spoil := func(s *auditStage, from, to string) {
		s.set("aggregates: {total: sum(x) * 2}")
		s.must("backfill", "-f", s.path(), s.only("p"), "--from", from, "--to", to, "--overwrite")
		s.set("aggregates: {total: sum(x)}")
	}
	spoilHours := func(s *auditStage) {
		s.others = stageOf("all", "1h", "1d")
		s.deploy("window: 1h")
		spoil(s, "2025-12-02", "2025-12-03")
	}
	playAudits(t, map[string]func(*auditStage){
		"the first stage is not selected": func(s *auditStage) {
			spoilHours(s)
			s.advises(fourDays+" --window 1d", "2-3 review", "earlier stage")
		},
		"the first stage has lost its source": func(s *auditStage) {
			spoilHours(s)
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.advises("", "2-3 review", "earlier stage")
			s.advises(fourDays, "2-3 review", "earlier stage")
		},
		"the first stage is in another file": func(s *auditStage) {
			spoilHours(s)
			o := s.run("audit", "-f", s.spec("pipelines:\n"+s.others), "--from", "2025-12-01", "--to", "2025-12-05")
			s.wantPrinted(o, needsReview, "earlier stage")
		},
		"the last input of a session is from another file": func(s *auditStage) {
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.add(9, "a")
			s.add(10, "a")
			s.deploy("window: 1h")
			spoil(s, "2025-12-05T11:00:00Z", "2025-12-05T12:00:00Z")
			o := s.run("audit", "-f", s.spec("pipelines:\n"+s.others), "--from", "earliest", "--to", "latest")
			s.wantPrinted(o, needsReview, "earlier stage")
		},
		"the first of three stages has lost its source": func(s *auditStage) {
			s.others = stageOf("mid", "1h", "6h") + stageOf("all", "mid", "1d")
			s.deploy("window: 1h")
			spoil(s, "2025-12-02", "2025-12-03")
			s.must("backfill", "-f", s.path(), s.only("mid"), "--from", "2025-12-02", "--to", "2025-12-03", "--overwrite")
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.advises("", "2-3 review", "earlier stage")
		},
		"an input straddles the end of the range": func(s *auditStage) {
			s.others = stageOf("all", "1d", "1d")
			s.add(9, "a")
			s.deploy("window: {size: 1d, timezone: America/New_York}")
			spoil(s, "2025-12-04", "2025-12-05")
			s.advises("--from 2025-12-02T00:00:00Z --to 2025-12-05T00:00:00Z", "4-5 review", "earlier stage")
		},
		"sessions have a late input": func(s *auditStage) {
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.add(9, "a")
			s.add(10, "a")
			s.deploy("window: 1h")
			s.add(2, "a")
			if o := s.ask(2, ""); strings.Count(o.stdout, "aggrun backfill") != 2 || strings.Contains(o.stdout, needsReview) {
				s.t.Errorf("both stages need a backfill, and no review:\n%s", o.stdout)
			}
		},
		"a second stage": func(s *auditStage) {
			s.others = stageOf("all", "1d", "1d")
			s.add(6, "a")
			s.deploy(revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.advises(fourDays, "2-3, 2-3")
			s.advises(fourDays+" --only MY-all", "2-3 review, 2-3 review", "not audited")
		},
	})
}
