package main

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/aggrun/aggrun/pipeline/broker/embedded/testcluster"
)

// These tests check that a second stage equals one pipeline over the records that its first stage has counted, or carries a
// warning. The first stage has hours and the second has days. A source gets ten records with v: 1 in each hour of April
// 2024, so a complete day has the total 240.
//
// All stages have idle: off. Only records close windows then, however slow the machine is.

// summing returns a pipeline that adds up v. Its sink has the name of the pipeline.
func summing(name, source, settings string) string {
	const pipeline = "MY-%s: {source: {%s}, %s, idle: 'off', aggregates: {v: sum(v)}, " +
		"sink: {format: json, topic: MY-%[1]s, partitions: 2, config: {retention.ms: -1}}}"
	return fmt.Sprintf(pipeline, name, source, settings)
}

func jsonFrom(topic string) string { return "topics: 'MY-" + topic + "', format: json" }

// hoursFrom, hoursByPartition and daysFrom return the usual stages for a source topic or pattern.
func hoursFrom(topic string) string { return summing("hours", jsonFrom(topic), "window: 1h") }

func hoursByPartition(pattern string) string {
	return summing("hours", jsonFrom(pattern), "window: 1h, shard: partition, group_by: [$topic, $partition]")
}

func daysFrom(topic string) string { return summing("days", jsonFrom(topic), "window: 1d") }

// twoStages returns a first stage, and the days that read it.
func twoStages(first string) []string { return []string{first, daysFrom("hours")} }

// threeStages puts a second stage of hours between a first stage and the days.
func threeStages(first string) []string {
	return []string{first, summing("middle", jsonFrom("hours"), "window: 1h"), daysFrom("middle")}
}

// aprilAt returns the start of an hour of April 2024, in UTC.
func aprilAt(day, hour int) time.Time { return time.Date(2024, 4, day, hour, 0, 0, 0, time.UTC) }

// writeHours writes ten records for each hour in [from, to) to the first partition of a topic. The first record of an hour
// is a minute past it, and so closes the hour before.
func (s *stage) writeHours(topic string, from, to time.Time) {
	s.t.Helper()
	s.writeHoursTo(topic, 0, from, to)
}

func (s *stage) writeHoursTo(topic string, partition int32, from, to time.Time) {
	s.t.Helper()
	var all []*kgo.Record
	for at := from.Add(time.Minute); at.Before(to); at = at.Add(6 * time.Minute) {
		all = append(all, &kgo.Record{Topic: s.Prefix + topic, Partition: partition, Timestamp: at, Value: []byte(`{"v": 1}`)})
	}
	s.produce(all...)
}

// totalAndWarnings describes a result by one of its fields, followed by its warnings if it has any.
func (s *stage) totalAndWarnings(r *kgo.Record, field string) string {
	s.t.Helper()
	total := s.stateFields(s.SinkRegistry, r)[field]
	return strings.TrimSpace(fmt.Sprint(total, " ", headers(r)["aggrun-warnings"]))
}

// wantDays compares all results in the sink of the days, in the order in which they were written. Each is described by its
// day of the month, its total and its warnings, as in "1: 120 windows-partial; 2: 240".
func (s *stage) wantDays(want string) {
	s.t.Helper()
	var days []string
	for _, r := range s.records(s.Prefix + "days") {
		days = append(days, fmt.Sprintf("%d: %s", r.Timestamp.UTC().Day(), s.totalAndWarnings(r, "v")))
	}
	if got := strings.Join(days, "; "); got != want {
		s.t.Errorf("the days are %q, want %q", got, want)
	}
}

// catchUp runs the pipelines of a spec to the ends of their sources, and leaves their last windows open.
func (s *stage) catchUp(path string, flags ...string) outcome {
	s.t.Helper()
	return s.must(append([]string{"run", "--until-end", "-f", path}, flags...)...)
}

// runLive runs a live worker until the sink of the days has a number of results.
func (s *stage) runLive(path string, days int) outcome {
	s.t.Helper()
	w := s.start("run", "-f", path)
	s.awaitResults(s.Prefix+"days", days)
	return outcome{stderr: s.endsWell(w)}
}

// overwrite backfills all windows that the pipelines of a spec have written.
func (s *stage) overwrite(path string, flags ...string) outcome {
	s.t.Helper()
	return s.must(append([]string{"backfill", "-f", path, "--from", "earliest", "--to", "latest", "--overwrite"}, flags...)...)
}

// only returns the flag that selects one pipeline.
func (s *stage) only(name string) string { return "--only=" + s.Prefix + name }

// wantSentence checks that a command has printed a text, wherever it has broken the lines.
func (s *stage) wantSentence(o outcome, text string) {
	s.t.Helper()
	s.wantPrinted(outcome{stdout: strings.Join(strings.Fields(o.stdout+o.stderr), " ")}, text)
}

const (
	// startsAtNoon makes a first stage skip the first half of 1 April.
	startsAtNoon = "window: 1h, start: '2024-04-01T12:00:00Z'"
	// skipsFirstDay is what plan and the log then say about the second stage.
	skipsFirstDay = "the windows of MY-days up to 2024-04-02T00:00:00Z are skipped too"
)

// withTwoDays returns a stage whose topic "in" has 1 and 2 April, and the two hours that close them in up to three stages.
func withTwoDays(t *testing.T) *stage {
	t.Helper()
	s := newStage(t)
	s.CreateTopic(t, "in", 1)
	s.writeHours("in", aprilAt(1, 0), aprilAt(3, 2))
	return s
}

// The first stage begins at noon, so one pipeline of days would have no result for 1 April.
func TestEndToEndStagesSkipAPartialFirstDay(t *testing.T) {
	t.Parallel()
	usual := hoursFrom("in")
	late := summing("hours", jsonFrom("in"), startsAtNoon)
	for name, c := range map[string]struct {
		pipelines []string
		isCut     bool // Retention has removed the records before 11:30.
		isLive    bool
		sinks     []string // These exist already, which spares a live stage the ten seconds until it looks for new topics.
		want      string
	}{
		// On a quiet topic that has lost records, a single pipeline gives start-estimated to all history too.
		"cut":                {pipelines: twoStages(usual), isCut: true, want: "2: 240 start-estimated"},
		"cut, live":          {pipelines: twoStages(usual), isCut: true, isLive: true, want: "2: 240 start-estimated"},
		"cut, three":         {pipelines: threeStages(usual), isCut: true, want: "2: 240 start-estimated"},
		"start":              {pipelines: twoStages(late), want: "2: 240"},
		"start, live":        {pipelines: twoStages(late), isLive: true, sinks: []string{"hours"}, want: "2: 240"},
		"start, live, three": {pipelines: threeStages(late), isLive: true, sinks: []string{"hours", "middle"}, want: "2: 240"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withTwoDays(t)
			if c.isCut {
				s.removeBefore("in", 115)
			}
			for _, sink := range c.sinks {
				s.CreateTopic(t, sink, 2)
			}
			path := s.specOf(c.pipelines...)
			s.wantSentence(s.must("plan", "-f", path), skipsFirstDay)
			if c.isLive {
				s.wantSentence(s.runLive(path, 1), skipsFirstDay)
			} else {
				s.wantSentence(s.catchUp(path), skipsFirstDay)
			}
			s.wantDays(c.want)
		})
	}
}

// The second stage has its partitions before the first stage has ever run, so it has to wait until that says where it begins.
func TestEndToEndStageWaitsForTheFirstStageToBegin(t *testing.T) {
	s := withTwoDays(t)
	s.CreateTopic(t, "hours", 2)
	path := s.specOf(twoStages(summing("hours", jsonFrom("in"), startsAtNoon))...)
	w := s.start("run", "-f", path, s.only("days"))
	testcluster.Eventually(t, func() bool { return strings.Contains(w.stderr.String(), "New partitions assigned") })

	s.catchUp(path, s.only("hours"))
	s.awaitResults(s.Prefix+"days", 1)
	s.wantSentence(outcome{stderr: s.endsWell(w)}, skipsFirstDay)
	s.wantDays("2: 240")
}

func TestEndToEndStagesWriteTheFirstDayWithCompleteFrom(t *testing.T) {
	t.Parallel()
	t.Run("hours were skipped", func(t *testing.T) {
		s := withTwoDays(t)
		path := s.specOf(summing("hours", jsonFrom("in"), startsAtNoon), daysFrom("hours"))
		s.catchUp(path, s.only("hours"))
		s.wantSentence(s.must("plan", "-f", path), skipsFirstDay)
		s.catchUp(path, s.only("days"), "--complete-from", "2024-04-01")
		s.wantDays("1: 120 windows-partial; 2: 240")

		// The source still has the morning, so the backfill that plan advises makes the day exact.
		s.overwrite(path)
		s.wantDays("1: 120 windows-partial; 2: 240; 1: 240")
	})
	// The log is cut exactly at midnight, which only the user can know.
	t.Run("no hour was skipped", func(t *testing.T) {
		s := withTwoDays(t)
		s.removeBefore("in", 240)
		s.catchUp(s.specOf(hoursFrom("in"), daysFrom("hours")), "--complete-from", "2024-04-02")
		s.wantDays("2: 240")
	})
}

// A second stage in a spec of its own cannot know whether the morning of 1 April was skipped or had no records.
func TestEndToEndStageInItsOwnSpecDoubtsItsFirstDay(t *testing.T) {
	s := withTwoDays(t)
	s.catchUp(s.specOf(summing("hours", jsonFrom("in"), startsAtNoon)))
	s.catchUp(s.specOf(daysFrom("hours")))
	s.wantDays("1: 120 start-estimated; 2: 240")
}

// The first stage stops in the hour from 09:00 on 2 April. Retention then removes the records before 17:30, so it skips
// nine hours.
func TestEndToEndStagesWarnOfSkippedHours(t *testing.T) {
	t.Parallel()
	for name, pipelines := range map[string][]string{
		"two":   twoStages(hoursFrom("in")),
		"three": threeStages(hoursFrom("in")),
	} {
		t.Run(name, func(t *testing.T) {
			s := newStage(t)
			s.CreateTopic(t, "in", 1)
			path := s.specOf(pipelines...)
			s.writeHours("in", aprilAt(1, 0), aprilAt(2, 10))
			s.catchUp(path)
			s.writeHours("in", aprilAt(2, 10), aprilAt(4, 2))
			s.removeBefore("in", 240+175)
			s.catchUp(path, "--accept-offsets")
			const written = "1: 240; 2: 150 start-estimated,windows-partial; 3: 240 start-estimated"
			s.wantDays(written)

			// The hours are still missing, so a backfill computes the same results, and clears no warning.
			s.overwrite(path, s.only("days"))
			s.wantDays(written)
		})
	}
}

// The first stage has written 20 hours when a late record for 09:30 arrives, and then writes them again. A second stage that
// counted both versions would have 441.
func TestEndToEndStagesCountRewrittenHoursOnce(t *testing.T) {
	t.Parallel()
	const problem = "The first stage has replaced or withdrawn results in topic MY-hours"
	begin := func(t *testing.T) (s *stage, path string) {
		s = newStage(t)
		s.CreateTopic(t, "in", 1)
		s.CreateTopic(t, "hours", 2)
		s.writeHours("in", aprilAt(1, 0), aprilAt(1, 21))
		return s, s.specOf(hoursFrom("in"), daysFrom("hours"))
	}

	t.Run("backfill", func(t *testing.T) {
		s, path := begin(t)
		w := s.start("run", "-f", path)
		s.awaitResults(s.Prefix+"hours", 20)
		s.produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: aprilAt(1, 9).Add(30 * time.Minute), Value: []byte(`{"v": 1}`)})
		s.overwrite(path, s.only("hours"))
		s.writeHours("in", aprilAt(1, 21), aprilAt(3, 2))
		s.awaitResults(s.Prefix+"days", 2)
		s.wantPrinted(outcome{stderr: s.endsWell(w)}, problem, "code=stage-rewritten")
		s.wantDays("1: 240 stage-rewritten; 2: 240")

		s.overwrite(path, s.only("days"))
		s.wantDays("1: 240 stage-rewritten; 2: 240; 1: 241")
	})

	// The first stage loses its offsets, and so writes the 20 hours again without any change.
	t.Run("new start", func(t *testing.T) {
		s, path := begin(t)
		s.catchUp(path)
		testcluster.Eventually(t, func() bool {
			deleted, err := s.admin.DeleteGroup(s.context(), s.Prefix+"group."+s.Prefix+"hours")
			return err == nil && deleted.Err == nil
		})
		s.writeHours("in", aprilAt(1, 21), aprilAt(3, 2))
		s.wantPrinted(s.catchUp(path, "--start", "earliest"), problem, "code=stage-rewritten")
		s.wantDays("1: 240 stage-rewritten; 2: 240")

		s.overwrite(path, s.only("days"))
		s.wantDays("1: 240 stage-rewritten; 2: 240; 1: 240")
	})
}

// On a real Kafka, the worker lists the topics every ten seconds. The old topic passes 2 April before the new one is listed.
func TestEndToEndStagesCountANewTopic(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in-a", 1)
	s.CreateTopic(t, "hours", 2)
	s.writeHours("in-a", aprilAt(1, 0), aprilAt(2, 2))
	w := s.start("run", "-f", s.specOf(hoursByPartition("in-*"), daysFrom("hours")))
	s.awaitResults(s.Prefix+"days", 1)

	s.CreateTopic(t, "in-b", 1)
	s.writeHours("in-b", aprilAt(2, 0), aprilAt(3, 2))
	s.writeHours("in-a", aprilAt(2, 2), aprilAt(3, 2))
	s.awaitResults(s.Prefix+"days", 2)
	s.endsWell(w)
	s.wantDays("1: 240; 2: 480")
}

// The first stage leaves out a compacted topic and the results of another spec, so the second must not wait for them.
func TestEndToEndStagesIgnoreUnusableTopics(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in-a", 1)
	s.CreateTopic(t, "in-b", 1)
	s.CreateTopicWith(t, "in-compacted", 1, map[string]string{"cleanup.policy": "compact"})
	s.produce(&kgo.Record{Topic: s.Prefix + "in-compacted", Timestamp: aprilAt(1, 5), Key: []byte("k"), Value: []byte(`{"v": 1}`)})
	writeBoth := func(from, to time.Time) {
		s.writeHours("in-a", from, to)
		s.writeHours("in-b", from, to)
	}
	writeBoth(aprilAt(1, 0), aprilAt(2, 2))
	s.catchUp(s.specOf(summing("in-results", jsonFrom("in-a"), "window: 1h")))

	path := s.specOf(hoursByPartition("in-*"), daysFrom("hours"))
	// With --until-end, the first stage processes the other topics and then fails, so the second has to be run by itself.
	s.wantPrinted(s.run("run", "--until-end", "-f", path, s.only("hours")), "code=topics-unusable", "code=outputs-skipped")
	s.catchUp(path, s.only("days"))
	s.wantDays("1: 480")
	if t.Failed() { // A live worker would wait for ever.
		return
	}
	writeBoth(aprilAt(2, 2), aprilAt(3, 2))
	s.runLive(path, 2)
	s.wantDays("1: 480; 2: 480")
}

// Midnight in Berlin is at 22:00 UTC. The hour after it has ten further records, so the local days have 220 and 250. Both
// totals come out wrong, because the windows from 18:00 UTC count entirely in the day in which they begin.
func TestEndToEndStagesWarnOfWindowsThatCrossMidnight(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in", 1)
	s.writeHours("in", aprilAt(1, 0), aprilAt(1, 23))
	s.writeHours("in", aprilAt(1, 22), aprilAt(3, 8))
	path := s.specOf(
		summing("quarters", jsonFrom("in"), "window: 6h"),
		summing("days", jsonFrom("quarters"), "window: {size: 1d, timezone: Europe/Berlin}"))
	s.wantPrinted(s.must("vet", "-f", path), "can cross the boundaries")
	s.wantOfStages(misaligned, path)
	s.catchUp(path)
	s.wantDays("1: 250 windows-uncertain; 2: 240 windows-uncertain")
}

func TestStagesWarnOfDaysOverHoppingHours(t *testing.T) {
	s := newStage(t)
	path := s.specOf(summing("hours", jsonFrom("in"), "window: {size: 1h, advance: 30m}"), daysFrom("hours"))
	s.wantSentence(s.must("vet", "-f", path), "counts each record up to 2 times")
	s.wantOfStages(misaligned, path, "--offline")
}

// The hours are written up to 15:00 when they become windows of 6 hours. The one from 12:00 repeats three of them.
func TestEndToEndStagesAfterAResize(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in", 1)
	s.writeHours("in", aprilAt(1, 0), aprilAt(1, 16))
	base := s.specOf(hoursFrom("in"), daysFrom("hours"))
	s.catchUp(base)

	resized := s.specOf(summing("hours", jsonFrom("in"), "window: 6h"), daysFrom("hours"))
	s.wantOfStages("warning stage-resized", resized, "--base", base)
	s.wantOfStages("warning stage-resized", resized)
	s.writeHours("in", aprilAt(1, 16), aprilAt(3, 8))
	s.catchUp(resized)
	s.wantDays("1: 270 stage-rewritten; 2: 240")

	s.overwrite(resized, "--withdraw")
	s.wantDays("1: 270 stage-rewritten; 2: 240; 1: 240")
}

// The second stage reads the hour with the bad record, and is restarted before it writes that day.
func TestEndToEndStagesInheritWarnings(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in", 1)
	path := s.specOf(hoursFrom("in"), daysFrom("hours"))
	s.writeHours("in", aprilAt(1, 0), aprilAt(2, 10))
	s.produce(&kgo.Record{Topic: s.Prefix + "in", Timestamp: aprilAt(2, 10).Add(-time.Minute), Value: []byte("no JSON")})
	s.writeHours("in", aprilAt(2, 10), aprilAt(2, 15))
	s.catchUp(path)
	s.wantDays("1: 240")

	s.writeHours("in", aprilAt(2, 15), aprilAt(4, 2))
	s.catchUp(path)
	s.wantDays("1: 240; 2: 240 bad-records; 3: 240")
}

// Line protocol has a timestamp of its own, which is the start of the window under sink.time: start.
func TestEndToEndStagesAreCleanInEachFormat(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ sink, source string }{
		"avro":           {"format: avro, time: start", "registry: sink"},
		"json":           {"format: json, time: start", "format: json"},
		"lines":          {"format: influx", "format: influx"},
		"lines at start": {"format: influx, time: start", "format: influx"},
		"lines at end":   {"format: influx, time: end", "format: influx"},
	} {
		t.Run(name, func(t *testing.T) {
			s := withTwoDays(t)
			hours := strings.Replace(hoursFrom("in"), "sink: {format: json", "sink: {"+c.sink, 1)
			days := summing("days", "topics: MY-hours, "+c.source, "window: 1d")
			s.catchUp(s.specOf(hours, days))
			s.wantDays("1: 240; 2: 240")
		})
	}
}

// The day in Dubai ends at 20:00 UTC. It closes before the first stage has written its window from 18:00 to 24:00.
func TestEndToEndStagesWarnOfAStraddlingResultThatIsStillToCome(t *testing.T) {
	s := newStage(t)
	s.CreateTopic(t, "in", 1)
	s.writeHours("in", aprilAt(1, 0), aprilAt(1, 20))
	s.catchUp(s.specOf(
		summing("quarters", jsonFrom("in"), "window: 6h"),
		summing("days", jsonFrom("quarters"), "window: {size: 1d, timezone: Asia/Dubai}"),
	))
	s.wantDays("1: 180 windows-uncertain")
}
