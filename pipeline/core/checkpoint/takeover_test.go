package checkpoint_test

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// What has changed decides where a spec that takes over reads again. If the same records are in
// the same windows, it is the old position. Else it is the first record that may be in a window
// which ends after committed-through.
func TestLocateTakesOver(t *testing.T) {
	base := func(p *spec.Pipeline) { p.Window.Size, p.MaxFuture = 10*time.Second, 8*time.Second }
	old := testkit.Compiled(t, base)
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11, 19, 21, 13, 23, 31, 32}}}
	kept := []checkpoint.Tick{{From: 6, Minute: 1}}
	for name, c := range map[string]struct {
		Change  func(p *spec.Pipeline)
		Closed  int64 // s; 0: none
		From    int64 // the log begins
		Replay  int64
		Largest int64 // s
		Ticks   []checkpoint.Tick
		Lacking int64 // windows are skipped up to it, s; 0: none
	}{
		"min_sample_size":            {func(p *spec.Pipeline) { p.MinSample = 7 }, 20, 0, 6, 31, kept, 0},
		"operations":                 {func(p *spec.Pipeline) { p.Operations = []string{"max"} }, 20, 0, 3, 31, []checkpoint.Tick{{From: 3, Minute: 1}}, 0},
		"grace":                      {func(p *spec.Pipeline) { p.Window.Grace = time.Hour }, 20, 0, 6, 31, kept, 0},
		"where":                      {func(p *spec.Pipeline) { p.Sources[0].Where = "a > 1" }, 20, 0, 3, 31, []checkpoint.Tick{{From: 3, Minute: 1}}, 0},
		"max_future":                 {func(p *spec.Pipeline) { p.MaxFuture = time.Minute }, 20, 0, 3, 31, []checkpoint.Tick{{From: 3, Minute: 1}}, 0},
		"smaller windows":            {func(p *spec.Pipeline) { p.Window.Size = time.Second }, 20, 0, 3, 31, []checkpoint.Tick{{From: 3, Minute: 1}}, 0},
		"larger windows":             {func(p *spec.Pipeline) { p.Window.Size = 16 * time.Second }, 20, 0, 2, 31, []checkpoint.Tick{{From: 2, Minute: 1}}, 0},
		"far from committed-through": {func(p *spec.Pipeline) { p.Window.Size = time.Second }, 31, 0, 6, 31, kept, 0},
		"beyond done":                {func(p *spec.Pipeline) { p.Window.Size = time.Second }, 32, 0, 7, 31, []checkpoint.Tick{{From: 6, Minute: 1}}, 0},
		"no committed-through":       {func(p *spec.Pipeline) { p.Sources[0].Where = "a > 1" }, 0, 0, 0, 31, []checkpoint.Tick{{From: 0, Minute: 1}}, 0},
		"time":                       {func(p *spec.Pipeline) { p.Sources[0].Time = &spec.TimeField{Field: "at", Unit: spec.Milliseconds} }, 20, 0, 0, 0, []checkpoint.Tick{{From: 0, Minute: 1}}, 0},
		"before retention":           {func(p *spec.Pipeline) { p.Window.Size = 40 * time.Second }, 20, 3, 3, 31, []checkpoint.Tick{{From: 3, Minute: 1}}, 40},
	} {
		t.Run(name, func(t *testing.T) {
			plan := testkit.Compiled(t, func(p *spec.Pipeline) { base(p); c.Change(p) })
			k := checkpoint.Checkpoint{Fingerprint: old.Fingerprint, Replay: 6, Largest: 31e9, CommittedThrough: OrNever(c.Closed), Skipped: stream.None, Forgotten: stream.None, Ticks: kept}
			log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: c.From}, Times: map[stream.Partition][]int64{testkit.P0: log.Times[testkit.P0][c.From:]}}
			ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 7, Metadata: k.Encode(7)}}, checkpoint.Origin{Now: 100e9}, log)
			if err != nil {
				t.Fatal(err)
			}
			p, is := ps[0], ps[0].Checkpoint
			if p.Offset != 7 || is.Fingerprint != plan.Fingerprint || is.CommittedThrough != max(k.CommittedThrough, OrNever(c.Lacking)) || p.Takeover == nil || len(p.Takeover.Changed) != 1 {
				t.Errorf("got %+v, takeover %+v", p, p.Takeover)
			}
			if is.Replay != c.Replay || is.Largest != OrNever(c.Largest) || !reflect.DeepEqual(is.Ticks, c.Ticks) || p.Incomplete != OrNever(c.Lacking) {
				t.Errorf("reads again from %d with largest %d, ticks %v, lacking to %d", is.Replay, is.Largest, is.Ticks, p.Incomplete)
			}
			refused := checkpoint.Recall(is.Unknown, is.Forgotten)
			if c.Replay < 6 && !refused.Explains(7, 5) || refused.Explains(7, 6) {
				t.Error("an unknown id is explained from the old r on, or not before it")
			}
		})
	}
}

// A worker whose time zone data has the open window begin earlier reads it again from there.
func TestLocateUnderOtherZoneData(t *testing.T) {
	ahead := func(seconds int) *planner.Plan {
		return testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Window.Size, p.Window.Timezone = 10*time.Second, time.FixedZone("Somewhere", seconds)
		})
	}
	old := ahead(0)
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11, 19, 21, 23}}}
	k := checkpoint.Checkpoint{Fingerprint: old.Fingerprint, Replay: 3, Largest: 23e9, CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None}
	k.Sections[checkpoint.SectionCalendar] = checkpoint.CalendarMark(old.Windows, k.CommittedThrough)
	locate := func(seconds int) ([]checkpoint.Position, error) {
		return ahead(seconds).Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 5, Metadata: k.Encode(5)}}, checkpoint.Origin{Now: 100e9}, log)
	}
	for seconds, replay := range map[int]int64{0: 3, 2: 2} {
		ps, err := locate(seconds)
		if err != nil || ps[0].Checkpoint.Replay != replay || (ps[0].Takeover != nil) != (seconds != 0) {
			t.Errorf("%d s ahead: %+v, %v", seconds, ps, err)
		}
	}
	// Records that are read again must not be in a snapshot too.
	ref := checkpoint.SnapshotRef{Pointer: state.Pointer{Base: 1, Head: 2}, Label: old.SnapshotLabel(testkit.P0.Topic), Offset: 5}
	k.Sections[checkpoint.SectionSnapshot] = ref.Section()
	for seconds, replay := range map[int]int64{0: 5, 2: 2} {
		ps, err := locate(seconds)
		if err != nil || ps[0].Checkpoint.Replay != replay || (ps[0].Snapshot != nil) != (seconds == 0) {
			t.Errorf("%d s ahead, with a snapshot: %+v, %v", seconds, ps, err)
		}
	}
}

// A version that Locate would stop is refused before it joins. Only what another version has
// committed counts for that.
func TestCheckTakeover(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.MaxReplay = 3 })
	where := testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Where = "a > 1" })
	shards := testkit.Compiled(t, func(p *spec.Pipeline) { p.Sink.Topic = "all" })
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11, 19, 21, 13, 23, 31, 32}}}
	for name, c := range map[string]struct {
		By     checkpoint.Fingerprint
		ID     stream.Partition
		Closed int64 // s
		Want   string
	}{
		"other shards":            {shards.Fingerprint, testkit.P0, 20, "differs in sink.topic (which source topics share a sink)"},
		"too much":                {where.Fingerprint, testkit.P0, 1, "7 records would have to be read again, more than max_replay (3)"},
		"not too much":            {where.Fingerprint, testkit.P0, 600, ""},
		"of its own":              {plan.Fingerprint, testkit.P0, 1, ""},
		"of a topic not asked of": {shards.Fingerprint, testkit.P1, 20, ""},
	} {
		t.Run(name, func(t *testing.T) {
			k := checkpoint.Checkpoint{Fingerprint: c.By, Replay: 0, Largest: 31e9, CommittedThrough: c.Closed * 1e9, Skipped: stream.None, Forgotten: stream.None, Ticks: []checkpoint.Tick{{From: 0, Minute: 1}}}
			err := plan.CheckTakeover([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{c.ID: {Offset: 7, Metadata: k.Encode(7)}}, checkpoint.Origin{Now: 100e9}, log)
			stop, stops := err.(*stream.Stop)
			if c.Want == "" && err != nil || c.Want != "" && (!stops || !strings.Contains(stop.Msg, c.Want)) {
				t.Errorf("got %v, want %q", err, c.Want)
			}
		})
	}
}

// OrNever is a time in s, where 0 is none.
func OrNever(s int64) int64 {
	if s == 0 {
		return stream.None
	}
	return s * 1e9
}

// The first release kept no ticks where a field holds event time. Records that are read again
// after that are compared with the clock.
func TestLocateTakesOverWithoutTicks(t *testing.T) {
	old := testkit.Compiled(t, func(p *spec.Pipeline) { p.Sources[0].Time = &spec.TimeField{Field: "at", Unit: spec.Milliseconds} })
	plan := testkit.Compiled(t, nil)
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11}}}
	k := checkpoint.Checkpoint{Fingerprint: old.Fingerprint, Replay: 1, Largest: 31e9, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}
	ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 2, Metadata: k.Encode(2)}}, checkpoint.Origin{}, log)
	if err != nil || len(ps[0].Checkpoint.Ticks) != 1 || ps[0].Checkpoint.Ticks[0].From != 0 {
		t.Errorf("%+v, %v", ps, err)
	}
}

// A shard without commits continues after the last window in its sink. A window that retention has
// cut is skipped.
func TestLocateFollowsSink(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P1: 5}, Times: map[stream.Partition][]int64{testkit.P0: {5, 15, 25}, testkit.P1: {22, 35}}}
	ps, err := plan.Locate([]stream.Partition{testkit.P0, testkit.P1}, nil, checkpoint.Origin{Now: 100e9, Written: map[string]int64{"mount-az-aggregated": 20e9}}, log)
	if err != nil {
		t.Fatal(err)
	}
	for i, at := range []int64{2, 5} {
		k := ps[i].Checkpoint
		if ps[i].Offset != at || k.Replay != at || k.CommittedThrough != 30e9 || k.Skipped != 30e9 || ps[i].Committed || ps[i].Takeover.CommittedThrough != 20e9 || ps[i].Incomplete != 30e9 {
			t.Errorf("%+v, %+v", ps[i], ps[i].Takeover)
		}
	}
	known := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 1, Largest: 31e9, CommittedThrough: 10e9, Skipped: stream.None, Forgotten: stream.None}
	ps, err = plan.Locate([]stream.Partition{testkit.P1}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 1, Metadata: known.Encode(1)}}, checkpoint.Origin{Written: map[string]int64{"mount-az-aggregated": 20e9}}, log)
	if err != nil || ps[0].Checkpoint.CommittedThrough != 10e9 {
		t.Errorf("what is committed counts, not the sink: %+v, %v", ps, err)
	}
}

// Results give the end of their window in ms. A window that ends within that ms is found all the
// same.
func TestLocateFollowsSinkInNanoseconds(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size, p.Window.Offset = 10*time.Second, 300 })
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {5, 15, 25}}}
	ps, err := plan.Locate([]stream.Partition{testkit.P0}, nil, checkpoint.Origin{Now: 100e9, Written: map[string]int64{"mount-az-aggregated": 20e9}}, log)
	if err != nil || ps[0].Checkpoint.CommittedThrough != 20e9+300 {
		t.Errorf("%+v, %v", ps, err)
	}
}

// A new spec has committed partition 0 of a shard, and skips a window when it takes over partition 1, whose log is
// truncated. Both checkpoints have to say so, or the next start would take that window for a written one.
func TestSkipOfASplitTakeoverIsInAllCheckpoints(t *testing.T) {
	sized := func(size time.Duration) *planner.Plan {
		return testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = size })
	}
	old, next := sized(10*time.Second), sized(40*time.Second)
	commit := func(by *planner.Plan) checkpoint.Committed {
		k := checkpoint.Checkpoint{Fingerprint: by.Fingerprint, Replay: 3, Largest: 31e9, CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None}
		return checkpoint.Committed{Offset: 5, Metadata: k.Encode(5)}
	}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: commit(next), testkit.P1: commit(old)}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P1: 3}, Times: map[stream.Partition][]int64{testkit.P0: {5, 11, 19, 21, 31}, testkit.P1: {21, 31}}}
	positions, err := next.Locate([]stream.Partition{testkit.P0, testkit.P1}, committed, checkpoint.Origin{Now: 100e9}, log)
	if err != nil {
		t.Fatal(err)
	}
	for _, pos := range positions {
		if pos.Checkpoint.Skipped != 40e9 {
			t.Errorf("%v has skipped the windows up to %d, want 40 s", pos.Partition, pos.Checkpoint.Skipped)
		}
	}
}
