package checkpoint_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// These tests change the second source of a pipeline, and look at a partition of the first.

// locateAfter returns the position of that partition, which has committed offset 7 and windows up to 20 s.
func locateAfter(t *testing.T, log FakeLog, change func(*spec.Pipeline)) checkpoint.Position {
	t.Helper()
	twoSources := func(p *spec.Pipeline) {
		p.Window.Size = 10 * time.Second
		p.Sources = append(p.Sources, spec.Source{Path: "sources[1]", Topics: []string{"other"}})
	}
	old := testkit.Compiled(t, twoSources)
	next := testkit.Compiled(t, func(p *spec.Pipeline) {
		twoSources(p)
		change(p)
	})
	k := checkpoint.Checkpoint{
		Fingerprint: old.Fingerprint, Replay: 3, Largest: 31e9, Delay: 60e9, Leads: checkpoint.Leads(nil).Add(3, 31e9, 3),
		CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None,
	}
	k.Sections[checkpoint.SectionIdentity] = old.Sources[0].IdentitySection
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 7, Metadata: k.Encode(7)}}
	positions, err := next.Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: 100e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	return positions[0]
}

func setOtherTime(p *spec.Pipeline) {
	p.Sources[1].Time = &spec.TimeField{Field: "at", Unit: spec.Milliseconds}
}

var eventTimes = []int64{5, 11, 19, 21, 13, 23, 31}

// Without the usual delay, silence would close windows whose records are still on their way.
func TestEventTimesOutlastAChangeOfAnotherSource(t *testing.T) {
	log := FakeLog{Times: map[stream.Partition][]int64{testkit.P0: eventTimes}}
	pos := locateAfter(t, log, func(p *spec.Pipeline) {
		setOtherTime(p)
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	for size, own := range pos.Sizes() {
		if k := own.Checkpoint; k.Largest != 31e9 || k.Delay != 60e9 || len(k.Leads) != 1 {
			t.Errorf("size %d has the largest event time %d, the delay %d and the leads %v", size, k.Largest, k.Delay, k.Leads)
		}
	}
}

// Retention has removed the records before the open window, and the log cannot prove that none of them belonged in it.
// The commit knows that, and it is still right about the first source.
func TestNoWindowIsSkippedForAChangeOfAnotherSource(t *testing.T) {
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 3}, Times: map[stream.Partition][]int64{testkit.P0: slices.Clone(eventTimes[3:])}}
	for name, change := range map[string]func(*spec.Pipeline){
		"time":  setOtherTime,
		"where": func(p *spec.Pipeline) { p.Sources[1].Where = "a > 1" },
	} {
		if pos := locateAfter(t, log, change); pos.Checkpoint.CommittedThrough != 20e9 || pos.Checkpoint.Replay != 3 {
			t.Errorf("%s: it continues after %d, and reads from offset %d", name, pos.Checkpoint.CommittedThrough, pos.Checkpoint.Replay)
		}
	}
}

// A new rollup whose open window lacks records begins with the window after the partition's last record.
func TestNewRollupIgnoresAChangeOfAnotherSource(t *testing.T) {
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 3}, Times: map[stream.Partition][]int64{testkit.P0: slices.Clone(eventTimes[3:])}}
	pos := locateAfter(t, log, func(p *spec.Pipeline) {
		p.Sources[1].Where = "a > 1"
		p.Rollups = []spec.Rollup{{Name: "1m", Size: time.Minute, Sink: "{topic}-1m"}}
	})
	if closed := pos.Rollups[0].Checkpoint.CommittedThrough; closed != 60e9 {
		t.Errorf("the rollup begins at %d s, want 60 s", closed/1e9)
	}
}

func TestAnAddedSourceIsNoChangeOfTime(t *testing.T) {
	pos := locateAfter(t, logFrom(0, eventTimes...), func(p *spec.Pipeline) {
		p.Sources = append(p.Sources, spec.Source{Path: "sources[2]", Topics: []string{"third"}})
	})
	ranges, _ := pos.Checkpoint.Warned()
	for _, r := range ranges {
		if r.Warning.Has(stream.WindowsUncertain) {
			t.Errorf("the first source has the warning %+v", r)
		}
	}
}
