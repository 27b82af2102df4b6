package audit_test

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

// This file tests the short list of what a script may repair.

// with adds settings to a pipeline from stageOf.
func with(stage, settings string) string {
	return strings.Replace(stage, "aggregates:", settings+", aggregates:", 1)
}

const (
	renamedSink = "sink: {topic: 'MY-new-{size}', partitions: 1, config: {retention.ms: -1}}"
	notKnown    = "not known to be safe"
	notPlain    = "can change other windows"
)

// spansOfSessions is a pipeline whose windows are the sessions of declaringSessions.
const spansOfSessions = "  MY-sp: {source: {topics: MY-in, format: json, time: {field: t, unit: s}}, " +
	"window: {from: {topic: MY-first, format: json}, start: window_start, end: window_end, wait: 2d}, " +
	"aggregates: {total: sum(x)}, sink: {topic: MY-sp, format: json, config: {retention.ms: -1}}}\n"

var declaringSessions = []string{
	"window: {session: 90m, max: 1d}", "group_by: []",
	"sink: {topic: MY-first, format: json, timestamps: true, partitions: 1, config: {retention.ms: -1}}",
}

// alertOn returns a pipeline that reports the hours in which a group has no result.
func alertOn(sink string) string {
	return with(stageOf("alert", sink, "{size: 1h, empty: true}"), "group_by: g, having: count == 0")
}

func TestAuditOfRenamedSinks(t *testing.T) {
	playAudits(t, map[string]func(*auditStage){
		"the checkpoint shows the rename": func(s *auditStage) {
			s.deploy()
			s.addDays(6, 8)
			s.deploy(renamedSink)
			s.add(6, "c")
			s.advises("", "1-5 review, 6-7", "another sink")
		},
		"the old name is used again": func(s *auditStage) {
			s.deploy()
			s.add(7, "a")
			s.deploy(renamedSink)
			s.add(9, "a")
			s.deploy(auditedSink(""))
			s.advises("", "5-6 review")
		},
		"the sink of a rollup is renamed back": func(s *auditStage) {
			s.deploy("rollups: [2d]")
			s.add(7, "a")
			s.deploy(renamedSink)
			s.add(11, "a")
			s.deploy(auditedSink(""))
			s.advises("--window 2d", "4-6 review", "another sink")
		},
		"only the first result of the sink shows it": func(s *auditStage) {
			s.deploy()
			s.DeleteByHand("1d")
			s.addDays(6, 8)
			s.deploy()
			s.advises("--to 2025-12-03", "1-3 review", "another sink")
			s.backfill("--from 2025-12-01 --to 2025-12-02 --overwrite")
			s.add(1, "c")
			s.advises("", "1-2, 2-5 review")
		},
		"an empty window follows the first result": func(s *auditStage) {
			s.addDays(9, 12)
			s.deploy()
			s.add(7, "a")
			s.advises("--from 2025-12-07 --to 2025-12-08", "7-8")
			s.add(11, "a")
			s.advises("--from 2025-12-11 --to 2025-12-12", "11-12")
		},
		"the days read both sinks of the hours": func(s *auditStage) {
			s.others = stageOf("all", "1h", "1d")
			s.deploy("window: 1h")
			s.addDays(6, 9, 12)
			s.others = strings.Replace(s.others, "topics: MY-1h", "topics: [MY-1h, MY-new-1h]", 1)
			s.deploy(renamedSink)
			s.runScript(fourDays)
			s.wantSum(5*264-132+200, "1h", "new-1h")
		},
	})
}

func TestAuditOfChains(t *testing.T) {
	revisingDays := with(stageOf("all", "1h", "1d"), "group_by: g, "+revisingForEver)
	doubleDays := func(s *auditStage) {
		s.others = revisingDays
		s.deploy("window: 1h")
		s.others = strings.Replace(revisingDays, "sum(total)", "sum(total) * 2", 1)
		s.deploy()
		s.add(2, "a")
	}
	// Only 3 December keeps the old formula.
	renewOuterDays := func(s *auditStage) {
		s.others = revisingDays
		s.deploy("window: 1h")
		s.others = strings.Replace(revisingDays, "sum(total)", "sum(total) * 2", 1)
		s.deploy()
		s.backfill("--only MY-all --overwrite --from 2025-12-02 --to 2025-12-03")
		s.backfill("--only MY-all --overwrite --from 2025-12-04 --to 2025-12-05")
		s.add(2, "a")
	}
	// The hours are right after the script has run, so the days differ from their inputs.
	wantDaysLeftForReview := func(s *auditStage, flags string) {
		s.T.Helper()
		s.runScript(flags)
		s.wantOnlyReviews(flags, notPlain)
	}
	playAudits(t, map[string]func(*auditStage){
		"the days would be revised with another formula": func(s *auditStage) {
			doubleDays(s)
			s.runScript("")
			s.wantSum(4*264, "all-updates")
			s.wantOnlyReviews("", "In pipeline MY-all")
		},
		"the days between two repairs would be revised with another formula": func(s *auditStage) {
			renewOuterDays(s)
			s.add(4, "a")
			s.runScript(fourDays)
			s.wantSum(264+2*264+264+2*364, "all-updates")
		},
		"the worker has not reacted to an earlier repair yet": func(s *auditStage) {
			renewOuterDays(s)
			s.runUnmarked(fourDays)
			s.add(4, "a")
			s.runUnmarked("--from 2025-12-04 --to 2025-12-05")
			s.deploy()
			s.wantSum(264+2*364+264+2*264, "all-updates")
			s.runScript(fourDays)
			s.wantSum(264+2*364+264+2*364, "all-updates")
		},
		"the results declare the spans of another stage": func(s *auditStage) {
			s.addDays(9, 12)
			s.others = spansOfSessions
			s.set(declaringSessions...)
			s.deploy("window: 6h") // Sessions would need a review for their own sake.
			s.add(2, "a")
			s.wantOnlyReviews(fourDays+" --only MY-p", "MY-sp", notPlain)
		},
		"the days that would be revised are not selected": func(s *auditStage) {
			doubleDays(s)
			s.wantOnlyReviews("--only MY-p", "MY-all")
			s.wantOnlyReviews("--window 1h", "MY-all")
			s.wantOnlyReviews("--only MY-p,MY-all --from 2025-12-02T06:00:00Z --to 2025-12-04", "MY-all")
		},
		"an edited stage reads the updates topic": func(s *auditStage) {
			s.others = stageOf("all", "1h-updates", "1d")
			s.add(7, "a")
			s.deploy("window: 1h", "updates: {every: 1d}")
			s.others = strings.Replace(s.others, "sum(total)", "sum(total) * 2", 1)
			s.deploy()
			s.add(2, "a")
			s.wantOnlyReviews(fourDays, "In pipeline MY-all")
		},
		"a later stage that is revised has hopping windows": func(s *auditStage) {
			s.others = with(stageOf("all", "1h", "{size: 2d, advance: 1d}"), revisingForEver)
			s.deploy("window: 1h")
			s.add(2, "a")
			s.wantOnlyReviews("", notPlain)
		},
		"an earlier stage has changed without a difference": func(s *auditStage) {
			s.others = stageOf("all", "1h", "1d")
			s.deploy("window: 1h")
			s.add(2, "a")
			s.backfill("--only MY-p --from 2025-12-02T12:00:00Z --to 2025-12-02T13:00:00Z --overwrite")
			s.advises("", "2-3")
			s.deploy(auditedSource("where: 'x > 0'"))
			s.advises("", "2-3 review", "In pipeline MY-p")
		},
		"a late record moves a session to the day before": func(s *auditStage) {
			s.Produce(s.event(december(7, 0).Add(10*time.Minute), "a", 10), s.event(december(7, 12), "a", 10))
			s.addDays(9, 12, 15)
			s.others = stageOf("all", "first", "1d")
			s.deploy("window: {session: 50m}", firstSink)
			s.Produce(s.event(december(6, 23).Add(30*time.Minute), "a", 7))
			wantDaysLeftForReview(s, "--from 2025-12-07 --to 2025-12-08")
		},
		"a late record moves an hour to the day before": func(s *auditStage) {
			s.addDays(9, 12)
			s.others = withSource(stageOf("all", "1h", "1d"), "time: {field: began, unit: s}")
			s.deploy("window: 1h", "aggregates: {total: sum(x), began: 'min(since ?? t)'}")
			s.put("in", 0, december(3, 0), fmt.Sprintf(`"x":7,"since":%d`, december(2, 23).Unix()))
			wantDaysLeftForReview(s, "--from 2025-12-03 --to 2025-12-04")
		},
		"the hours do not fit into the days": func(s *auditStage) {
			s.others = with(stageOf("all", "1h", "{size: 1d, timezone: Asia/Kolkata}"), "group_by: g")
			s.deploy("window: 1h")
			s.add(2, "a")
			wantDaysLeftForReview(s, "--allow windows-uncertain")
		},
		"retention has deleted the last record of a silent group": func(s *auditStage) {
			s.Produce(s.event(december(5, 12), "c", 1))
			s.fillHours(december(5, 13), december(11, 0))
			s.deploy("window: {size: 1d, empty: true}", "max_gap: 30d", "having: count == 0")
			s.removeOlderThan(s.Prefix+"in", december(5, 14))
			s.advises("--from 2025-12-06 --to 2025-12-10 --complete-from earliest", "6-10 review", "window.empty", notKnown)
		},
		"an earlier stage has a counter": func(s *auditStage) {
			s.others = stageOf("all", "1h", "1d")
			s.deploy("window: 1h", "aggregates: {total: sum(x), grown: increase(t)}")
			s.add(2, "a")
			s.backfill("--only MY-p --from 2025-12-02 --to 2025-12-03 --overwrite")
			s.advises("", "2-3 review", "MY-p has increase", notKnown)
		},
	})
}

func TestAuditOfLateRecordsThatAScriptRepairs(t *testing.T) {
	repairs := func(others, flags string, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			s.others = others
			s.put("in", 0, december(5, 12), `"x":1,"wave":[1,2]`)
			s.add(7, "a")
			s.deploy(lines...)
			for range 2 {
				s.put("in", 0, december(2, 12), `"x":7,"wave":[3,-999]`)
				s.runScript(flags)
				s.says(passes, flags)
			}
		}
	}
	const hours = "window: 1h"
	days := stageOf("all", "1h", "1d")
	playAudits(t, map[string]func(*auditStage){
		"rollups":                    repairs("", "", "rollups: [2d]"),
		"arrays":                     repairs("", "", auditedSource("fields: 'wave[:]'"), "operations: [max]"),
		"missing":                    repairs("", "", auditedSource("missing: -999")),
		"hours and days":             repairs(days, fourDays, hours),
		"only the days are named":    repairs(days, fourDays+" --window 1d", hours),
		"days that are revised":      repairs(with(days, revisingForEver), fourDays, hours),
		"an alert follows the hours": repairs(days+alertOn("1h"), fourDays+" --window 1d", hours),
		"the days read a rollup":     repairs(stageOf("all", "6h", "1d"), fourDays+" --window 1d", hours, "rollups: [6h]"),
		"three stages":               repairs(stageOf("mid", "1h", "6h")+stageOf("all", "mid", "1d"), fourDays+" --window 1d", hours),
		"a rollup was added to the hours later": func(s *auditStage) {
			s.others = days
			s.deploy(hours)
			s.add(7, "a")
			s.deploy("rollups: [6h]")
			s.add(2, "a")
			s.runScript(fourDays + " --window 1d")
			s.says(passes, fourDays+" --window 1d")
		},
		"an alert is audited too": func(s *auditStage) {
			s.others = days + alertOn("1h")
			s.deploy(hours)
			s.add(2, "a")
			s.runScript(fourDays)
			s.wantSum(4*264+100, "all")
		},
	})
}
