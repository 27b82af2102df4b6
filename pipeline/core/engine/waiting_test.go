package engine

import (
	"slices"
	"strings"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// expectShortenedBy checks which limits have shortened the wait since the last call.
func (s *scene) expectShortenedBy(want ...WaitLimit) {
	s.t.Helper()
	var got []WaitLimit
	for _, shortening := range s.worker.firstSize().TakeShortenings() {
		got = append(got, shortening.Limit)
	}
	if !slices.Equal(got, want) {
		s.t.Errorf("the wait was shortened by the limits %v, want %v", got, want)
	}
}

func TestValuesThatOnlyWaitDoNotCountTowardsMaxSamples(t *testing.T) {
	// 100 records a second are 1,000 values in a window, and 13,000 in all that are open.
	records := slices.Repeat(producer(0, 0, 300, promptly), 100)
	s := newScene(t, "window: 10s, max_samples: 2500", 1, records)
	s.runUntil(290)
	s.expectWritten(100, 220)
	s.expectShortenedBy()
	if samples := s.worker.Status().Samples; samples > 2500 {
		t.Errorf("the status counts %d values", samples)
	}

	for _, settings := range []string{"window: {size: 10s, grace: 2m}, max_samples: 2500", "window: 10s, max_samples: 500"} {
		s := newScene(t, settings, 1, records)
		var err error
		for err == nil && s.seconds() < 60 {
			err = s.worker.Step()
		}
		if err == nil || !strings.Contains(err.Error(), "max_samples") {
			t.Errorf("%s: got %v, want a stop at max_samples", settings, err)
		}
	}
}

func TestABacklogWaitsInKafkaWhileAQuietPartitionIsWaitedFor(t *testing.T) {
	const backlog = 100_000
	s := newScene(t, "window: 1s", 2, producer(0, -backlog, 0, func(int64) int64 { return 0 }))
	s.runUntil(115)
	if held := s.worker.Held(); held > backlog/4 {
		t.Errorf("the worker holds %d windows", held)
	}
	s.runUntil(400)
	if s.counted != backlog {
		t.Errorf("counted %d of %d records", s.counted, backlog)
	}
}

func TestTheDefaultWaitGivesWayToMaxReplay(t *testing.T) {
	records := producer(0, 0, 300, promptly)
	s := newScene(t, "window: 10s, max_replay: 160", 1, records)
	s.runUntil(500)
	if s.longestReplay > 80 || s.counted != 300 {
		t.Errorf("a restart had to read up to %d records again, and %d are counted", s.longestReplay, s.counted)
	}
	for end, at := range s.writtenAt {
		if at < end+30 {
			t.Errorf("the window up to %d s was written at %d s, which is sooner than necessary", end, at)
		}
	}
	s.expectShortenedBy(ByReplay)

	// No window closes while an empty partition is waited for, so the shard has no closed-through at first.
	s = newScene(t, "window: 10s, max_replay: 80", 2, records)
	s.runUntil(200)
	if s.longestReplay > 80 {
		t.Errorf("with an empty partition, a restart had to read up to %d records again", s.longestReplay)
	}
	s.expectShortenedBy(ByReplay)

	s = newScene(t, "window: 10s, max_replay: 1", 1, records)
	s.runUntil(100)
	s.expectWritten(50, 51)

	s = newScene(t, "window: {size: 10s, grace: 2m}, max_replay: 80", 1, records)
	s.runUntil(200)
	s.expectWritten(50, 170)
	s.expectShortenedBy()
}

func TestTheDefaultWaitGivesWayToRetention(t *testing.T) {
	s := newScene(t, "window: 10s", 2, producer(0, 0, 100, promptly))
	s.restart(func(pos *checkpoint.Position) { pos.WaitsLeast = true })
	s.runUntil(200)
	s.expectWritten(50, 51)
	s.expectWritten(100, 111)
	s.expectShortenedBy(ByRetention)
}

func TestTheDefaultWaitGivesWayToMemory(t *testing.T) {
	s := newScene(t, "window: 10s", 1, producer(0, 0, 900, promptly))
	s.runUntil(209)
	s.worker.WaitLess()
	s.runUntil(300)
	s.expectWritten(140, 209)
	s.expectWritten(200, 259)
	s.expectShortenedBy(ByMemory)

	for range 10 {
		s.worker.WaitLess()
		s.step()
	}
	s.runUntil(400)
	s.expectWritten(350, 351)
	if s.worker.Footprint().CanWaitLess {
		t.Error("the worker offers to wait less than a second")
	}

	s.worker.WaitFully()
	s.expectShortenedBy(ByMemory)
	s.runUntil(700)
	s.expectWritten(500, 620)
	s.expectShortenedBy()
}

// In a backlog, the oldest window can be far older than the default wait, and half of its age would free nothing.
func TestTheFirstShortageHalvesTheDefaultWait(t *testing.T) {
	behind := producer(1, -500, 400, func(time int64) int64 { return time + 500 })
	s := newScene(t, "window: 10s", 2, producer(0, 0, 900, promptly), behind)
	s.runUntil(200)
	s.worker.WaitLess()
	s.runUntil(700)
	s.expectWritten(100, 100+500+60)
}

func TestAWaitThatTheSpecSetsDoesNotGiveWayToMemory(t *testing.T) {
	s := newScene(t, "window: {size: 10s, grace: 2m}, idle: 2m", 1, producer(0, 0, 400, promptly))
	s.runUntil(200)
	if s.worker.Footprint().CanWaitLess {
		t.Error("the worker offers to wait less")
	}
	s.worker.WaitLess()
	s.runUntil(400)
	s.expectWritten(150, 270)
	s.expectShortenedBy()
}

// A shard needs the default wait as long as one of its partitions has no first stage to go by.
func TestASecondStageHasNoDefaultWait(t *testing.T) {
	s := newScene(t, "window: 1m", 2)
	s.step()
	for i, want := range []wait{{grace: 120e9, idle: 120e9}, {grace: 1e9, idle: 10e9}} {
		mark := stages.Mark{Partition: stream.Partition{Topic: "t", ID: int32(i)}, At: s.now, Progress: stages.Busy(noon * 1e9)}
		s.worker.firstSize().takeMarks([]stages.Mark{mark})
		s.step()
		if got := s.worker.Status().Shards[0]; got.Grace != want.grace || got.Idle != want.idle {
			t.Errorf("with %d followed partitions, grace is %d and idle %d", i+1, got.Grace, got.Idle)
		}
	}
	s.expectShortenedBy()
}
