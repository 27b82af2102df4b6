package main

import (
	"path/filepath"
	"testing"
	"time"
)

// The release has stopped two stages at 02:00 on 2 April, with an hour and a day open. The stages are those of
// stagetotals_test.go, and each pair has its own folder in testdata/released/features.
func TestReleasedStages(t *testing.T) {
	t.Parallel()
	// Each topic has two partitions, which get 240 records a day each. The first day has only its last two hours.
	t.Run("one shard", func(t *testing.T) {
		finishStages(t, "stages", hoursFrom("in-a"), []string{"in-a"}, "1: 40; 2: 480; 3: 480")
	})
	t.Run("partitions of a pattern", func(t *testing.T) {
		finishStages(t, "sharded-stages", hoursByPartition("in-*"), []string{"in-a", "in-b"}, "1: 80; 2: 960; 3: 960")
	})
}

// finishStages continues each recording in a folder, and compares its days. With -record, it adds a recording first.
func finishStages(t *testing.T, name, firstStage string, sources []string, want string) {
	t.Parallel()
	topics := append([]string{"hours", "days"}, sources...)
	writeAndRun := func(s *stage, from, to time.Time) {
		for _, topic := range sources {
			s.writeHoursToBoth(topic, from, to)
		}
		s.catchUp(s.specOf(twoStages(firstStage)...))
	}
	upgrade := aprilAt(2, 2)

	record := func(file string) {
		s := stageWithTopics(t, topics...)
		writeAndRun(s, aprilAt(1, 22), upgrade)
		s.save(file, topics, []string{"group.hours", "group.days"})
	}
	for _, file := range recordings(t, "features/"+name, record) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := stageWithTopics(t, topics...)
			s.load(file)
			if written := len(s.records("days")); written != 1 {
				t.Fatalf("the release has written %d days, want 1", written)
			}
			writeAndRun(s, upgrade, aprilAt(4, 2))
			s.wantDays(want)
		})
	}
}

// writeHoursToBoth writes ten records for each hour in [from, to) to both partitions of a topic.
func (s *stage) writeHoursToBoth(topic string, from, to time.Time) {
	s.t.Helper()
	s.writeHoursTo(topic, 0, from, to)
	s.writeHoursTo(topic, 1, from, to)
}

// The release has run only the first stage, which began at noon on 1 April and lost the hours from 09:00 to 18:00 on
// 2 April. The rest of its checkpoint shows only the last of these skips, so a new second stage needs the history of the
// sink to leave out the first day. A recording cannot hold a source that has lost records, so the test writes it again.
func TestReleasedSinkHistory(t *testing.T) {
	t.Parallel()
	hours := summing("hours", jsonFrom("in"), startsAtNoon)
	retainedFrom := aprilAt(2, 17).Add(30 * time.Minute)
	record := func(file string) {
		s := stageWithTopics(t, "in", "hours")
		s.writeHoursToBoth("in", aprilAt(1, 0), aprilAt(2, 10))
		s.catchUp(s.specOf(hours))
		s.writeHoursToBoth("in", aprilAt(2, 10), aprilAt(2, 22))
		s.removeOlderThan("in", retainedFrom)
		s.catchUp(s.specOf(hours), "--accept-offsets")
		s.save(file, []string{"hours"}, []string{"group.hours"})
	}
	for _, file := range recordings(t, "features/sink-history", record) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := stageWithTopics(t, "in", "hours")
			s.writeHoursToBoth("in", aprilAt(1, 0), aprilAt(4, 2))
			s.removeOlderThan("in", retainedFrom)
			s.load(file)
			s.wantSection("group.hours", sectionSink)
			s.catchUp(s.specOf(twoStages(hours)...))
			s.wantDays("2: 300 start-estimated,windows-partial; 3: 480 start-estimated")
		})
	}
}

// The release has run each stage from a spec of its own until 18:00 on 1 April, so the second cannot follow the first.
// Only its own checkpoint says that its input began at noon, which leaves the first day in doubt.
func TestReleasedStageInput(t *testing.T) {
	t.Parallel()
	upgrade := aprilAt(1, 18)
	writeAndRun := func(s *stage, from, to time.Time) {
		s.writeHoursToBoth("in", from, to)
		s.catchUp(s.specOf(hoursFrom("in")))
		s.catchUp(s.specOf(daysFrom("hours")))
	}
	record := func(file string) {
		s := stageWithTopics(t, "in", "hours", "days")
		writeAndRun(s, aprilAt(1, 12), upgrade)
		s.save(file, []string{"in", "hours"}, []string{"group.hours", "group.days"})
	}
	for _, file := range recordings(t, "features/stage-input", record) {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := stageWithTopics(t, "in", "hours", "days")
			s.load(file)
			s.wantSection("group.days", sectionInput)
			writeAndRun(s, upgrade, aprilAt(3, 2))
			s.wantDays("1: 240 start-estimated; 2: 480")
		})
	}
}
