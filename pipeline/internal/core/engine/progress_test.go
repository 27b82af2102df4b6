package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// fetched reads a batch of records of one partition, which was fetched at a time, s. The
// partition ended there, or a thousand records later.
func (g *progress) fetched(at float64, atEnd bool, times ...float64) {
	b := &stream.Batch{Next: g.latestEnd.Stable + int64(len(times))}
	for i, t := range times {
		b.Offsets, b.Times = append(b.Offsets, g.latestEnd.Stable+int64(i)), append(b.Times, int64(t*1e9))
		g.largestTime = max(g.largestTime, int64(t*1e9))
	}
	end := stream.End{Stable: b.Next, High: b.Next, Asked: int64(at * 1e9)}
	if !atEnd {
		end.High += 1000
	}
	g.noteRecords(b, 0, end, 64)
}

func begun() *progress {
	return &progress{largestTime: stream.None, watermark: stream.None, caughtUpAt: stream.None, targetEnd: stream.End{Asked: stream.None}}
}

func (g *progress) reaches(t *testing.T, what string, seconds float64) {
	t.Helper()
	if want := int64(seconds * 1e9); g.watermark != want {
		t.Errorf("%s: the watermark is %.3f s, want %.3f", what, float64(g.watermark)/1e9, seconds)
	}
}

// Live, the watermark is the largest event time, but not ahead of the clock.
func TestWatermarkLive(t *testing.T) {
	g := begun()
	g.fetched(100, true, 99.9)
	g.reaches(t, "one record", 99.9)
	g.fetched(101, true, 160, 100.9)
	g.reaches(t, "one is a minute ahead", 101)
	g.noteEnd(stream.End{Stable: g.latestEnd.Stable, High: g.latestEnd.Stable, Asked: 103e9}, g.latestEnd.Stable)
	g.reaches(t, "time goes on without records", 103)
	g.noteEnd(stream.End{Stable: g.latestEnd.Stable, High: g.latestEnd.Stable, Asked: 170e9}, g.latestEnd.Stable)
	g.reaches(t, "no further than the largest", 160)
	g.noteEnd(stream.End{Stable: 0, High: g.latestEnd.Stable + 5, Asked: 180e9}, g.latestEnd.Stable)
	g.reaches(t, "there is more to read", 160)
}

// The watermark waits for records that always come late, even if another clock is ahead.
func TestWatermarkLate(t *testing.T) {
	g := begun()
	for s := 100.0; s < 200; s++ {
		g.fetched(s, true, s-30.5, s-30.4, s+240)
	}
	g.reaches(t, "behind by 30 s", 199-30)
	next := &progress{largestTime: g.largestTime, watermark: stream.None, caughtUpAt: stream.None, usualDelay: g.usualDelay, restoredDelay: g.usualDelay}
	next.fetched(300, true, 269.5, 540)
	next.fetched(301, true, 541)
	next.reaches(t, "after a restart", 301-30)
}

// Producers whose clocks were never set do not hold up those with a right clock, however many
// they are.
func TestWatermarkBesideClocksThatWereNeverSet(t *testing.T) {
	g := begun()
	for s := 1e9; s < 1e9+100; s++ {
		g.fetched(s, true, s-1e9, s-1e9, s)
	}
	g.reaches(t, "two of three at 1970", 1e9+99)
}

// In a backlog, three quarters of the last records are at or after the watermark, in whatever
// order the producers write. There is no watermark before there are enough records.
func TestWatermarkBacklog(t *testing.T) {
	for turn := range 9 {
		g, r := begun(), rand.New(rand.NewPCG(uint64(turn), 1))
		for s := range 500 {
			at := float64(s)
			if turn == 0 && r.IntN(2) == 0 || turn > 0 && s%(turn+1) == 0 {
				at += 300
			}
			if g.fetched(1e6, false, at); s < 63 && g.watermark != stream.None {
				t.Fatalf("turn %d: a watermark after %d records", turn, s+1)
			}
			if g.watermark > int64(s)*1e9 {
				t.Fatalf("turn %d: the watermark is %d s at %d s", turn, g.watermark/1e9, s)
			}
		}
		if behind := 499 - g.watermark/1e9; behind > 64 {
			t.Errorf("turn %d: the watermark is %d records behind", turn, behind)
		}
	}
}

// One large batch is enough for a watermark.
func TestWatermarkOfOnePiece(t *testing.T) {
	for first := range int64(1000) {
		g, b := begun(), &stream.Batch{Next: first*977 + 1024}
		for i := range int64(1024) {
			b.Offsets, b.Times = append(b.Offsets, first*977+i), append(b.Times, i*1e9)
		}
		g.largestTime = 1023e9
		g.noteRecords(b, 0, stream.End{High: 1 << 60, Asked: 1e18}, 1024)
		if at := g.watermark / 1e9; at < 200 || at > 320 {
			t.Fatalf("from offset %d: the watermark is %d s", b.Offsets[0], at)
		}
	}
}

// If transactions overlap, it is only known later up to which time the partition was read.
func TestWatermarkOfTransactions(t *testing.T) {
	g := begun()
	for s := int64(100); s < 110; s++ { // a record a second, readable after two
		end := stream.End{Stable: s - 2, High: s, Asked: s * 1e9}
		g.largestTime = (s + 100) * 1e9
		g.noteRecords(&stream.Batch{Next: s - 2, Offsets: []int64{s - 3}, Times: []int64{(s + 100) * 1e9}}, 0, end, 1024)
	}
	g.reaches(t, "open transactions", 106)
}

// The cost of the watermark of a backlog, by the number of records in a batch, ns a record.
func BenchmarkWatermark(b *testing.B) {
	for _, rows := range []int{10, 100, 4096} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			g, batch := begun(), &stream.Batch{Offsets: make([]int64, rows), Times: make([]int64, rows)}
			end := stream.End{High: 1 << 60, Asked: 1e18}
			b.ReportAllocs()
			for b.Loop() {
				for i := range batch.Offsets {
					batch.Offsets[i], batch.Times[i] = batch.Next, batch.Next*7919%1e9
					batch.Next++
				}
				g.largestTime = 1e9
				g.noteRecords(batch, 0, end, 1024)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/record")
		})
	}
}
