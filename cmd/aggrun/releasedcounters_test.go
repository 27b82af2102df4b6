package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// This test finishes a month with counters and unique that a release has begun under its own rules. Each file in
// testdata/released/counters has a cluster with a carry from January 2024, and snapshots from the middle of February
// whose tracks have dropped most of their samples.

const counterPipeline = `
pipelines:
  days:
    source: {topics: meters, format: json, unique: {by: id, within: 1d}}
    group_by: meter
    window: 1mo
    aggregates:
      used: increase(kwh)
      bounded: increase(kwh, 0.001)
      early: increase_if(kwh, id < 100)
      jobs: increase(done, 1e300)
      speed: rate(kwh)
    sink: {topic: days, format: avro}
`

const (
	counterStep     = 4 * time.Hour
	counterReadings = 29 * 6 // of February
	counterUpgrade  = 90     // the first reading that the release has not seen
)

func TestReleasedCounters(t *testing.T) {
	t.Parallel()
	if *recordAs != "" {
		s := monthStage(t)
		s.produce(counterSource(-4, counterUpgrade)...)
		s.must("run", "-f", s.spec(counterPipeline), "--until-end")
		s.save(filepath.Join("testdata/released/counters", *recordAs+".jsonl"), []string{"meters", monthState, "days"}, []string{"group.days"})
	}
	files, err := filepath.Glob("testdata/released/counters/*.jsonl")
	if err != nil || len(files) == 0 {
		t.Fatal("no state", err)
	}
	for _, file := range files {
		for _, spelling := range []string{"1e300", `"any_drop"`} {
			t.Run(filepath.Base(file)+" "+spelling, func(t *testing.T) {
				s := monthStage(t)
				s.load(file)
				s.removeCommitted("group.days")
				s.produce(counterSource(counterUpgrade-3, counterReadings)...) // three readings are sent again
				s.must("run", "-f", s.spec(strings.Replace(counterPipeline, "1e300", spelling, 1)), "--until-end", "--close-open")
				s.checkCounters()
			})
		}
	}
}

func (s *stage) checkCounters() {
	s.t.Helper()
	// January ended with a glitch of meter a, so February has one more step of it.
	month := counterReadings * counterStep.Seconds()
	want := map[any]map[string]float64{
		"a": {"count": 174, "used": 1750, "bounded": 1750, "early": 1020, "jobs": 174 + 4*49, "speed": 1750 / month},
		"b": {"count": 80, "used": 800, "bounded": 800, "early": 0, "jobs": 80 + 2*49, "speed": 800 / month},
	}
	results := s.records("days")
	if len(results) != 4 {
		s.t.Fatalf("%d results, want two of January and two of February", len(results))
	}
	for _, r := range results[2:] {
		got := s.stateFields(s.SinkRegistry, r)
		for name, value := range want[got["meter"]] {
			if v, ok := number(got[name]); !ok || v != value {
				s.t.Errorf("%s of %s is %v, want %v", name, got["meter"], got[name], value)
			}
		}
	}
}

// counterSource returns the readings with some numbers, of which 0 is the first of February. Both meters grow by 10 with
// each. Meter a has glitches, also across the start of the month and across the upgrade, and meter b ends early. done
// restarts after every 40 readings, and is then back at 50.
func counterSource(from, to int) (all []*kgo.Record) {
	glitches := map[int]int{-1: 0, 20: 3000, 21: 900, 40: 99999, 50: 5200, counterUpgrade - 1: 0, 120: -9999}
	for i := from; i < to; i++ {
		for p, meter := range []string{"a", "b"} {
			kwh, isGlitch := glitches[i]
			if !isGlitch || meter == "b" {
				kwh = 5000 + 10*i
			}
			if meter == "a" || i < 80 {
				value := fmt.Appendf(nil, `{"meter":%q,"id":%d,"kwh":%d,"done":%d}`, meter, 1000*p+i, kwh, 50+(i+10)%40)
				all = append(all, &kgo.Record{Topic: "meters", Partition: int32(p), Timestamp: february.Add(time.Duration(i) * counterStep), Value: value})
			}
		}
	}
	return all
}
