package main

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Each file in testdata/released/unique has a month of line protocol that a release has begun. Its records are deleted
// before each start, so only snapshots can tell which lines are repeats.
func TestReleasedUnique(t *testing.T) {
	t.Parallel()
	const pipelines = `
pipelines:
  p:
    source: {topics: a, format: influx, unique: {by: [$measurement, tags.*, $time], within: 1h}}
    group_by: []
    window: 1mo
    aggregates: {load: sum(load1), up: sum(uptime)}
    sink: {topic: out, format: json}
`
	const state = "aggrun-state.group.p"
	begin := func(t *testing.T) *stage {
		s := aprilStage(t)
		s.CreateTopic(t, "out", 1)
		s.CreateTopic(t, state, 1)
		return s
	}
	line := func(field string, hour, second int) *kgo.Record {
		at := time.Date(2024, 4, 10, hour, 0, second, 0, time.UTC)
		return &kgo.Record{Topic: "a", Timestamp: at, Value: fmt.Appendf(nil, "system,host=a %s %d", field, at.UnixNano())}
	}
	if *recordAs != "" {
		s := begin(t)
		for second := range 70 {
			s.produce(line("load1=1", 10, second))
		}
		s.must("run", "-f", s.spec(pipelines), "--until-end")
		s.save(filepath.Join("testdata/released/unique", *recordAs+".jsonl"), []string{"a", state}, []string{"group.p"})
	}
	files, err := filepath.Glob("testdata/released/unique/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		t.Run(filepath.Base(file), func(t *testing.T) {
			s := begin(t)
			s.load(file)
			path := s.spec(pipelines)
			s.removeCommitted("group.p")
			s.produce(line("load1=1", 10, 5), line("load1=100", 10, 80), line("uptime=7i", 10, 80), line("load1=1000", 1, 0))
			s.must("run", "-f", path, "--until-end")

			// These repeat a line that the release has read, a line with other fields, and a straggler.
			s.removeCommitted("group.p")
			s.produce(line("load1=1", 10, 6), line("uptime=7i", 10, 80), line("load1=1000", 1, 0))
			s.must("run", "-f", path, "--until-end", "--close-open")
			s.wantValues("out", "count:73 load:1170 up:7")
		})
	}
}
