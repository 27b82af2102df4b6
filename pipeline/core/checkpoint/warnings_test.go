package checkpoint_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// This file has the cases of warnings that take longer than a simulated schedule, or that such a schedule seldom has. As
// in completeness_test.go, windows have a day, and it is noon of day 100.

// warningsOf lists the warnings of a position's open windows, each with the day before which windows have it.
func warningsOf(pos checkpoint.Position) string {
	ranges, _ := pos.Checkpoint.Warned()
	ranges.Forget(pos.Checkpoint.CommittedThrough)
	var all []string
	for _, r := range ranges {
		all = append(all, fmt.Sprint(r.Warning, " before ", r.To/1e9/day))
	}
	return strings.Join(all, ", ")
}

// locateOne returns the position of a single partition at a time in seconds.
func locateOne(t *testing.T, change func(*spec.Pipeline), c checkpoint.Committed, now int64, log FakeLog) checkpoint.Position {
	t.Helper()
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: c}
	positions, err := testkit.Compiled(t, change).Locate([]stream.Partition{testkit.P0}, committed, checkpoint.Origin{Now: now * 1e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	return positions[0]
}

// A log that begins at offset 0 looks complete. So the checkpoint has to remember that its topic was recreated, even after
// the windows of that day are written.
func TestLongerWindowAfterARecreatedTopic(t *testing.T) {
	ofOldTopic := commitOf(t, 20, noon-day, 2)[testkit.P0]
	recreated := locateOne(t, daily, ofOldTopic, noon, logFrom(0))
	if got, want := warningsOf(recreated), "start-estimated before 101"; got != want {
		t.Errorf("the recreated topic has %q, want %q", got, want)
	}

	// Two days later, the windows with these warnings are written.
	k := recreated.Checkpoint
	stored, _ := warned.DecodeSection(k.Sections[checkpoint.SectionWarnings])
	k.Sections[checkpoint.SectionWarnings] = warned.Section{DeletedBefore: stored.DeletedBefore}.Encode()
	k.CommittedThrough = 102 * day * 1e9
	k.Replay = 2
	later := checkpoint.Committed{Offset: 3, Metadata: k.Encode(3), Topic: 2}
	log := logFrom(0, noon+1, noon+day, noon+2*day)
	if got := warningsOf(locateOne(t, daily, later, noon+2*day, log)); got != "" {
		t.Errorf("a restart gives %q", got)
	}

	eightDays := func(p *spec.Pipeline) { // The open window is from day 96 to 104.
		daily(p)
		p.Window.Size *= 8
	}
	if got, want := warningsOf(locateOne(t, eightDays, later, noon+2*day, log)), "start-estimated before 104"; got != want {
		t.Errorf("a longer window has %q, want %q", got, want)
	}
}

// The commits of commitOf have no section for warnings, like those of release 0.5.0.
func TestWarningsAfterAnOlderRelease(t *testing.T) {
	const uncertain = "windows-uncertain before 101"
	times := make([]int64, 20) // The records from offset 10 on are of today.
	for offset := range times {
		times[offset] = 100*day + int64(offset) - 10
	}
	for _, c := range []struct {
		name    string
		replay  int64
		skipped int64
		log     FakeLog
		want    string
	}{
		{"the replay reads all records of today", 10, stream.None, logFrom(0, times...), ""},
		{"it begins after one, which may be bad", 11, stream.None, logFrom(0, times...), uncertain},
		{"the log has lost records", 10, stream.None, logFrom(5, times[5:]...), uncertain},
		{"an earlier start has skipped windows", 10, 90 * day * 1e9, logFrom(0, times...), uncertain},
	} {
		commit := commitOf(t, c.replay, times[19], 1)[testkit.P0]
		k, _ := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		k.Skipped = c.skipped
		commit.Metadata = k.Encode(commit.Offset)

		pos := locateOne(t, daily, commit, noon, c.log)
		if got := warningsOf(pos); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
		if !pos.Reevaluates {
			t.Errorf("%s: the replay relies on the commit for the records without a readable time", c.name)
		}
	}
}

// The sink has the days up to 99, and the group has no offsets. If the spec that wrote them had another time, a record of
// day 99 may be among them too.
func TestStartAfterResults(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	results := map[string]int64{plan.Sink(testkit.P0.Topic): 99 * day * 1e9}
	from := func(d int64) spec.Start { return spec.Start{Kind: spec.StartTime, Time: time.Unix(d*day, 0)} }
	for name, c := range map[string]struct {
		start   spec.Start
		results map[string]int64
		want    string
	}{
		"where the results end":  {from(99), results, "windows-uncertain before 101"},
		"after a gap":            {from(100), results, "windows-uncertain before 101"},
		"writing windows again":  {from(98), results, ""},
		"from the first record":  {spec.Start{Kind: spec.StartEarliest}, results, ""},
		"on a sink that is new":  {from(99), nil, ""},
		"after the present time": {from(101), results, ""},
	} {
		origin := checkpoint.Origin{
			Now: noon * 1e9, Start: c.start, StartsOver: c.results, Present: map[stream.Partition]bool{testkit.P0: true},
		}
		positions, err := plan.Locate([]stream.Partition{testkit.P0}, nil, origin, logFrom(0, 90*day, 99*day, noon-1))
		if err != nil {
			t.Fatal(err)
		}
		if got := warningsOf(positions[0]); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A process remembers for as long as it runs that its source is a mirror. A partition that is added later has lost nothing.
func TestNewPartitionOfAMirror(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		daily(p)
		p.GroupBy = []string{"$partition"}
		p.Shard = spec.ShardPartition
	})
	origin := checkpoint.Origin{
		Now:              noon * 1e9,
		RecreatedEarlier: map[string]int64{testkit.P0.Topic: 90 * day * 1e9},
		Checked:          map[stream.Partition]checkpoint.Bounds{testkit.P0: {}},
	}
	log := beside(logFrom(0, 90*day), 0, noon-1)
	for p, want := range map[stream.Partition]string{testkit.P0: "start-estimated before 101", testkit.P1: ""} {
		positions, err := plan.Locate([]stream.Partition{p}, nil, origin, log)
		if err != nil {
			t.Fatal(err)
		}
		if got := warningsOf(positions[0]); got != want {
			t.Errorf("%v has %q, want %q", p, got, want)
		}
	}
}

// A replay may clear bad-records only if it is sure to meet the bad record again.
func TestBadRecordsOutlastAReplayThatMayMissThem(t *testing.T) {
	filtered := func(p *spec.Pipeline) {
		daily(p)
		p.Sources[0].Where = "a > 1"
	}
	for name, c := range map[string]struct {
		change func(*spec.Pipeline)
		topic  checkpoint.TopicMark
		log    FakeLog
	}{
		"a failover":                   {daily, 2, logFrom(0, 99*day, noon)},
		"a new where on a trimmed log": {filtered, 1, logFrom(17, 99*day, noon-2, noon-1)},
	} {
		commit := commitOf(t, 18, noon-1, c.topic)[testkit.P0]
		k, _ := checkpoint.DecodeCheckpoint(commit.Metadata, commit.Offset)
		k.Warn(warned.Before(stream.BadRecords, noon*1e9), testkit.Compiled(t, daily).Windows)
		commit.Metadata = k.Encode(commit.Offset)
		if got := warningsOf(locateOne(t, c.change, commit, noon, c.log)); !strings.Contains(got, "bad-records before 101") {
			t.Errorf("%s: the warnings are %q", name, got)
		}
	}
}

// The days have results, and the first window of the rollup is still open. The topic may have been recreated meanwhile.
func TestRollupWithoutResultsSharesTheDoubtOfAResume(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		daily(p)
		p.Rollups = []spec.Rollup{{Name: "8d", Size: 8 * 24 * time.Hour, Sink: "long"}} // from day 96 to 104
	})
	results := map[string]int64{plan.Sink(testkit.P0.Topic): 96 * day * 1e9}
	start := spec.Start{Kind: spec.StartTime, Time: time.Unix(96*day, 0)}
	for name, c := range map[string]struct {
		origin checkpoint.Origin
		want   string
	}{
		"--resume-from-sink": {checkpoint.Origin{Written: results}, "windows-uncertain before 104"},
		"--start":            {checkpoint.Origin{StartsOver: results, Start: start}, "windows-uncertain before 104"},
		"a first start":      {checkpoint.Origin{Start: start}, ""},
	} {
		c.origin.Now = noon * 1e9
		c.origin.Present = map[stream.Partition]bool{testkit.P0: true}
		positions, err := plan.Locate([]stream.Partition{testkit.P0}, nil, c.origin, logFrom(0, 95*day, noon-1))
		if err != nil {
			t.Fatal(err)
		}
		if got := warningsOf(positions[0].Rollups[0]); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// A repeat, or the next sample of a series, may come in the rollup's next window, which is from day 104 to 112.
func TestRollupWithoutResultsIsWarnedOfLostState(t *testing.T) {
	for settings, want := range map[string]string{
		"source: {topics: mount-az, unique: {by: id, within: 5d}}, operations: sum": "repeats-missed before 112",
		"source: mount-az, operations: increase, max_gap: 5d":                       "windows-uncertain before 112",
	} {
		plan := testkit.Parsed(t, "pipelines: {p: {"+settings+", window: 24h, rollups: [192h], sink: out}}")
		origin := checkpoint.Origin{Now: noon * 1e9, Written: map[string]int64{"out": 99 * day * 1e9}}
		positions, err := plan.Locate([]stream.Partition{testkit.P0}, nil, origin, logFrom(64, 98*day, noon-1))
		if err != nil {
			t.Fatal(err)
		}
		if got := warningsOf(positions[0].Rollups[0]); !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// Release 0.5.0 shows that a topic was recreated only as a change of the basis. A new rollup cannot read the old records.
func TestRollupThatIsAddedAfterAnOlderRelease(t *testing.T) {
	withRollup := func(p *spec.Pipeline) {
		daily(p)
		p.Rollups = []spec.Rollup{{Name: "8d", Size: 8 * 24 * time.Hour, Sink: "long"}} // from day 96 to 104
	}
	log := logFrom(0, slices.Repeat([]int64{noon - 1}, 20)...)
	for since, want := range map[int64]stream.Warnings{99 * day * 1e9: stream.BegunByOlderRelease, stream.None: 0} {
		old := commitOf(t, 1, noon-1, 1)[testkit.P0]
		k, _ := checkpoint.DecodeCheckpoint(old.Metadata, old.Offset)
		unchanged := locateOne(t, daily, old, noon, log)
		basis := unchanged.Checkpoint.Basis()
		basis.Since = since
		k.Sections[checkpoint.SectionBasis] = basis.Section()
		old.Metadata = k.Encode(old.Offset)

		upgraded := old
		k = locateOne(t, daily, old, noon, log).Checkpoint
		upgraded.Metadata = k.Encode(old.Offset)

		for when, commit := range map[string]checkpoint.Committed{"with the upgrade": old, "after it": upgraded} {
			ranges, _ := locateOne(t, withRollup, commit, noon, log).Rollups[0].Checkpoint.Warned()
			if got := ranges.Over(96*day*1e9, 104*day*1e9); got != want {
				t.Errorf("%s, with a basis since %d: got %q, want %q", when, since, got, want)
			}
		}
	}
}
