package audit_test

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
)

// twoShards sets a spec with sessions over a topic whose two partitions are shards. It returns a function that sends records.
func twoShards(s *auditStage) func(partition int32, group string, x int, times ...time.Time) {
	s.CreateTopic(s.T, "two", 2)
	s.set("source: {topics: MY-two, format: json, time: {field: t, unit: s}}", "window: {session: 50m}", firstSink,
		"shard: partition", "group_by: [g, $partition]")
	return func(partition int32, group string, x int, times ...time.Time) {
		for _, at := range times {
			r := s.event(at, group, x)
			r.Topic, r.Partition = s.Prefix+"two", partition
			s.Produce(r)
		}
	}
}

// A late record can displace a stored result: a session grows or joins another, or a result leaves top. A script must not write
// the new result while the old one stays, so all these repairs need a review.
func TestAuditOfDisplacedResults(t *testing.T) {
	const top, hasTop, hasSessions = "top: {n: 1, by: total}", "has top: ", "has window: session"
	// The times are minutes after the start of 7 December. The stored session lies outside the range, and has to be withdrawn.
	growsAcrossBound := func(first, last, late time.Duration, flags string) func(*auditStage) {
		return func(s *auditStage) {
			at := func(minutes time.Duration) time.Time { return december(7, 0).Add(minutes * time.Minute) }
			s.Produce(s.event(at(first), "c", 10), s.event(at(last), "c", 10))
			s.addDays(12, 15)
			s.deploy(auditedSource(`where: 'g == "c" || x == 100'`), "window: {session: 50m}", firstSink)
			s.Produce(s.event(at(late), "c", 7))
			s.runRepairs(s.wantOnlyReviews(flags))
			s.wantSum(27+100, "first")
		}
	}
	// Group c has an open session from 11:20 on, which a late record extends. The repair of group d at 12:30 would write that
	// session too if it closed first.
	growsWhileOpen := func(flags string, lines ...string) func(*auditStage) {
		return func(s *auditStage) {
			morning := december(7, 10)
			s.Produce(s.event(december(6, 0), "c", 30))
			for minutes := time.Duration(80); minutes <= 400; minutes += 20 {
				s.Produce(s.event(morning.Add(minutes*time.Minute), "c", 1))
			}
			s.deploy(append(lines, auditedSource(`where: 'g == "c" || g == "d" || x == 100'`), "window: {session: 50m}", firstSink)...)
			s.Produce(s.event(morning.Add(40*time.Minute), "c", 7), s.event(morning.Add(150*time.Minute), "d", 50))
			s.wantOnlyReviews(flags, hasSessions)

			s.Produce(s.event(morning.Add(420*time.Minute), "c", 20))
			s.addDays(12, 15)
			s.deploy()
			s.runRepairs(s.wantOnlyReviews(flags, hasSessions))
			s.wantSum(30+(17+7+20)+50+100, "first")
		}
	}
	playAudits(t, map[string]func(*auditStage){
		"a session grows into the range":     growsAcrossBound(10, 20, -30, "--from 2025-12-06 --to 2025-12-07"),
		"a session grows out of its own day": growsAcrossBound(-40, -30, 10, "--from 2025-12-07 --to 2025-12-08"),
		"a session grows from one that is unchecked": func(s *auditStage) {
			send := twoShards(s)
			morning := december(7, 10)
			send(0, "c", 10, december(1, 0), morning, morning.Add(10*time.Minute), december(12, 0), december(15, 0))
			send(1, "d", 1, december(1, 0), december(7, 15), december(7, 18), december(7, 21), december(12, 0), december(15, 0))
			s.deploy()
			var firstKept kadm.Offsets // The other partition then has only an estimate of its start until the afternoon.
			firstKept.AddOffset(s.Prefix+"two", 1, 1, -1)
			s.Remove(firstKept)
			send(0, "c", 7, morning.Add(40*time.Minute))
			s.runUnmarked("")
			s.wantSum(4*10+5, "first")
			s.wantOnlyReviews("", hasSessions)
		},
		"a session grows from one that cannot be withdrawn": func(s *auditStage) {
			morning := december(7, 10)
			s.Produce(s.event(morning, "c", 10), s.event(morning.Add(10*time.Minute), "c", 10))
			s.addDays(12, 15)
			s.CreateTopic(s.T, "two", 1)
			s.deploy(`source: {topics: [MY-in, MY-two], format: json, time: {field: t, unit: s}, where: 'g == "c" || x == 100'}`,
				"window: {session: 50m}", "sink: {topic: '{topic}-out', format: json}")
			s.Configure(s.Prefix+"two-out", "cleanup.policy", "compact") // A backfill then refuses --withdraw for all sinks.
			s.Produce(s.event(morning.Add(40*time.Minute), "c", 7))
			s.runUnmarked("")
			s.wantSum(20+100, "in-out")
			s.wantOnlyReviews("", hasSessions)
		},
		"an open session grows":                      growsWhileOpen(""),
		"an open session grows within a typed range": growsWhileOpen("--from 2025-12-07 --to 2025-12-08"),
		"having leaves out such a session so far":    growsWhileOpen("", "having: total > 25"),
		"an open session begins after the repair": func(s *auditStage) {
			s.Produce(s.event(december(7, 10), "c", 10), s.event(december(7, 13), "d", 1))
			s.Produce(s.event(december(7, 15), "d", 1), s.event(december(7, 15).Add(20*time.Minute), "d", 1))
			s.deploy(auditedSource(`where: 'g == "c" || g == "d"'`), "window: {session: 50m}", firstSink)
			s.Produce(s.event(december(7, 10).Add(20*time.Minute), "c", 7))
			s.runRepairs(s.wantOnlyReviews("", hasSessions))
			s.wantSum(17+1, "first")
		},
		"only the sink of a rollup is compacted": func(s *auditStage) {
			s.addDays(9)
			s.deploy(top, "rollups: [2d]")
			s.Configure(s.Prefix+"2d", "cleanup.policy", "compact")
			s.Produce(s.event(december(2, 12), "a", 300))
			s.wantOnlyReviews(fourDays, hasTop)
		},
		"a later stage cannot withdraw its winner": func(s *auditStage) {
			s.others = with(stageOf("all", "1h", "1d"), "group_by: g, "+top)
			s.deploy("window: 1h")
			s.Configure(s.Prefix+"all", "cleanup.policy", "compact")
			s.Produce(s.event(december(2, 12), "a", 1000))
			s.says(fails, fourDays, hasTop, needsReview)
			s.runUnmarked(fourDays)
			s.wantSum(4*240, "all")
		},
	})
}
