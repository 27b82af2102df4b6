package checkpoint_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// In these tests windows have a day unless they say otherwise, and it is noon of day 100.
const (
	day  = int64(86400) // s
	noon = 100*day + day/2
)

// keepingLog has one topic, and knows its retention.
type keepingLog struct {
	FakeLog
	days    int64 // of retention; 0: for ever
	deleted int64 // the largest timestamp that the broker still knows of an empty log, s
	mute    bool  // it finds no record by time
}

func (l keepingLog) Retention(string) int64 { return l.days * day * 1e9 }

func (l keepingLog) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	newest, err := l.FakeLog.Newest(ids)
	newest[testkit.P0] = max(newest[testkit.P0], OrNever(l.deleted))
	return newest, err
}

func (l keepingLog) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	if l.mute {
		t = 1 << 62
	}
	return l.FakeLog.AtTime(ids, t)
}

func logFrom(start int64, times ...int64) FakeLog {
	return FakeLog{Start: map[stream.Partition]int64{testkit.P0: start}, Times: map[stream.Partition][]int64{testkit.P0: times}}
}

func beside(l FakeLog, start int64, times ...int64) FakeLog {
	l.Start[testkit.P1], l.Times[testkit.P1] = start, times
	return l
}

func daily(p *spec.Pipeline) { p.Window.Size = 24 * time.Hour }

// outcome says through which day windows are skipped, or why the start is refused.
func outcome(ps []checkpoint.Position, err error) string {
	switch {
	case err != nil:
		return err.Error()
	case ps[0].Incomplete == stream.None && ps[0].Checkpoint.Skipped == stream.None:
		return "whole"
	case ps[0].Incomplete == stream.None:
		return fmt.Sprint("begins at ", ps[0].Checkpoint.CommittedThrough/1e9/day)
	case ps[0].Incomplete != ps[0].Checkpoint.CommittedThrough || ps[0].Incomplete != ps[0].Checkpoint.Skipped:
		return "names other windows than it skips"
	}
	return fmt.Sprint("skips to ", ps[0].Incomplete/1e9/day)
}

func TestFirstStartOnTrimmedLogs(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	both := []stream.Partition{testkit.P0, testkit.P1}
	for name, c := range map[string]struct {
		log   keepingLog
		start spec.StartKind
		want  string
	}{
		"never written":                   {log: keepingLog{FakeLog: logFrom(0), days: 7}, want: "whole"},
		"emptied by retention":            {log: keepingLog{FakeLog: logFrom(9), days: 7}, want: "skips to 94"},
		"emptied by hand":                 {log: keepingLog{FakeLog: logFrom(9)}, want: "skips to 101"},
		"emptied by hand just now":        {log: keepingLog{FakeLog: logFrom(9), days: 7, deleted: 98 * day}, want: "skips to 99"},
		"beside one that has records":     {log: keepingLog{FakeLog: beside(logFrom(9), 5, 50*day)}, want: "skips to 51"},
		"no record is found by its time":  {log: keepingLog{FakeLog: logFrom(9, 99*day), days: 7, mute: true}, want: "skips to 101"},
		"emptied, from the latest offset": {log: keepingLog{FakeLog: logFrom(9)}, start: spec.StartLatest, want: "begins at 101"},
	} {
		o := checkpoint.Origin{Now: noon * 1e9, Start: spec.Start{Kind: c.start}, Present: map[stream.Partition]bool{testkit.P0: true, testkit.P1: true}}
		if got := outcome(plan.Locate(both, nil, o, c.log)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// commitOf returns a commit at offset 20 that has written the days before today.
func commitOf(t *testing.T, replay, largest int64, topic checkpoint.TopicMark) map[stream.Partition]checkpoint.Committed {
	k := checkpoint.Checkpoint{
		Fingerprint: testkit.Compiled(t, daily).Fingerprint, Replay: replay, Largest: OrNever(largest),
		CommittedThrough: 100 * day * 1e9, Skipped: stream.None, Forgotten: stream.None, Topic: 1,
	}
	return map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 20, Metadata: k.Encode(20), Topic: topic}}
}

func TestTakeoverOnTrimmedLogs(t *testing.T) {
	where := func(p *spec.Pipeline) { p.Sources[0].Where = "a > 1" }
	longer := func(p *spec.Pipeline) { p.Window.Size *= 8 } // from day 96 to 104
	halves := func(p *spec.Pipeline) { p.Window.Size /= 2 }
	today := logFrom(18, noon-2, noon-1)
	for name, c := range map[string]struct {
		change          func(*spec.Pipeline)
		log             keepingLog
		replay, largest int64
		want            string
	}{
		"quiet for weeks":                       {where, keepingLog{FakeLog: logFrom(20)}, 20, 80 * day, "whole"},
		"quiet since before the first start":    {where, keepingLog{FakeLog: logFrom(20)}, 20, 0, "whole"},
		"quiet until today":                     {where, keepingLog{FakeLog: today, days: 7}, 18, noon - 1, "whole"},
		"filtered records may be deleted":       {where, keepingLog{FakeLog: today}, 18, noon - 1, "skips to 101"},
		"a filtered record of today is deleted": {where, keepingLog{FakeLog: logFrom(20, noon-1), days: 7}, 20, noon - 2, "skips to 101"},
		"only written windows are deleted":      {halves, keepingLog{FakeLog: today}, 18, noon - 1, "whole"},
		"a longer window has deleted records":   {longer, keepingLog{FakeLog: today, days: 90}, 18, noon - 1, "skips to 104"},
		"a longer window, and nothing is left":  {longer, keepingLog{FakeLog: logFrom(20)}, 20, 97 * day, "skips to 104"},
		"purged long before they would expire":  {longer, keepingLog{FakeLog: logFrom(20), days: 90}, 20, 97 * day, "skips to 104"},
		"a longer window after the last record": {longer, keepingLog{FakeLog: logFrom(20)}, 20, 95 * day, "whole"},
		"a longer window, and nothing was read": {longer, keepingLog{FakeLog: logFrom(20), days: 2}, 20, 0, "skips to 104"},
	} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) { daily(p); c.change(p) })
		if got := outcome(plan.Locate([]stream.Partition{testkit.P0}, commitOf(t, c.replay, c.largest, 1), checkpoint.Origin{Now: noon * 1e9}, c.log)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

func TestLostOffsetsAndTopics(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	present, saved := map[stream.Partition]bool{testkit.P0: true}, &state.Extent{Start: 3, End: 8}
	written := map[string]int64{plan.Sink(testkit.P0.Topic): 100 * day * 1e9}
	translated := commitOf(t, 10, noon, 2) // its metadata reaches back 10 offsets
	translated[testkit.P0] = checkpoint.Committed{Offset: 1, Metadata: translated[testkit.P0].Metadata, Topic: 2}
	setBack := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 1}}
	for name, c := range map[string]struct {
		committed map[stream.Partition]checkpoint.Committed
		origin    checkpoint.Origin
		log       FakeLog
		want      string
	}{
		"offsets expired":                {nil, checkpoint.Origin{Present: present, State: saved}, logFrom(5, noon), "offsets.retention.minutes"},
		"and a start is given":           {nil, checkpoint.Origin{Present: present, State: saved, StartGiven: true}, logFrom(5, noon), "skips to 101"},
		"and the state too":              {nil, checkpoint.Origin{Present: present, State: &state.Extent{Start: 8, End: 8}}, logFrom(5, noon), "skips to 101"},
		"a new topic beside others":      {nil, checkpoint.Origin{State: saved}, logFrom(0, noon), "whole"},
		"failover":                       {commitOf(t, 10, noon, 2), checkpoint.Origin{}, logFrom(0, noon), "use --accept-offsets once"},
		"failover with lower offsets":    {translated, checkpoint.Origin{}, logFrom(0, noon), "after a failover"},
		"failover, accepted":             {commitOf(t, 10, noon, 2), checkpoint.Origin{AcceptOffsets: true}, logFrom(0, noon), "skips to 101"},
		"failover to a complete copy":    {commitOf(t, 10, noon, 2), checkpoint.Origin{}, logFrom(0, 99*day, noon), "whole"},
		"failover without open windows":  {commitOf(t, 20, 99*day, 2), checkpoint.Origin{}, logFrom(0, noon), "whole"},
		"recreated under a worker":       {nil, checkpoint.Origin{Written: written, Recreated: map[string]int64{testkit.P0.Topic: noon * 1e9}}, logFrom(0, noon), "skips to 101"},
		"offsets set back":               {setBack, checkpoint.Origin{}, logFrom(0, 90*day, 91*day), "backfill command with --overwrite"},
		"offsets set back, accepted":     {setBack, checkpoint.Origin{AcceptOffsets: true, Written: written}, logFrom(0, 90*day, 91*day), "begins at 100"},
		"offsets set forward, accepted":  {setBack, checkpoint.Origin{AcceptOffsets: true, Written: written}, logFrom(0, noon, noon), "skips to 101"},
		"the first record left was late": {commitOf(t, 10, noon, 1), checkpoint.Origin{AcceptOffsets: true}, logFrom(18, 99*day, noon), "skips to 101"},
	} {
		c.origin.Now = noon * 1e9
		if got := outcome(plan.Locate([]stream.Partition{testkit.P0}, c.committed, c.origin, c.log)); !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// headLog is a log whose first records can be read.
type headLog struct{ keepingLog }

func (l headLog) Sample(
	ranges map[stream.Partition]checkpoint.Range, _ func(stream.Partition) bool,
) (map[stream.Partition]checkpoint.Sample, error) {
	samples := map[stream.Partition]checkpoint.Sample{}
	for p, offsets := range ranges {
		var sample checkpoint.Sample
		for _, seconds := range l.Times[p][offsets.From-l.Start[p] : offsets.To-l.Start[p]] {
			sample.Timestamps = append(sample.Timestamps, seconds*1e9)
		}
		samples[p] = sample
	}
	return samples, nil
}

// A skip makes windows final before their time, so a log that begins in one of them need not begin with late records.
// Each commit has skipped the windows before day 98, and the records from its offset 20 to offset 25 are gone.
func TestUnreadRecordsAreRemovedAfterASkip(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	const hour = day / 24
	for name, c := range map[string]struct {
		largest, written int64 // the commit's largest event time and the end of its last written window; 0: none
		log              FakeLog
		want             int64 // the day on which the first window that is not skipped begins
	}{
		"the log goes on in the last skipped window": {97 * day, 0, logFrom(25, 97*day+hour, 98*day), 98},
		"and has no record of an open window":        {97 * day, 0, logFrom(25, 97*day+hour), 98},
		"and the commit has read no record":          {0, 0, logFrom(25, 97*day+hour, 98*day), 98},
		"it goes on in an earlier skipped window":    {95 * day, 0, logFrom(25, 96*day, 97*day, 98*day), 98},
		"it goes on after a straggler":               {97 * day, 0, logFrom(25, 90*day, 97*day+hour), 98},
		"a straggler hides the cut":                  {97 * day, 0, logFrom(25, 96*day, 99*day), 100},
		"also from a commit that has read no record": {0, 0, logFrom(25, 96*day, 99*day), 100},
		"the commit has read an open window":         {98 * day, 0, logFrom(25, 97*day+hour, 99*day), 100},
		"the skipped windows are in the sink":        {97 * day, 98 * day, logFrom(25, 97*day+hour, 99*day), 100},
	} {
		k := checkpoint.Checkpoint{
			Fingerprint: plan.Fingerprint, Replay: 20, Largest: OrNever(c.largest),
			CommittedThrough: 98 * day * 1e9, Skipped: 98 * day * 1e9, Forgotten: stream.None,
		}
		k.Sections[checkpoint.SectionWritten] = checkpoint.Written{Through: OrNever(c.written)}.Section()
		committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 20, Metadata: k.Encode(20)}}
		origin := checkpoint.Origin{Now: noon * 1e9, AcceptOffsets: true}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, committed, origin, headLog{keepingLog{FakeLog: c.log}})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if got := ps[0].Checkpoint.CommittedThrough / 1e9 / day; got != c.want {
			t.Errorf("%s: skips to day %d, want %d", name, got, c.want)
		}
	}
}

// A partition that has just joined its shard, or whose offset was set back, still has to read the records of final
// windows. Each commit has written the days before today, and the records from its offset 20 to offset 25 are gone.
func TestUnreadHistoryIsRemoved(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	history := logFrom(25, 93*day, 95*day, 97*day, 99*day, noon)
	for name, c := range map[string]struct {
		largest, retentionDays int64
		want                   string
	}{
		"the commit has read no record":     {0, 7, "whole"},
		"it has read a part of the history": {92 * day, 7, "whole"},
		"it has read later records":         {99 * day, 7, "skips to 101"},
		"the records cannot have expired":   {0, 0, "skips to 101"},
	} {
		origin := checkpoint.Origin{Now: noon * 1e9, AcceptOffsets: true}
		log := headLog{keepingLog{FakeLog: history, days: c.retentionDays}}
		if got := outcome(plan.Locate([]stream.Partition{testkit.P0}, commitOf(t, 20, c.largest, 1), origin, log)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}

// The open windows have records of other partitions, so they are written. What they lack is said.
func TestTrimmedPartitionJoins(t *testing.T) {
	plan := testkit.Compiled(t, daily)
	for first, want := range map[int64]int64{99 * day: 0, noon: 101 * day * 1e9} {
		ps, err := plan.Locate([]stream.Partition{testkit.P1}, commitOf(t, 10, noon, 1), checkpoint.Origin{Now: noon * 1e9}, beside(logFrom(0), 5, first))
		if got := outcome(ps, err); got != "whole" || ps[0].Partial != want {
			t.Errorf("from %d s: %s, %+v; want it to be missing in windows to %d", first, got, ps, want)
		}
	}
}
