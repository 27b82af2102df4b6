package audit_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/command/audit"
)

// This file tests which repairs of a later stage need a review for the sake of its inputs.

// stageOf returns a pipeline that adds up the totals in a sink. Its own sink has its name.
func stageOf(name, sink, window string) string {
	return "  MY-" + name + ": {source: {topics: MY-" + sink + ", format: json}, window: " + window +
		", aggregates: {total: sum(total)}, sink: {topic: MY-" + name + ", format: json, config: {retention.ms: -1}}}\n"
}

// withSource adds a setting to the source of a pipeline from stageOf.
func withSource(stage, setting string) string {
	return strings.Replace(stage, "format: json}", "format: json, "+setting+"}", 1)
}

func (s *auditStage) addDays(days ...int) {
	for _, day := range days {
		s.add(day, "a")
	}
}

// firstSink names the sink of a first stage that has no window size.
const firstSink = "sink: {topic: MY-first, partitions: 1, config: {retention.ms: -1}}"

// spoil backfills the first stage with a wrong formula. The later ones still have the right totals.
func (s *auditStage) spoil(from, to string) {
	s.set("aggregates: {total: sum(x) * 2}")
	s.backfill("--only MY-p --from " + from + " --to " + to + " --overwrite")
	s.set("aggregates: {total: sum(x)}")
}

func TestAuditOfTheInputsOfARepair(t *testing.T) {
	spoilHours := func(s *auditStage) {
		s.others = stageOf("all", "1h", "1d")
		s.deploy("window: 1h")
		s.spoil("2025-12-02", "2025-12-03")
	}
	playAudits(t, map[string]func(*auditStage){
		"the first stage is not selected": func(s *auditStage) {
			spoilHours(s)
			s.advises(fourDays+" --only MY-all", "2-3 review", "earlier stage")
			s.advises(fourDays+" --window 1d", "2-3 review, 2-3 review", "earlier stage")
		},
		"the first stage has lost its source": func(s *auditStage) {
			spoilHours(s)
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.advises("", "2-3 review", "earlier stage")
			s.advises(fourDays, "2-3 review", "earlier stage")
		},
		"the first stage is in another file": func(s *auditStage) {
			spoilHours(s)
			s.says(fails, s.withoutFirstStage()+fourDays, needsReview, "earlier stage")
		},
		"the last input of a session is from another file": func(s *auditStage) {
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.add(9, "a")
			s.add(10, "a")
			s.deploy("window: 1h")
			s.spoil("2025-12-05T11:00:00Z", "2025-12-05T12:00:00Z")
			s.says(fails, s.withoutFirstStage(), needsReview, "earlier stage")
		},
		"the first of three stages has lost its source": func(s *auditStage) {
			s.others = stageOf("mid", "1h", "6h") + stageOf("all", "mid", "1d")
			s.deploy("window: 1h")
			s.spoil("2025-12-02", "2025-12-03")
			s.backfill("--only MY-mid --from 2025-12-02 --to 2025-12-03 --overwrite")
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.advises("", "2-3 review", "earlier stage")
		},
		"an input straddles the end of the range": func(s *auditStage) {
			s.others = stageOf("all", "1d", "1d")
			s.add(9, "a")
			s.deploy("window: {size: 1d, timezone: America/New_York}")
			s.spoil("2025-12-04", "2025-12-05")
			s.advises("--from 2025-12-02T00:00:00Z --to 2025-12-05T00:00:00Z", "4-5 review, 4-5 review", "earlier stage")
		},
		"sessions have a late input": func(s *auditStage) {
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.add(9, "a")
			s.add(10, "a")
			s.deploy("window: 1h")
			s.add(2, "a")
			s.wantBackfillsOfBoth("", true)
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

// In each case, a backfill would compute the results of the last stage again from spoiled inputs.
func TestAuditOfInputsThatReachIntoOtherWindows(t *testing.T) {
	spoilBaseline := func(s *auditStage) {
		s.addDays(9, 12, 15)
		counter := strings.Replace(stageOf("mid", "1h", "1d"), "aggregates: {total: sum(", "group_by: g, aggregates: {total: increase(", 1)
		s.others = counter + stageOf("all", "mid", "1d")
		s.deploy("window: 1h")
		s.spoil("2025-12-02T23:00:00Z", "2025-12-03")
		s.backfill("--only MY-mid --from 2025-12-02 --to 2025-12-04 --overwrite")
	}
	shortenSession := func(s *auditStage) {
		s.addDays(9, 12, 15, 28, 31)
		s.others = stageOf("mid", "1h", "{session: 2h, max: 7d}") + stageOf("all", "mid", "1d")
		s.deploy("window: 1h")
		s.set(auditedSource("where: 'x < 0'"))
		s.backfill("--only MY-p --from 2025-12-01 --to 2025-12-01T06:00:00Z --overwrite --withdraw")
		s.set(auditedSource(""))
		s.backfill("--only MY-mid --from 2025-11-30 --to 2025-12-07 --overwrite --withdraw")
	}
	withoutTests := auditedSource(`where: 'g != "test"'`)
	backfillTests := func(s *auditStage, from, to string) {
		s.set(auditedSource(""))
		s.backfill("--only MY-p --from " + from + " --to " + to + " --overwrite")
		s.set(withoutTests)
	}
	// A late 100 is too little for having, unless the 1000 of a test count too.
	spoilWithoutResult := func(s *auditStage, window string, lastDay int) {
		s.Produce(s.event(december(lastDay, 12), "test", 1000))
		s.addDays(12, 15, 20)
		s.others = strings.Replace(stageOf("all", "1d", window), "aggregates:", "having: 'total > 1050', aggregates:", 1)
		s.deploy("window: {size: 1d, timezone: America/New_York}", withoutTests)
		backfillTests(s, "2025-12-06", "2025-12-10")
		s.add(6, "a")
		report := s.ask(fails, "--from 2025-12-04T00:00:00Z --to "+december(lastDay+1, 0).Format(time.RFC3339))
		isReviewOfLast := func(r audit.Repair) bool { return r.Review && strings.Contains(r.Command, "--only "+s.Prefix+"all") }
		if !slices.ContainsFunc(report.Summary.Repairs, isReviewOfLast) {
			s.T.Errorf("the repair of the last stage needs a review:\n%s", report.text)
		}
	}
	const everything = "--from earliest --to latest"
	playAudits(t, map[string]func(*auditStage){
		"one shard has lost its source": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.put("inner", 0, december(1, 12), `"x":24`)
			s.putDays("inner", 3, 7, `"x":24`)
			s.add(7, "a")
			s.others = stageOf("all", "1d", "1d")
			s.deploy(bothTopics, "shard: partition", "group_by: [$topic, $partition, g]")
			s.spoil("2025-12-02", "2025-12-03")
			s.removeOlderThan(s.Prefix+"in", december(3, 6))
			s.wantOnlyReviews(fourDays)
			s.wantOnlyReviews(everything)
		},
		"a span straddles the end of the range": func(s *auditStage) {
			s.CreateTopic(s.T, "jobs", 1)
			for day := 1; day <= 8; day++ {
				start, end := december(day, 6), december(day+1, 6)
				span := fmt.Appendf(nil, `{"s":%q,"e":%q}`, start.Format(time.RFC3339), end.Format(time.RFC3339))
				s.Produce(&kgo.Record{Topic: s.Prefix + "jobs", Timestamp: end, Value: span})
			}
			s.fillHours(december(5, 12), december(12, 0))
			s.others = stageOf("all", "sp", "1d")
			s.deploy("window: {from: {topic: MY-jobs, format: json}, start: s, end: e, wait: 2d}",
				"sink: {topic: MY-sp, partitions: 1, config: {retention.ms: -1}}")
			s.deploy()
			s.spoil("2025-12-03T06:00:00Z", "2025-12-04T06:00:00Z")
			s.wantOnlyReviews("--from 2025-12-02 --to 2025-12-04")
		},
		"the middle stage has hopping windows": func(s *auditStage) {
			s.addDays(9, 12, 15)
			s.others = stageOf("mid", "1h", "{size: 3d, advance: 1d}") +
				strings.Replace(stageOf("all", "mid", "1d"), "sum(total)", "max(total)", 1)
			s.deploy("window: 1h")
			s.spoil("2025-12-02", "2025-12-03")
			s.backfill("--only MY-mid --from 2025-11-30 --to 2025-12-05 --overwrite")
			s.removeOlderThan(s.Prefix+"in", december(2, 20))
			s.wantOnlyReviews(everything)
		},
		"the middle stage has sessions": func(s *auditStage) {
			s.addDays(9, 12, 15, 28, 31)
			s.others = stageOf("mid", "1h", "{session: 2h, max: 7d}") + withSource(stageOf("all", "mid", "1d"), "time: window_end")
			s.deploy("window: 1h")
			s.spoil("2025-12-02T01:00:00Z", "2025-12-02T10:00:00Z")
			s.backfill("--only MY-mid --from 2025-12-01 --to 2025-12-06 --overwrite")
			s.removeOlderThan(s.Prefix+"in", december(2, 14))
			s.wantOnlyReviews(everything)
		},
		"an input from before the range counts at its end": func(s *auditStage) {
			s.others = withSource(stageOf("all", "1h", "1d"), "time: window_end")
			s.deploy("window: 1h", auditedSink("timestamps: true, format: json"))
			s.spoil("2025-12-02T23:00:00Z", "2025-12-03")
			s.wantOnlyReviews("--from 2025-12-03 --to 2025-12-05")
		},
		"an input that has lost its source counts at its end": func(s *auditStage) {
			s.addDays(9, 12)
			s.others = withSource(stageOf("all", "1d", "1d"), "time: window_end")
			s.deploy(auditedSink("timestamps: true, format: json"))
			s.spoil("2025-12-02", "2025-12-03")
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.wantOnlyReviews(everything)
		},
		"a session ends where the range begins": func(s *auditStage) {
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.addDays(9, 10)
			s.deploy("window: 1h")
			s.spoil("2025-12-05T05:00:00Z", "2025-12-05T06:00:00Z")
			s.wantOnlyReviews("--from 2025-12-05T11:30:00Z --to 2025-12-06")
		},
		"a session has lost its source before the range": func(s *auditStage) {
			s.addDays(9, 12, 15, 28, 31)
			s.others = stageOf("all", "first", "1d")
			s.deploy("window: {session: 2h, max: 7d}", firstSink)
			s.spoil("2025-12-01", "2025-12-06")
			s.removeOlderThan(s.Prefix+"in", december(1, 6))
			s.wantOnlyReviews("--from 2025-12-03 --to 2025-12-04")
		},
		"a session has moved to another day, and then lost its source": func(s *auditStage) {
			s.Produce(s.event(december(-5, 0), "a", 1))
			s.addDays(9, 12, 15, 28, 31)
			s.others = stageOf("all", "first", "1d")
			s.deploy("window: {session: 2h, max: 7d}", firstSink)
			s.set(auditedSource(fmt.Sprintf("where: 't < %d || t > %d'", december(3, 3).Unix(), december(6, 6).Unix())))
			s.backfill("--only MY-p --from 2025-12-01 --to 2025-12-06 --overwrite --withdraw")
			s.set(auditedSource(""))
			s.removeOlderThan(s.Prefix+"in", december(1, 6))
			s.wantOnlyReviews("--from 2025-12-02 --to 2025-12-03")
		},
		"a session is split because of inputs before the range": func(s *auditStage) {
			for hour := range 45 {
				s.Produce(s.event(december(7, hour), "a", min(hour/6, 1)))
			}
			s.addDays(12, 15, 20, 28, 31)
			positive := withSource(stageOf("mid", "1h", "{session: 2h}"), "where: 'total > 0'")
			s.others = positive + stageOf("all", "mid", "1d")
			s.deploy("window: 1h")
			s.set("aggregates: {total: sum(x) + 1}")
			s.backfill("--only MY-p --from 2025-12-07 --to 2025-12-07T06:00:00Z --overwrite")
			s.set("aggregates: {total: sum(x)}")
			s.backfill("--only MY-mid --from 2025-12-06 --to 2025-12-10 --overwrite --withdraw")
			s.wantOnlyReviews("--from 2025-12-08 --to 2025-12-09")
		},
		"a backfill has added inputs before the range": func(s *auditStage) {
			for hour := -4; hour < 0; hour++ {
				s.Produce(s.event(december(7, hour), "test", 1000))
			}
			for hour := range 10 {
				s.Produce(s.event(december(7, hour), "a", 1))
			}
			s.addDays(12, 15, 20)
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.deploy("window: 1h", withoutTests)
			backfillTests(s, "2025-12-06", "2025-12-07")
			s.wantOnlyReviews("--from 2025-12-07 --to 2025-12-08")
		},
		"a backfill has added an input that straddles a bound": func(s *auditStage) {
			s.Produce(s.event(december(7, 12), "test", 1000), s.event(december(6, 12), "a", 1))
			s.addDays(12, 15, 20)
			s.others = stageOf("all", "1d", "2d")
			s.deploy("window: {size: 1d, timezone: America/New_York}", withoutTests)
			backfillTests(s, "2025-12-06", "2025-12-08")
			s.wantOnlyReviews("--from 2025-12-06T00:00:00Z --to 2025-12-08T00:00:00Z")
		},
		"a backfill has added an input to a window without a result": func(s *auditStage) {
			spoilWithoutResult(s, "2d", 7)
		},
		"a backfill has added an input to a hopping window without a result": func(s *auditStage) {
			s.Produce(s.event(december(5, 13), "a", 2000)) // So the previous window has one.
			spoilWithoutResult(s, "{size: 4d, advance: 2d}", 9)
		},
		"an input within the gap of a session is withdrawn, and has lost its source": func(s *auditStage) {
			const vouched = "--complete-from 2025-12-07T01:00:00Z"
			s.Produce(s.event(december(7, 0), "a", 5), s.event(december(7, 10), "a", 1), s.event(december(7, 14), "a", 1))
			s.addDays(12, 15, 20, 28)
			s.others = stageOf("all", "first", "{session: 12h, max: 2d}")
			s.deploy("window: {session: 10m, max: 1h}", firstSink)
			s.set(auditedSource("where: 'x != 5'"))
			s.backfill("--only MY-p --from 2025-12-06 --to 2025-12-07T05:00:00Z --overwrite --withdraw")
			s.set(auditedSource(""))
			s.backfill("--only MY-all --from 2025-12-06 --to 2025-12-11 --overwrite --withdraw")
			s.removeOlderThan(s.Prefix+"in", december(7, 1))
			s.Produce(s.event(december(7, 14), "a", 100))
			s.backfill("--only MY-p --from 2025-12-07T13:00:00Z --to 2025-12-07T15:00:00Z --overwrite " + vouched)
			s.wantOnlyReviews("--from 2025-12-06T22:00:00Z --to 2025-12-08 " + vouched)
		},
		"a session has lost its first inputs": func(s *auditStage) {
			shortenSession(s)
			s.wantOnlyReviews("--from 2025-12-03 --to 2025-12-04")
		},
		"a session has lost its first inputs from another file": func(s *auditStage) {
			shortenSession(s)
			s.wantOnlyReviews(s.withoutFirstStage() + "--from 2025-11-20 --to 2025-12-20")
		},
		"an aggregate is named window_start, but holds the end": func(s *auditStage) {
			const right = "aggregates: {total: sum(x), window_start: window_end()}"
			s.others = withSource(stageOf("all", "1h", "1d"), "time: window_start")
			s.deploy("window: 1h", right)
			s.set(strings.Replace(right, "sum(x)", "sum(x) * 2", 1))
			s.backfill("--only MY-p --from 2025-12-02T23:00:00Z --to 2025-12-03 --overwrite")
			s.set(right)
			s.wantOnlyReviews("--from 2025-12-03 --to 2025-12-05")
		},
		"a counter continues from an input before the range": func(s *auditStage) {
			spoilBaseline(s)
			s.wantOnlyReviews("--from 2025-12-03 --to 2025-12-05")
		},
		"a counter continues from an input of another file": func(s *auditStage) {
			spoilBaseline(s)
			s.wantOnlyReviews(s.withoutFirstStage() + "--from 2025-12-03 --to 2025-12-05")
		},
		"a stage in another file shares the sink": func(s *auditStage) {
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 7, `"x":24`)
			s.add(7, "a")
			const neighbour = "pipelines:\n  MY-q: {source: {topics: MY-inner, format: json, time: {field: t, unit: s}}, window: 1d, idle: off, " +
				"group_by: [g, $topic], aggregates: {total: sum(x)}, sink: {topic: MY-1d, partitions: 1, config: {retention.ms: -1}}}\n"
			withLastStage := s.Spec(neighbour + stageOf("all", "1d", "{size: 1d, grace: 1d}"))
			s.deploy()
			s.Run(s.Spec(neighbour), nil)
			s.Run(withLastStage, nil)
			s.spoil("2025-12-02", "2025-12-03")
			s.wantOnlyReviews("-f " + withLastStage + " " + fourDays)
		},
	})
}

// wantBackfillsOfBoth checks that the first of two stages gets a repair without review, and the second gets one too.
func (s *auditStage) wantBackfillsOfBoth(flags string, isSecondForReview bool) {
	s.T.Helper()
	report := s.ask(fails, flags)
	repairs := report.Summary.Repairs
	// Sessions need a review for their own sake, which is then the reason that the audit gives.
	firstHasSessions := strings.Contains(s.settings["window"], "session")
	reason := notPlain
	if strings.Contains(s.others, "session") {
		reason = "has window: session"
	}
	if len(repairs) != 2 || repairs[0].Review != firstHasSessions || repairs[1].Review != isSecondForReview || strings.Contains(report.text, reason) != isSecondForReview {
		s.T.Errorf("both stages need a backfill, and a review of the second is %t:\n%s", isSecondForReview, report.text)
	}
}

func TestAuditOfConfirmedInputsNearABound(t *testing.T) {
	const plain, forReview = false, true
	// addTwice repairs one late record, so that an input has been replaced when the next one comes.
	addTwice := func(s *auditStage, day int, flags string, isSecondForReview bool) {
		s.add(day, "a")
		report := s.ask(fails, flags)
		s.runRepairs(report)
		s.add(day, "a")
		s.wantBackfillsOfBoth(flags, isSecondForReview)
	}
	playAudits(t, map[string]func(*auditStage){
		"inputs count at their start": func(s *auditStage) {
			s.add(9, "a")
			s.add(12, "a")
			s.others = withSource(stageOf("all", "1h", "1d"), "time: window_start")
			s.deploy("window: 1h", auditedSink("timestamps: true, format: json"))
			addTwice(s, 3, "--from 2025-12-03 --to 2025-12-04", forReview)
		},
		"inputs count at an aggregate that is their start": func(s *auditStage) {
			s.add(9, "a")
			s.add(12, "a")
			s.others = withSource(stageOf("all", "1h", "1d"), "time: begins")
			s.deploy("window: 1h", "aggregates: {total: sum(x), begins: window_start()}")
			addTwice(s, 3, "--from 2025-12-03 --to 2025-12-04", forReview)
		},
		"a session begins within a gap of the range": func(s *auditStage) {
			for hour := 1; hour <= 14; hour++ {
				s.Produce(s.event(december(7, hour), "a", 1))
			}
			s.addDays(12, 15, 20)
			s.others = stageOf("all", "1h", "{session: 2h}")
			s.deploy("window: 1h")
			addTwice(s, 7, "--from 2025-12-07 --to 2025-12-08", forReview)
		},
		"backfilled inputs count beside plain records": func(s *auditStage) {
			s.addDays(9, 12)
			s.CreateTopic(s.T, "inner", 1)
			s.putDays("inner", 1, 12, `"total":24`)
			s.others = strings.Replace(stageOf("all", "1h", "{size: 1d, grace: 1d}"), "topics: MY-1h", "topics: [MY-1h, MY-inner]", 1)
			s.deploy("window: 1h", "start: 2025-12-05T00:00:00Z")
			s.backfill("--from 2025-12-01 --to 2025-12-05 --overwrite")
			addTwice(s, 2, fourDays, plain)
		},
		"inputs are sessions": func(s *auditStage) {
			for day := 6; day < 16; day++ {
				s.add(day, "a")
			}
			s.others = stageOf("all", "first", "1d")
			s.deploy("window: {session: 30m}", firstSink)
			addTwice(s, 8, "--from 2025-12-08 --to 2025-12-10", forReview)
		},
		"inputs overlap a hopping window that has lost its source": func(s *auditStage) {
			s.fillHours(december(5, 12), december(16, 0))
			s.others = stageOf("all", "first", "1d")
			s.deploy("window: {size: 3d, advance: 1d}", firstSink)
			s.removeOlderThan(s.Prefix+"in", december(2, 6))
			s.add(7, "a")
			s.wantBackfillsOfBoth("--complete-from 2025-12-03", forReview)
		},
	})
}
