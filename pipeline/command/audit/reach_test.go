package audit_test

import (
	"strings"
	"testing"
	"time"
)

// This file tests that a repair is marked for all that it would write, in other groups, sizes and sinks too.

func TestAuditOfWhatABackfillWrites(t *testing.T) {
	const inSessions, sessionSink = "window: {session: 30m}", "sink: {topic: MY-sessions, config: {retention.ms: -1}}"
	wantReview := func(s *auditStage, flags string) {
		if report := s.ask(fails, flags); !report.Summary.Repairs[0].Review {
			s.T.Errorf("right results would be replaced without a review:\n%s", report.text)
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"a longer window has a worse result": func(s *auditStage) {
			s.deploy("rollups: [4d]", "window: {size: 1d, timezone: UTC}")
			s.add(9, "a")
			s.deploy("aggregates: {total: sum(x) * 2}")
			s.add(14, "a")
			s.deploy()
			s.add(4, "a")
			s.add(5, "a")
			s.add(9, "a")
			s.advises("--from 2025-12-02", "2-6 review, 6-10")
		},
		"a size is not audited": func(s *auditStage) {
			s.add(9, "a")
			s.deploy("rollups: [4d]")
			s.add(4, "a")
			s.advises("--window 1d", "4-5")
			s.advises("--window 4d", "2-6 review", "not audited")
		},
		"top has another winner": func(s *auditStage) {
			s.deploy("top: {n: 1, by: total}")
			s.Produce(s.event(december(2, 12), "a", 1000))
			s.repair(s.advises("", "2-3 review", "--withdraw"), 4)
		},
		"having leaves out a result with more records": func(s *auditStage) {
			s.deploy("having: total < 100")
			s.add(2, "a")
			s.repair(s.advises("", "2-3", "--withdraw"), 3)
		},
		"having leaves out a result that has lost records": func(s *auditStage) {
			s.deploy("having: total > 20 && total < 100")
			s.removeOlderThan(s.Prefix+"in", december(1, 12))
			s.advises(fourDays+" --complete-from earliest", "1-2 review", "withdrawn")
		},
		"sessions have lost their records": func(s *auditStage) {
			s.deploy(inSessions, sessionSink)
			s.removeOlderThan(s.Prefix+"in", december(1, 3))
			wantReview(s, fourDays+" --complete-from earliest")
		},
		"another sink has skipped the window": func(s *auditStage) {
			s.deploy(byPattern, "sink: {topic: 'MY-of-{topic}', config: {retention.ms: -1}}", "start: 2025-12-03T00:00:00Z")
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 5, `"x":24`)
			s.deploy()
			s.put("inner", 0, december(2, 1), `"x":1`)
			s.advises("", "2-3 review", "not audited")
		},
		"two sessions have lost more records than they have gained": func(s *auditStage) {
			s.CreateTopic(s.T, "clicks", 2)
			click := func(partition int32, minutes ...time.Duration) {
				for _, minute := range minutes {
					s.put("clicks", partition, december(2, 10).Add(minute*time.Minute), `"x":10`)
				}
			}
			click(1, 0, 1, 2, 9000)
			click(0, 3, 50, 51, 52, 9000)
			s.deploy(inSessions, strings.Replace(auditedSource(""), "MY-in", "MY-clicks", 1), sessionSink)
			click(0, 25)
			s.removeOlderThan(s.Prefix+"clicks", december(2, 10).Add(3*time.Minute))
			wantReview(s, fourDays+" --complete-from earliest")
		},
		"only a longer window was skipped": func(s *auditStage) {
			s.add(11, "a")
			s.deploy("start: 2025-12-03T00:00:00Z", "rollups: [4d]")
			s.add(4, "a")
			s.advises("", "4-5")
		},
		"a counter": func(s *auditStage) {
			s.CreateTopic(s.T, "meter", 1)
			s.put("meter", 0, december(1, 1), `"x":1000`)
			s.put("meter", 0, december(1, 2), `"x":1010`)
			s.putDays("meter", 2, 3, `"x":1100`)
			s.deploy(strings.Replace(auditedSource(""), "MY-in", "MY-meter", 1), "aggregates: {total: increase(x)}")
			s.put("meter", 0, december(1, 3), `"x":1090`)
			s.advises("--from 2025-12-02", "2-3 review", "before 2025-12-02", "after 2025-12-03", "--from earliest --to latest")
			s.repair(s.advises("", "1-3 review"), 2)
		},
		"a gauge holds a sample that has expired": func(s *auditStage) {
			s.put("in", 0, december(5, 12), `"x":1`)
			s.Produce(s.event(december(5, 13), "c", 100))
			s.fillHours(december(5, 14), december(9, 0))
			s.Produce(s.event(december(8, 16), "c", 1))
			s.add(10, "a")
			s.deploy("aggregates: {total: time_weighted_mean(x)}", "max_gap: 3650d")
			s.removeOlderThan(s.Prefix+"in", december(6, 6))
			s.advises("--from 2025-12-08 --to 2025-12-09", "", "max_gap (3650d)")
			s.advises("--from 2025-12-08 --to 2025-12-09 --complete-from earliest", "", noRepair, "max_gap")
		},
	})
}
