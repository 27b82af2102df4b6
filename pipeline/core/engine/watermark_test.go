package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stages"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/testkit"
	"github.com/aggrun/aggrun/spec"
)

// reads applies records of these event times, s, which a partition had at a time, s. A second
// later it reports the ends of all partitions.
func (s *shard) reads(tb testing.TB, p *partition, at int64, times ...int64) {
	tb.Helper()
	b := &stream.Batch{Partition: p.ID, Next: p.offsets.applied + int64(len(times))}
	testkit.Lay(s.plan, b, 2)
	for i, second := range times {
		b.Offsets, b.Times, b.Schemas = append(b.Offsets, p.offsets.applied+int64(i)), append(b.Times, second*1e9), append(b.Schemas, 1)
		for c := range b.Numbers {
			b.Numbers[c] = append(b.Numbers[c], 1)
		}
	}
	b.End = stream.End{Stable: b.Next, High: b.Next, Asked: at * 1e9}
	if err := s.applyBatch(p, b, at*1e9); err != nil {
		tb.Fatal(err)
	}
	s.passes(at)
}

// passes moves the time to a second at which nothing is left to read.
func (s *shard) passes(at int64) {
	for _, p := range s.partitions {
		p.progress.noteEnd(stream.End{Stable: p.offsets.applied, High: p.offsets.applied, Asked: at * 1e9}, p.offsets.applied)
	}
	s.advanceClosedThrough(at * 1e9)
}

// If few records come, and always late, silence closes a window only after the usual delay. A
// partition without records has no delay and does not count for that.
func TestSilenceWaitsForTheUsualDelay(t *testing.T) {
	for _, partitions := range []int{1, 3} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Window = spec.Window{Size: time.Minute, Advance: time.Minute, Grace: time.Second}
		})
		sh := emptyShard(plan, partitions)
		sh.partitionCount, sh.assignedCount = partitions, partitions
		const behind = 7200
		now := int64(1_000_000 * 60)
		sh.passes(now)
		for range 100 { // a record every 20 s
			if end := (now-behind)/60*60 + 60; sh.closedThrough >= end*1e9 {
				t.Fatalf("%d partitions: the window to %d s is closed before its record comes, closed-through is %d s", partitions, end, sh.closedThrough/1e9)
			}
			sh.reads(t, sh.partitions[0], now, now-behind)
			for range 20 {
				now++
				sh.passes(now)
			}
		}
		for range 120 {
			now++
			sh.passes(now)
		}
		if sh.closedThrough < (now-behind-120)*1e9 {
			t.Errorf("%d partitions: silence has closed nothing: closed-through is %d s at %d s", partitions, sh.closedThrough/1e9, now)
		}
	}
}

// The status of an idle shard tells how long its window stays open. Partition 1 has had a longer delay, but its window
// is written, so it no longer counts.
func TestStatusPredictsWhenSilenceClosesAWindow(t *testing.T) {
	const hour = 3600
	sh := watching(t, 2, time.Hour, 10*time.Second)
	sh.reads(t, sh.partitions[1], today+1, today+1-20*hour)
	sh.waits(today+1, today+2*hour)
	if got := sh.status((today + 2*hour) * 1e9).ByClock; got != stream.None {
		t.Errorf("without an open window, the watermark by the clock is %d", got)
	}

	const uploaded = today + 2*hour + 1
	p := sh.partitions[0]
	sh.reads(t, p, uploaded, uploaded-8*hour)
	if got := sh.status(uploaded * 1e9).ByClock; got != stream.None {
		t.Errorf("beside an active partition, the watermark by the clock is %d", got)
	}
	const asked = uploaded + 60
	sh.waits(uploaded, asked)
	status := sh.status(asked * 1e9)
	closes := asked + (status.Due-status.ByClock)/1e9
	if closes <= asked || closes > uploaded+hour+11 {
		t.Fatalf("the window is said to close %d s after its record came", closes-uploaded)
	}
	if sh.waits(asked, closes-1); p.Count() != 1 {
		t.Error("the window has closed before its time")
	}
	if sh.waits(closes-1, closes); p.Count() != 0 {
		t.Error("the window is still open at its time")
	}
}

// After its only record, a meter gets empty windows for max_gap. The status tells when each of them closes.
func TestStatusPredictsWhenSilenceClosesEmptyWindows(t *testing.T) {
	m := &meter{}
	empty := func(p *spec.Pipeline) {
		p.Window.Empty = true
		p.MaxGap = 35 * time.Second
	}
	m.wants(t, "0:1 [0]", m.start(t, false, empty), m.run(15, 100))
	status := func() ShardStatus { return m.worker.Status().Shards[0] }
	for _, second := range []int64{20, 30, 40} {
		end := meterEpoch + second*1e9
		wait := (end - status().ByClock) / 1e9
		if wait < 1 || wait > 10 {
			t.Fatalf("the window to %d s is said to close in %d s", second, wait)
		}
		for left := wait - 1; left >= 0; left-- {
			if err := m.run(1); err != nil {
				t.Fatal(err)
			}
			if closed := status().ClosedThrough >= end; closed != (left == 0) {
				t.Fatalf("%d s before its time, the window to %d s has closed=%v", left, second, closed)
			}
		}
	}
	m.wants(t, "10:0 [0], 20:0 [0], 30:0 [0]", m.run(20))
	if got := status().ByClock; got != stream.None {
		t.Errorf("after max_gap, the watermark by the clock is %d", got)
	}
}

// A second stage closes its windows by the marks of the first, so its own delay predicts nothing.
func TestStatusPredictsNothingForASecondStage(t *testing.T) {
	sh := watching(t, 1, time.Hour, 10*time.Second)
	p := sh.partitions[0]
	sh.reads(t, p, today+1, today+1)
	const reached = (today + 1) * 1e9
	p.marks.Add(stages.Mark{Offset: 1, Progress: stages.Progress{Reached: reached, Limit: reached, ByClock: reached}})
	sh.waits(today+1, today+60)
	status := sh.status((today + 60) * 1e9)
	if !status.Partitions[0].Idle || status.Due == stream.None || status.ByClock != stream.None {
		t.Errorf("want an idle shard with an open window and no watermark by the clock, got %+v", status)
	}
}

// A partition whose records do not move event time on holds up the others for idle at most,
// however many records come.
func TestPartitionsWithoutARightClock(t *testing.T) {
	const year = 365 * 24 * 3600
	for name, stamp := range map[string]func(now, began int64) int64{
		"a day ahead":        func(now, _ int64) int64 { return now + 24*3600 },
		"set back after 60s": func(now, began int64) int64 { return now - min(max(now-began-60, 0), 1)*year },
		"never set":          func(now, began int64) int64 { return now - began },
	} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			p.Window = spec.Window{Size: time.Second, Advance: time.Second, Grace: time.Second}
		})
		sh := emptyShard(plan, 2)
		sh.partitionCount, sh.assignedCount = 2, 2
		const began = int64(1_700_000_000)
		now := began
		for sh.passes(now); now < began+120; now++ {
			sh.reads(t, sh.partitions[0], now, now)
			sh.reads(t, sh.partitions[1], now, stamp(now, began))
		}
		if behind := now - sh.closedThrough/1e9; behind > 5 {
			t.Errorf("%s: closed-through is %d s behind", name, behind)
		}
		if sh.slowestWatermark(now*1e9) < (now-5)*1e9 {
			t.Errorf("%s: others are not read ahead of it", name)
		}
	}
}

// A record whose field holds event time is refused if it is ahead of the clock, even if its own
// timestamp is as far ahead. Otherwise its window would stay open, and a restart would have to
// read from that record on.
func TestFieldAheadOfTheClock(t *testing.T) {
	for _, field := range []string{"", "stamp"} {
		plan := testkit.Compiled(t, func(p *spec.Pipeline) {
			if field != "" {
				p.Sources[0].Time = &spec.TimeField{Field: field, Unit: spec.Seconds}
			}
		})
		sh := emptyShard(plan, 1)
		sh.partitionCount, sh.assignedCount = 1, 1
		const now = 1_700_000_000
		sh.reads(t, sh.partitions[0], now, now, now+1e7, now+60)
		if p := sh.partitions[0]; len(p.uncommitted.deadLetters) != 1 || p.progress.largestTime != (now+60)*1e9 {
			t.Errorf("time %q: %d records refused, the largest event time is %d s", field, len(p.uncommitted.deadLetters), p.progress.largestTime/1e9)
		}
	}
}
