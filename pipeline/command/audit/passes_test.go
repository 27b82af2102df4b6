package audit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This file tests that an audit passes only if it has covered what decides the results, and says what it has trusted.

func TestAuditOfWarningsWithoutResults(t *testing.T) {
	listSites := func(s *auditStage) { s.meters.sites = map[string]string{"a": "A", "b": "B"} }
	// The only record of 7 December is of group c, which is not in the table.
	failsFor := func(code string, x int, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			listSites(s)
			s.Produce(s.event(december(7, 12), "c", x))
			s.addDays(9, 12)
			s.deploy(lines...)
			s.says(passes, fourDays)
			s.says(passes, "--from 2025-12-08")
			s.says(fails, "", "--allow "+code, "2025-12-07")
			s.says(passes, "--allow "+code, code)
		}
	}
	const lookup = "lookup: {meter: {file: meters.csv, key: {device: g}}}"
	const priced = "aggregates: {total: sum(x * meter.factor)}"
	const expecting = "expect: 'x >= 0'"
	playAudits(t, map[string]func(*auditStage){
		"where drops a miss":           failsFor("lookup-misses", 200, auditedSource(lookup+", where: meter.factor > 0")),
		"having drops a miss":          failsFor("lookup-misses", 200, auditedSource(lookup), priced, "having: total > 10"),
		"having drops a sentinel":      failsFor("unexpected-values", -999, auditedSource(expecting), "having: total > 10"),
		"top has nothing to rank":      failsFor("unexpected-values", -999, auditedSource(expecting), "top: {n: 1, by: sqrt(total)}"),
		"having drops a whole session": failsFor("unexpected-values", -999, auditedSource(expecting), "having: total > 0", "window: {session: 30m}", firstSink),
		"a later stage drops an input with a warning": func(s *auditStage) {
			s.Produce(s.event(december(7, 12), "c", -999))
			s.addDays(9, 12)
			s.others = withSource(stageOf("all", "1d", "1d"), "where: total > 0")
			s.deploy(auditedSource(expecting))
			s.says(fails, "--only MY-all", "--allow unexpected-values")
		},
		"having drops a session whose miss lies beyond the end": func(s *auditStage) {
			listSites(s)
			s.Produce(s.event(december(6, 23).Add(50*time.Minute), "a", 1), s.event(december(7, 0).Add(10*time.Minute), "c", 200))
			s.addDays(9, 12)
			s.deploy("window: {session: 50m}", "group_by: []", "having: total > 100", firstSink, auditedSource(lookup), priced)
			s.says(fails, "--from 2025-12-06 --to 2025-12-07", "--allow lookup-misses")
		},
		"where drops a recent session": func(s *auditStage) {
			listSites(s)
			s.add(7, "c")
			s.addDays(8, 20)
			s.deploy("window: {session: 30m, max: 7d}", firstSink, auditedSource(lookup+", where: meter.factor > 0"))
			s.says(fails, "", "--allow lookup-misses")
		},
		"a miss counts only within a span": func(s *auditStage) {
			listSites(s)
			s.CreateTopic(s.T, "jobs", 1)
			for day := 1; day <= 9; day++ {
				span := fmt.Appendf(nil, `{"s":%q,"e":%q}`, december(day, 6).Format(time.RFC3339), december(day, 10).Format(time.RFC3339))
				s.Produce(&kgo.Record{Topic: s.Prefix + "jobs", Timestamp: december(day, 10), Value: span})
			}
			s.Produce(s.event(december(5, 12), "c", 1), s.event(december(7, 8), "c", 1))
			s.fillHours(december(8, 0), december(12, 0))
			s.deploy("window: {from: {topic: MY-jobs, format: json}, start: s, end: e, wait: 2d}", firstSink,
				auditedSource(lookup+", where: meter.factor > 0"))
			s.deploy()
			s.says(passes, "--from 2025-12-02 --to 2025-12-07")
			s.says(fails, "--from 2025-12-02 --to 2025-12-08", "--allow lookup-misses")
		},
		"the window is still open": func(s *auditStage) {
			listSites(s)
			s.add(5, "c")
			s.deploy(auditedSource(lookup + ", where: meter.factor > 0"))
			s.says(passes, "")
		},
	})
}

func TestAuditOfTheRangeThatDecides(t *testing.T) {
	// The audit passes until a late record arrives that changes a result of the later stage.
	noticesLate := func(at time.Time, flags, later string, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			s.addDays(9, 12, 15)
			s.others = later
			s.set(lines...)
			s.work("--complete-from earliest")
			s.says(passes, flags)
			s.Produce(s.event(at, "a", 70))
			s.says(fails, flags, "aggrun backfill", "--only MY-p")
		}
	}
	const hours, thirdDay = "window: 1h", "--from 2025-12-03 --to 2025-12-04"
	// The hours equal their source, but their sink lacks the revision.
	noticesRevised := func(at time.Time, later string) func(*auditStage) {
		return func(s *auditStage) {
			s.addDays(9, 12, 15)
			s.others = later
			s.set(hours, revisingForEver)
			s.work("--complete-from earliest")
			s.says(passes, thirdDay)
			s.Produce(s.event(at, "a", 70))
			s.deploy()
			s.says(fails, thirdDay, "was revised")
			s.runScript(thirdDay)
		}
	}
	days := stageOf("all", "1h", "1d")
	counter := strings.Replace(with(days, "group_by: g, max_gap: 30d"), "sum(total)", "increase(total)", 1)
	ofUpdates := stageOf("all", "1h-updates", "1d")
	sessions := stageOf("all", "1h", "{session: 2h, max: 7d}")
	largest := strings.Replace(stageOf("all", "first", "1d"), "sum(total)", "max(total)", 1)
	playAudits(t, map[string]func(*auditStage){
		"a counter continues from the day before": noticesLate(december(2, 23), thirdDay, counter, hours),
		"an alert continues from the hour before": noticesLate(december(2, 23), thirdDay, alertOn("1h"), hours),
		"a session crosses the end":               noticesLate(december(4, 12), thirdDay, sessions, hours),
		"a session would continue in its gap":     noticesLate(december(5, 12), thirdDay, sessions, hours),
		"having leaves out such a session":        noticesLate(december(4, 12), thirdDay, with(sessions, "having: total > 1200"), hours),
		"a hopping window straddles midnight":     noticesLate(december(2, 22), thirdDay, largest, "window: {size: 6h, advance: 1h}", firstSink),
		"an hour counts at its end": noticesLate(december(2, 23), thirdDay, withSource(days, "time: window_end"), hours,
			auditedSink("timestamps: true, format: json")),
		"--window names only the days":                              noticesLate(december(3, 12), thirdDay+" --window 1d", days, hours),
		"--only also names the first stage":                         noticesLate(december(3, 12), thirdDay+" --window 1d --only MY-p,MY-all", days, hours),
		"the days read the updates topic":                           noticesLate(december(3, 12), thirdDay+" --window 1d", ofUpdates, hours, "updates: {every: 1d}"),
		"the input before a counter's day was revised":              noticesRevised(december(2, 23), counter),
		"an input beyond the end of a left-out session was revised": noticesRevised(december(4, 12), with(sessions, "having: total > 1200")),
		"a wrong input counts only in its own window": func(s *auditStage) {
			s.others = days
			s.deploy(hours)
			s.Produce(s.event(december(2, 23), "a", 1), s.event(december(4, 0), "a", 1))
			s.finds(fails, "--from 2025-12-02T23:00:00Z --to 2025-12-04T01:00:00Z", 2*26-2+1, "1h 2 a different 2/1", "1h 4 a different 2/1")
		},
		"max_gap does not widen the range": func(s *auditStage) {
			s.others = counter
			s.deploy(hours)
			s.add(1, "a")
			s.says(passes, thirdDay, "trusted: MY-1h from earliest to 2025-12-02")
		},
	})
}

func TestAuditOfTrustedInputs(t *testing.T) {
	const december2025 = "--from 2025-12-01 --to 2026-01-01 --window 1mo"
	computeMonth := func(s *auditStage, lines ...string) {
		s.addDays(20, 33, 40)
		s.others = stageOf("all", "1h", "1mo")
		s.deploy(append(lines, "window: 1h")...)
	}
	playAudits(t, map[string]func(*auditStage){
		"nothing is trusted": func(s *auditStage) {
			computeMonth(s)
			if report := s.ask(passes, december2025); strings.Contains(report.text, "trusted: ") {
				s.T.Errorf("all inputs have been audited:\n%s", report.text)
			}
		},
		"the raw records have expired": func(s *auditStage) {
			computeMonth(s)
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.says(passes, december2025, "trusted: MY-1h from earliest to 2025-12-03T")
			s.says(fails, "--from 2025-12-01 --to 2026-01-01", " unchecked: ")
			s.add(4, "a")
			s.says(fails, december2025, "1 unchecked", "--complete-from")
			s.RemoveBefore("in", -1)
			s.says(passes, december2025, "trusted: MY-1h from earliest to latest")
		},
		"the revision of an hour may have expired": func(s *auditStage) {
			computeMonth(s, revisingForEver)
			s.add(2, "a")
			s.deploy()
			s.RemoveBefore("1h-updates", -1)
			s.says(passes, december2025, "trusted: MY-1h from 2025-12-02T12:00:00Z to 2025-12-02T13:00:00Z")
		},
		"the raw records of a counter have expired": func(s *auditStage) {
			computeMonth(s, "aggregates: {total: increase(t)}", "max_gap: 1d")
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.says(passes, december2025, "trusted: MY-1h")
		},
		"the first stage had not begun": func(s *auditStage) {
			s.addDays(9, 12)
			s.others = strings.Replace(with(stageOf("all", "1h", "1d"), "group_by: g"), "sum(total)", "delta(total)", 1)
			s.deploy("window: 1h", "start: 2025-12-03T00:00:00Z")
			s.says(passes, "--from 2025-12-04 --to 2025-12-05")
			// The delta of 3 December lacks its previous sample, because there are no hours of the day before.
			s.says(fails, "--from 2025-12-01 --to 2025-12-05 --window 1d", "results with start-estimated: 2")
			s.says(passes, "--from 2025-12-01 --to 2025-12-05 --window 1d --allow start-estimated", "trusted: MY-1h from earliest to 2025-12-03")
			s.says(fails, "--from 2025-12-02 --to 2025-12-05", "48 missing")
		},
		"a window that straddles the end is still open": func(s *auditStage) {
			s.others = strings.Replace(stageOf("all", "first", "1d"), "sum(total)", "max(total)", 1)
			s.deploy("window: {size: 36h, advance: 2h}", firstSink)
			s.says(passes, "--from 2025-12-02 --to 2025-12-04T06:00:00Z")
		},
		"a session that will count in the range is still open": func(s *auditStage) {
			s.others = stageOf("all", "first", "1d")
			for hour := range 4 * 24 {
				s.Produce(s.event(december(6, hour), "long", 1), s.event(december(6, hour), fmt.Sprint(hour), 1))
			}
			s.deploy("window: {session: 13h, max: 30d}", firstSink)
			s.says(fails, "--from 2025-12-07 --to 2025-12-08 --window 1d", "1 unchecked")
		},
		"the first stage has no offsets": func(s *auditStage) {
			computeMonth(s)
			s.ExpireOffsets()
			s.says(aborts, december2025, "no offsets", "--only")
		},
		"the first stage declares the spans": func(s *auditStage) {
			s.addDays(9, 12, 15)
			s.others = spansOfSessions
			s.deploy(declaringSessions...)
			s.deploy()
			s.says(passes, fourDays+" --only MY-sp", "trusted: MY-first from earliest to latest")
		},
		"the later stage has a time zone": func(s *auditStage) {
			s.addDays(9, 12)
			s.others = stageOf("all", "1h", "{size: 1d, timezone: Europe/Berlin}")
			s.deploy("window: 1h")
			s.says(passes, "--window 1d", "checked: 2025-12-01 to 2025-12-10")
		},
		"the first stage is left out": func(s *auditStage) {
			computeMonth(s)
			s.add(4, "a")
			s.says(passes, december2025+" --only MY-all", "trusted: MY-1h from earliest to latest")
			s.says(passes, s.withoutFirstStage()+"--from 2025-12-01 --to 2026-01-01", "trusted: MY-1h from earliest to latest")
		},
		"--only names a stage that is neither selected nor read": func(s *auditStage) {
			computeMonth(s)
			s.says(aborts, "--window 1h --only MY-p,MY-all", "--only names pipeline MY-all, but --window selects none of its windows")
		},
		"the first stage cannot be audited": func(s *auditStage) {
			computeMonth(s)
			s.DeleteByHand("in")
			s.says(aborts, december2025, "--only")
		},
	})
}
