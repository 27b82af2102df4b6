package checkpoint_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// A member without --until-end reads on, and one of its partitions is always behind: committed-through is far
// from the largest event time, and windows are always open. Even so, a member that only had to
// read what was there at its start has finished.
func TestReachedBesideOneThatReadsOn(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window = spec.Window{Size: 10 * time.Second, Grace: 2 * time.Second} })
	at := func(offset, replay, largest, closed int64) checkpoint.Committed {
		k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: replay, Largest: largest * 1e9, CommittedThrough: closed * 1e9, Skipped: stream.None, Forgotten: stream.None}
		return checkpoint.Committed{Offset: offset, Metadata: k.Encode(offset)}
	}
	origin := checkpoint.Origin{Now: 1000e9, Stops: map[stream.Partition]int64{testkit.P0: 40, testkit.P1: 40}}
	for offset := int64(41); offset < 100; offset++ {
		committed := map[stream.Partition]checkpoint.Committed{testkit.P0: at(offset, offset-9, 100+offset, offset), testkit.P1: at(40, 40, offset+2, offset)}
		for _, open := range []bool{false, true} {
			if !plan.Reached(origin, committed, open) {
				t.Fatalf("at offset %d, close-open %v: not through", offset, open)
			}
		}
	}
}

// Under --until-end, the group has not finished while a commit has left windows over, though
// every offset is committed.
func TestReached(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window = spec.Window{Size: 10 * time.Second, Grace: 2 * time.Second} })
	at := func(replay, largest, closed int64) checkpoint.Committed {
		k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: replay, Largest: largest * 1e9, CommittedThrough: closed * 1e9, Skipped: stream.None, Forgotten: stream.None}
		return checkpoint.Committed{Offset: 40, Metadata: k.Encode(40)}
	}
	empty := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Largest: stream.None, CommittedThrough: stream.None, Skipped: stream.None, Forgotten: stream.None}
	origin := checkpoint.Origin{Now: 1000e9, Stops: map[stream.Partition]int64{testkit.P0: 40, testkit.P1: 40}}
	for name, c := range map[string]struct {
		P0, P1     checkpoint.Committed
		Open, Want bool
	}{
		"through":              {at(30, 35, 33), at(40, 12, 33), false, true},
		"an offset is behind":  {at(30, 35, 33), checkpoint.Committed{Offset: 39}, false, false},
		"no commit":            {at(30, 35, 33), checkpoint.Committed{Offset: -1}, false, false},
		"windows are left":     {at(10, 35, 20), at(40, 12, 20), false, false},
		"beyond, but unread":   {at(10, 35, 20), checkpoint.Committed{Offset: 42, Metadata: empty.Encode(42)}, false, false},
		"open windows":         {at(30, 35, 33), at(40, 12, 33), true, false},
		"nothing is open":      {at(40, 35, 40), at(40, 12, 40), true, true},
		"no committed-through": {checkpoint.Committed{Offset: 40, Metadata: checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 10, Largest: 35e9, CommittedThrough: stream.None}.Encode(40)}, at(40, 12, 33), false, true},
		"another one's offset": {checkpoint.Committed{Offset: 40, Metadata: "theirs"}, checkpoint.Committed{Offset: 40}, true, true},
		"a later offset":       {checkpoint.Committed{Offset: 90, Metadata: checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 80, Largest: 35e9, CommittedThrough: 33e9}.Encode(90)}, at(40, 12, 33), false, true},
	} {
		if got := plan.Reached(origin, map[stream.Partition]checkpoint.Committed{testkit.P0: c.P0, testkit.P1: c.P1}, c.Open); got != c.Want {
			t.Errorf("%s: %v", name, got)
		}
	}
	none := checkpoint.Committed{Metadata: empty.Encode(0)}
	if !plan.Reached(checkpoint.Origin{Stops: map[stream.Partition]int64{testkit.P0: 0}}, map[stream.Partition]checkpoint.Committed{testkit.P0: none}, true) {
		t.Error("an empty partition")
	}
}

// An offset of an earlier topic of this name does not show that the records of the present one are read.
func TestOffsetOfAnEarlierTopicHasReachedNothing(t *testing.T) {
	plan := testkit.Compiled(t, nil)
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Topic: 1, Replay: 40, Largest: stream.None, CommittedThrough: stream.None}
	origin := checkpoint.Origin{Now: 1000e9, Stops: map[stream.Partition]int64{testkit.P0: 5}}
	for topic, want := range map[checkpoint.TopicMark]bool{1: true, 2: false} {
		committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 40, Metadata: k.Encode(40), Topic: topic}}
		if got := plan.Reached(origin, committed, false); got != want {
			t.Errorf("with a commit of topic 1, topic %d is reached: %t", topic, got)
		}
	}
}

// The owner of the shard started when its clock showed 31 s, so it has closed the windows up to 20 s. Another worker,
// whose clock showed 33 s, must not wait for the next window: the owner may be waiting for that worker in turn.
func TestReachedAllowsForAnotherClock(t *testing.T) {
	plan := testkit.Compiled(t, func(p *spec.Pipeline) { p.Window = spec.Window{Size: 10 * time.Second, Grace: 2 * time.Second} })
	k := checkpoint.Checkpoint{Fingerprint: plan.Fingerprint, Replay: 30, Largest: 33e9, CommittedThrough: 20e9}
	committed := map[stream.Partition]checkpoint.Committed{testkit.P0: {Offset: 40, Metadata: k.Encode(40)}}
	for now, want := range map[int64]bool{33e9: true, 60e9: false} {
		origin := checkpoint.Origin{Now: now, Stops: map[stream.Partition]int64{testkit.P0: 40}}
		if got := plan.Reached(origin, committed, false); got != want {
			t.Errorf("a worker that started at %d s has finished: %t", now/1e9, got)
		}
	}
}

// A commit can be too full for all closed windows, so its offset alone does not show that they are written.
func TestEndIsNotReachedWhileClosedWindowsAreLeft(t *testing.T) {
	plan := testkit.Parsed(t, "pipelines: {p: {source: {topics: t, format: json}, window: {size: 10s, grace: 0s}, operations: sum}}")
	id := stream.Partition{Topic: "t"}
	origin := checkpoint.Origin{Now: 1000e9, Stops: map[stream.Partition]int64{id: 10}}
	for committedThrough, want := range map[int64]bool{80e9: false, 90e9: true} {
		k := checkpoint.Checkpoint{
			Fingerprint: plan.Fingerprint, Replay: 8, Largest: 95e9, CommittedThrough: committedThrough, Skipped: stream.None, Forgotten: stream.None,
		}
		committed := map[stream.Partition]checkpoint.Committed{id: {Offset: 10, Metadata: k.Encode(10)}}
		const closeOpen = false
		if got := plan.Reached(origin, committed, closeOpen); got != want {
			t.Errorf("with windows written up to %d s, Reached is %t", committedThrough/1e9, got)
		}
	}
}
