package checkpoint_test

import (
	"strings"
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// FakeLog holds the times (s) of each partition's records from an offset on.
type FakeLog struct {
	Start map[stream.Partition]int64
	Times map[stream.Partition][]int64
}

func (l FakeLog) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	out := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range ids {
		end := l.Start[id] + int64(len(l.Times[id]))
		out[id] = checkpoint.Bounds{Start: l.Start[id], End: stream.End{Stable: end, High: end}}
	}
	return out, nil
}

func (l FakeLog) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	out := map[stream.Partition]checkpoint.TimedOffset{}
	for _, id := range ids {
		out[id] = checkpoint.TimedOffset{Offset: l.Start[id] + int64(len(l.Times[id])), Time: stream.None}
		for i, s := range l.Times[id] {
			if s*1e9 >= t {
				out[id] = checkpoint.TimedOffset{Offset: l.Start[id] + int64(i), Time: s * 1e9}
				break
			}
		}
	}
	return out, nil
}

func (l FakeLog) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	out := map[stream.Partition]int64{}
	for _, id := range ids {
		out[id] = stream.None
		for _, s := range l.Times[id] {
			out[id] = max(out[id], s*1e9)
		}
	}
	return out, nil
}

func TestLocateFresh(t *testing.T) {
	log := FakeLog{
		Start: map[stream.Partition]int64{testkit.P0: 0, testkit.P1: 100},
		Times: map[stream.Partition][]int64{testkit.P0: {10, 20, 30, 40}, testkit.P1: {15, 25, 35}},
	}
	whole := FakeLog{Start: map[stream.Partition]int64{}, Times: log.Times}
	wild := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 7}, Times: map[stream.Partition][]int64{testkit.P0: {9999, 20}, testkit.P1: {15}}}
	present := map[stream.Partition]bool{testkit.P0: true, testkit.P1: true}
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	for name, c := range map[string]struct {
		Log     FakeLog
		Start   spec.Start
		Present map[stream.Partition]bool
		At      [2]int64
		Closed  int64 // s; 0: none
	}{
		"earliest":                            {whole, spec.Start{Kind: spec.StartEarliest}, present, [2]int64{0, 0}, 0},
		"earliest of a trimmed log":           {log, spec.Start{Kind: spec.StartEarliest}, present, [2]int64{0, 100}, 20},
		"latest":                              {whole, spec.Start{Kind: spec.StartLatest}, present, [2]int64{4, 3}, 50},
		"a time":                              {whole, spec.Start{Kind: spec.StartTime, Time: time.Unix(21, 0)}, present, [2]int64{2, 1}, 30},
		"a time before the first record":      {whole, spec.Start{Kind: spec.StartTime, Time: time.Unix(3, 0)}, present, [2]int64{0, 0}, 10},
		"a while ago":                         {whole, spec.Start{Kind: spec.StartAgo, Ago: 70 * time.Second}, present, [2]int64{2, 2}, 30},
		"what appeared later begins at first": {whole, spec.Start{Kind: spec.StartLatest}, nil, [2]int64{0, 0}, 0},
		"beside one that was there, too":      {whole, spec.Start{Kind: spec.StartLatest}, map[stream.Partition]bool{testkit.P0: true}, [2]int64{4, 0}, 50},
		"what appeared later trimmed":         {log, spec.Start{Kind: spec.StartTime, Time: time.Unix(3, 0)}, map[stream.Partition]bool{testkit.P0: true}, [2]int64{0, 100}, 20},
		"trimmed to a record of the future":   {wild, spec.Start{Kind: spec.StartEarliest}, present, [2]int64{7, 0}, 110},
	} {
		t.Run(name, func(t *testing.T) {
			ps, err := plan.Locate([]stream.Partition{testkit.P0, testkit.P1}, nil, checkpoint.Origin{Start: c.Start, Now: 100e9, Present: c.Present}, c.Log)
			if err != nil || len(ps) != 2 {
				t.Fatal(ps, err)
			}
			want := int64(stream.None)
			if c.Closed != 0 {
				want = c.Closed * 1e9
			}
			for i, p := range ps {
				if p.Offset != c.At[i] || p.Checkpoint.Replay != c.At[i] || p.Checkpoint.CommittedThrough != want || p.Checkpoint.Skipped != want || p.Committed {
					t.Errorf("%v: offset %d (want %d), %+v, want closed %d", p.Partition, p.Offset, c.At[i], p.Checkpoint, want)
				}
			}
		})
	}
}

// A partition that joins a shard with a committed-through time begins with its oldest record, so that each record is
// counted. If too many of them are late, it begins with the first window that ends after committed-through, and
// says how many records are not read.
func TestLocateJoinsFromTheOldestRecord(t *testing.T) {
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {10, 20}, testkit.P1: {12, 20, 21, 24, 33}}}
	for most, want := range map[int64][2]int64{5: {0, 0}, 4: {0, 0}, 3: {4, 4}} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size, p.MaxReplay = 10*time.Second, most })
		k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 1, Largest: 20e9, CommittedThrough: 33e9, Skipped: stream.None, Forgotten: stream.None}
		ps, err := plan.Locate([]stream.Partition{testkit.P1}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 2, Metadata: k.Encode(2)}}, checkpoint.Origin{}, log)
		if err != nil || ps[0].Offset != want[0] || ps[0].Unread != want[1] || ps[0].Checkpoint.CommittedThrough != 33e9 || ps[0].Checkpoint.Skipped != stream.None {
			t.Errorf("max_replay %d: got %+v, %v; want offset %d, and %d records not read", most, ps, err, want[0], want[1])
		}
	}
}

// A topic that was deleted and made anew is read from its first record, whatever the group had
// committed of the old one. A commit that does not say which topic it is of holds.
func TestLocateTopicMadeAnew(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	log := FakeLog{Start: map[stream.Partition]int64{}, Times: map[stream.Partition][]int64{testkit.P0: {31, 32, 33, 34, 35}}}
	for _, c := range []struct {
		committed, now checkpoint.TopicMark
		at             int64
	}{{7, 8, 0}, {7, 7, 3}, {0, 8, 3}, {7, 0, 3}} {
		k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 3, Largest: 20e9, CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None, Topic: c.committed}
		ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 3, Metadata: k.Encode(3), Topic: c.now}}, checkpoint.Origin{}, log)
		if err != nil || ps[0].Offset != c.at || ps[0].Anew != (c.at == 0) || ps[0].Checkpoint.CommittedThrough != 20e9 || ps[0].Checkpoint.Topic != max(c.now, c.committed) {
			t.Errorf("committed of topic %d, now %d: got %+v, %v; want offset %d", c.committed, c.now, ps, err, c.at)
		}
	}
}

// --accept-offsets continues with the next whole window: after an offset that another program
// set in the middle of one, and after retention has removed records that open windows need.
func TestLocateAcceptsWithWholeWindows(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	ours := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 2, Largest: 20e9, CommittedThrough: 20e9, Skipped: stream.None, Forgotten: stream.None}
	times := []int64{11, 14, 23, 21, 27, 36, 44}
	for name, c := range map[string]struct {
		commit  checkpoint.Committed
		from    int64 // the log begins
		at      int64
		skipped int64 // s; 0: none
	}{
		"set to the first record":        {checkpoint.Committed{Offset: 0}, 0, 0, 0},
		"set into a window":              {checkpoint.Committed{Offset: 4}, 0, 4, 30},
		"set to the start of a window":   {checkpoint.Committed{Offset: 5}, 0, 5, 30},
		"set to the end":                 {checkpoint.Committed{Offset: 7}, 0, 7, 50},
		"retention cut an open window":   {checkpoint.Committed{Offset: 4, Metadata: ours.Encode(4)}, 3, 4, 30},
		"retention cut unread records":   {checkpoint.Committed{Offset: 4, Metadata: ours.Encode(4)}, 5, 5, 40},
		"nothing that it needs is gone":  {checkpoint.Committed{Offset: 4, Metadata: ours.Encode(4)}, 2, 4, 0},
		"set before what retention left": {checkpoint.Committed{Offset: 1}, 3, 3, 30},
		"retention left nothing":         {checkpoint.Committed{Offset: 4, Metadata: ours.Encode(4)}, 7, 7, 110},
	} {
		other := stream.Partition{Topic: "mount-el"} // a shard of its own, which lacks nothing
		log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: c.from}, Times: map[stream.Partition][]int64{testkit.P0: times[c.from:], other: {11, 90}}}
		ps, err := plan.Locate([]stream.Partition{testkit.P0, other}, map[stream.Partition]checkpoint.Committed{testkit.P0: c.commit, other: {Offset: 0}}, checkpoint.Origin{AcceptOffsets: true, Now: 100e9}, log)
		if err == nil && ps[1].Incomplete != stream.None {
			t.Errorf("%s: another shard skips windows: %+v", name, ps[1])
		}
		if err != nil || ps[0].Offset != c.at || ps[0].Incomplete != OrNever(c.skipped) || ps[0].Checkpoint.Skipped != OrNever(c.skipped) {
			t.Errorf("%s: got %+v, %v; want offset %d, and windows skipped to %d s", name, ps, err, c.at, c.skipped)
		}
	}
}

// A partition that joins a shard which has commits but no committed-through yet begins with its first record,
// whatever start the spec asks for. No window is skipped for it, since what the other partitions
// read has been counted.
func TestLocateJoinsBeforeC(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size = 10 * time.Second })
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P1: 100}, Times: map[stream.Partition][]int64{testkit.P0: {10, 20}, testkit.P1: {12, 20, 33}}}
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 0, Largest: 20e9, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}
	for _, start := range []spec.Start{{Kind: spec.StartEarliest}, {Kind: spec.StartLatest}, {Kind: spec.StartTime, Time: time.Unix(21, 0)}} {
		ps, err := plan.Locate([]stream.Partition{testkit.P1}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 2, Metadata: k.Encode(2)}},
			checkpoint.Origin{Start: start, Now: 100e9, Present: map[stream.Partition]bool{testkit.P0: true, testkit.P1: true}}, log)
		if err != nil || ps[0].Offset != 100 || ps[0].Checkpoint.CommittedThrough != stream.None || ps[0].Checkpoint.Skipped != stream.None {
			t.Errorf("start %v: got %+v, %v; want offset 100, and no committed-through", start.Kind, ps, err)
		}
	}
}

func TestLocateResumes(t *testing.T) {
	plan := testkit.Compiled(t, nil)
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 1, Largest: 20e9, CommittedThrough: 19e9, Skipped: stream.None, Forgotten: stream.None}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 1}, Times: map[stream.Partition][]int64{testkit.P0: {10, 20, 30}}}
	ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 3, Epoch: 7, Metadata: k.Encode(3)}},
		checkpoint.Origin{UntilEnd: true, Stops: map[stream.Partition]int64{testkit.P0: 4}}, log)
	if err != nil {
		t.Fatal(err)
	}
	p := ps[0]
	if !p.Committed || p.Offset != 3 || p.Checkpoint.Replay != 1 || p.Epoch != 7 || p.Stop != 4 {
		t.Errorf("got %+v", p)
	}
}

func TestLocateStops(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.MaxReplay = 100 })
	other := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window.Size, p.Sink.Topic = time.Minute, "all" })
	at := func(f checkpoint.Fingerprint, replay, done int64) checkpoint.Committed {
		return checkpoint.Committed{Offset: done, Metadata: checkpoint.Checkpoint{Fingerprint: f, Replay: replay, Largest: 1, CommittedThrough: 1, Skipped: stream.None, Forgotten: stream.None}.Encode(done)}
	}
	log := FakeLog{Start: map[stream.Partition]int64{testkit.P0: 10}, Times: map[stream.Partition][]int64{testkit.P0: make([]int64, 490)}}
	for name, c := range map[string]struct {
		Committed checkpoint.Committed
		Want      string
	}{
		"foreign": {checkpoint.Committed{Offset: 20, Metadata: "member-1"},
			`topic mount-az, partition 0: the group's offset 20 was not committed by aggrun (metadata "member-1"). Either use --accept-offsets to continue from that offset with the next complete window, or use another --group`},
		"another spec": {at(other.Fingerprint, 20, 20),
			"the group's commits were made by another version of this pipeline, which differs in window, and in sink.topic (which source topics share a sink). This changes which partitions are aggregated together"},
		"truncated": {at(plan.Fingerprint, 600, 600),
			"topic mount-az, partition 0: the log ends at 500, before the committed offset 600"},
		"retention": {at(plan.Fingerprint, 5, 20),
			"topic mount-az, partition 0: retention has removed the records from offset 5"},
		"max_replay": {at(plan.Fingerprint, 50, 200),
			"to rebuild the open windows of mount-az-aggregated, 150 records would have to be read again, more than max_replay (100)"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: c.Committed}, checkpoint.Origin{}, log)
			stop, ok := err.(*stream.Stop)
			if !ok || !strings.HasPrefix(stop.Msg, c.Want) {
				t.Errorf("got  %v\nwant %s...", err, c.Want)
			}
		})
	}
	ps, err := plan.Locate([]stream.Partition{testkit.P0}, map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 20, Metadata: "member-1"}}, checkpoint.Origin{AcceptOffsets: true}, log)
	if err != nil || ps[0].Offset != 20 || ps[0].Checkpoint.Replay != 20 {
		t.Errorf("accepted: %+v, %v", ps, err)
	}
}
