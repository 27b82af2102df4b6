package checkpoint_test

import (
	"encoding/base64"
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

func byField(p *spec.Pipeline) {
	p.Window.Size, p.MaxFuture = 10*time.Second, 8*time.Second
	p.Sources[0].Time = &spec.TimeField{Field: "at", Unit: spec.Seconds}
}

// asStrict gives the metadata of a checkpoint without leads as the release wrote it that kept none.
func asStrict(k checkpoint.Checkpoint, done int64) string {
	b, _ := base64.StdEncoding.DecodeString(k.Encode(done))
	end := 2 + 4*int(b[1])
	const later = 3 + len(k.Settings) // words
	b[1] -= byte(later)
	b = slices.Delete(b[:len(b)-4], end-4*later, end)
	return base64.StdEncoding.EncodeToString(binary.BigEndian.AppendUint32(b, crc32.ChecksumIEEE(b)))
}

// Where a field holds event time, a changed spec also finds the records that lead their timestamps.
// It reads a whole log only if nothing says where they are, and is never refused for that.
func TestTakeoverByField(t *testing.T) {
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {1, 2, 3, 4, 5, 23, 31, 32}}}
	for name, c := range map[string]struct {
		leads             checkpoint.Leads
		strict, otherTime bool
		maxReplay, want   int64
		warns             bool
	}{
		"no leads":                {maxReplay: 100, want: 5},
		"leads of closed windows": {leads: checkpoint.Leads{{From: 1, Largest: 19e9}}, maxReplay: 100, want: 5},
		"leads of open windows":   {leads: checkpoint.Leads{{From: 1, Largest: 19e9}, {From: 3, Largest: 20e9}}, maxReplay: 100, want: 3},
		"upgrade":                 {strict: true, maxReplay: 100, want: 0},
		"upgrade, long log":       {strict: true, maxReplay: 3, want: 5},
		"another field":           {otherTime: true, maxReplay: 100, want: 0},
		"another field, long log": {otherTime: true, maxReplay: 3, want: 5, warns: true},
	} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			byField(p)
			p.Sources[0].Where, p.MaxReplay = "a > 1", c.maxReplay
			if c.otherTime {
				p.Sources[0].Time.Field = "sent"
			}
		})
		k := checkpoint.Checkpoint{Fingerprint: testkit.Compiled(t, byField).Fingerprint, Replay: 6, CommittedThrough: 20e9, Skipped: stream.None, Leads: c.leads}
		metadata := k.Encode(7)
		if c.strict {
			metadata = asStrict(k, 7)
		}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 7, Metadata: metadata}}, checkpoint.Origin{Now: 100e9}, log)
		if err != nil || ps[0].Checkpoint.Replay != c.want || ps[0].Takeover.ByTimestamps != c.warns {
			t.Errorf("%s: %+v, %v; want to read from %d", name, ps, err, c.want)
		}
	}
}

// sampledLog is a log in which the event time of a record is 100 s after its timestamp.
type sampledLog struct{ FakeLog }

func (l sampledLog) Sample(ranges map[stream.Partition]checkpoint.Range, _ func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	samples := map[stream.Partition]checkpoint.Sample{}
	for id, r := range ranges {
		var sample checkpoint.Sample
		for _, stamp := range l.Times[id][r.From-l.Start[id] : r.To-l.Start[id]] {
			sample.Timestamps = append(sample.Timestamps, stamp*1e9)
			sample.EventTimes = append(sample.EventTimes, (stamp+100)*1e9)
		}
		samples[id] = sample
	}
	return samples, nil
}

// Windows that lack records which are not read are skipped, also if timestamps are far behind.
func TestGapsBeforeLeadingRecords(t *testing.T) {
	plan := testkit.Compiled(t, byField)
	for name, c := range map[string]struct {
		start     spec.StartKind
		first     int64
		committed map[stream.Partition]checkpoint.Committed
		want      int64 // committed-through, s
	}{
		"retention":      {spec.StartEarliest, 7, nil, 110},
		"latest":         {spec.StartLatest, 0, nil, 510},
		"foreign offset": {spec.StartEarliest, 0, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 2}}, 510},
	} {
		log := sampledLog{FakeLog{Start: map[stream.Partition]int64{testkit.P0: c.first}, Times: map[stream.Partition][]int64{testkit.P0: {1, 12, 23}}}}
		origin := checkpoint.Origin{Now: 500e9, Start: spec.Start{Kind: c.start}, Present: map[stream.Partition]bool{testkit.P0: true}, AcceptOffsets: true}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, c.committed, origin, log)
		if err != nil || ps[0].Checkpoint.CommittedThrough != c.want*1e9 {
			t.Errorf("%s: %+v, %v; want committed-through at %d s", name, ps, err, c.want)
		}
	}
}

// The log begins with a record whose timestamp is in day 97, and whose event time is in day 98. A version of the spec
// without the time field has counted it in day 97, so only an earlier result shows that the topic was recreated.
func TestResumeWithNewTimeField(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		byField(p)
		daily(p)
	})
	log := sampledLog{logFrom(0, 98*day-50, 98*day+50)}
	topic := testkit.P0.Topic
	for firstDay, want := range map[int64]string{97: "begins at 98", 96: "skips to 99"} {
		first := checkpoint.ResultWindow{Start: firstDay * day * 1e9, End: (firstDay + 1) * day * 1e9}
		origin := checkpoint.Origin{
			Now:          noon * 1e9,
			Written:      map[string]int64{plan.Sink(topic): 98 * day * 1e9},
			FirstResults: map[string]checkpoint.ResultWindow{topic: first},
		}
		if got := outcome(plan.Locate([]stream.Partition{testkit.P0}, nil, origin, log)); got != want {
			t.Errorf("first result in day %d: %s, want %s", firstDay, got, want)
		}
	}
}

// fastLog has a record every second, whose event time is its timestamp. One in eight is from a clock that is ahead.
type fastLog struct {
	FakeLog
	ahead int64 // s
}

func (l fastLog) Sample(map[stream.Partition]checkpoint.Range, func(stream.Partition) bool) (map[stream.Partition]checkpoint.Sample, error) {
	var sample checkpoint.Sample
	for i, stamp := range l.Times[testkit.P0] {
		sample.Timestamps = append(sample.Timestamps, stamp*1e9)
		if i%8 == 7 {
			stamp += l.ahead
		}
		sample.EventTimes = append(sample.EventTimes, stamp*1e9)
	}
	return map[stream.Partition]checkpoint.Sample{testkit.P0: sample}, nil
}

// The log begins at 1001 s, windows have 10 s, and max_future is a minute.
func TestFastClocksAtTheCut(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { byField(p); p.MaxFuture = time.Minute })
	ids := []stream.Partition{testkit.P0}
	var times []int64
	for second := range int64(32) {
		times = append(times, 1001+second)
	}
	for ahead, want := range map[int64]int64{0: 1010, 30: 1040} {
		log := fastLog{logFrom(7, times...), ahead}
		ps, err := plan.Locate(ids, nil, checkpoint.Origin{Now: 5000e9, Present: map[stream.Partition]bool{testkit.P0: true}}, log)
		if err != nil || ps[0].Incomplete != want*1e9 {
			t.Errorf("a clock is %d s ahead: %+v, %v; want a start to skip to %d s", ahead, ps, err, want)
		}
		bounds := map[stream.Partition]checkpoint.Bounds{testkit.P0: {Start: 7, End: stream.End{Stable: 39, High: 39, Asked: 5000e9}}}
		history, err := plan.History(ids, 0, nil, nil, bounds, log)
		if err != nil || history.IncompleteThrough < 1070e9 {
			t.Errorf("a clock is %d s ahead: %+v, %v; want a backfill to leave out all of max_future", ahead, history, err)
		}
	}
}

// The record before the offset is passed over. It can belong in today only if its timestamp is close to midnight.
func TestOffsetsSetBackUnderATimeField(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) {
		byField(p)
		daily(p)
	})
	o := checkpoint.Origin{Now: noon * 1e9, AcceptOffsets: true, Written: map[string]int64{plan.Sink(testkit.P0.Topic): 100 * day * 1e9}}
	setBack := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 1}}
	for passedOver, want := range map[int64]string{99*day + 60: "begins at 100", 100*day - 2: "skips to 101"} {
		if got := outcome(plan.Locate([]stream.Partition{testkit.P0}, setBack, o, logFrom(0, passedOver, 100*day-1, noon))); got != want {
			t.Errorf("after a record at %d s: %s, want %s", passedOver, got, want)
		}
	}
}
