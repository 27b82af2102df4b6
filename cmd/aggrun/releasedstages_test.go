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
	emptyStage := func(t *testing.T) *stage {
		retentions := map[string]string{}
		for _, topic := range topics {
			retentions[topic] = forEver
		}
		return stageIn(t, folderWithSources(t, retentions))
	}
	writeAndRun := func(s *stage, from, to time.Time) {
		for _, topic := range sources {
			s.writeHoursTo(topic, 0, from, to)
			s.writeHoursTo(topic, 1, from, to)
		}
		s.catchUp(s.specOf(twoStages(firstStage)...))
	}
	upgrade := aprilAt(2, 2)

	folder := filepath.Join("testdata/released/features", name)
	if *recordAs != "" {
		s := emptyStage(t)
		writeAndRun(s, aprilAt(1, 22), upgrade)
		s.save(filepath.Join(folder, *recordAs+".jsonl"), topics, []string{"group.hours", "group.days"})
	}
	files, err := filepath.Glob(filepath.Join(folder, "*.jsonl"))
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := emptyStage(t)
			s.load(file)
			if written := len(s.records("days")); written != 1 {
				t.Fatalf("the release has written %d days, want 1", written)
			}
			writeAndRun(s, upgrade, aprilAt(4, 2))
			s.wantDays(want)
		})
	}
}
