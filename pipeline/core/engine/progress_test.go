package engine

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// fetched reads a batch of records of one partition, which was fetched at a time, s. The
// partition ended there, or a thousand records later.
func (pr *progress) fetched(at float64, atEnd bool, times ...float64) {
	b := &stream.Batch{Next: pr.latestEnd.Stable + int64(len(times))}
	for i, t := range times {
		b.Offsets, b.Times = append(b.Offsets, pr.latestEnd.Stable+int64(i)), append(b.Times, int64(t*1e9))
		pr.largestTime = max(pr.largestTime, int64(t*1e9))
	}
	end := stream.End{Stable: b.Next, High: b.Next, Asked: int64(at * 1e9)}
	if !atEnd {
		end.High += 1000
	}
	pr.noteRecords(b, 0, end, 64)
}

func begun() *progress {
	return &progress{largestTime: stream.None, watermark: stream.None, caughtUpAt: stream.None, targetEnd: stream.End{Asked: stream.None}}
}

func (pr *progress) reaches(t *testing.T, what string, seconds float64) {
	t.Helper()
	if want := int64(seconds * 1e9); pr.watermark != want {
		t.Errorf("%s: the watermark is %.3f s, want %.3f", what, float64(pr.watermark)/1e9, seconds)
	}
}

// Live, the watermark is the largest event time, but not ahead of the clock.
func TestWatermarkLive(t *testing.T) {
	pr := begun()
	pr.fetched(100, true, 99.9)
	pr.reaches(t, "one record", 99.9)
	pr.fetched(101, true, 160, 100.9)
	pr.reaches(t, "one is a minute ahead", 101)
	pr.noteEnd(stream.End{Stable: pr.latestEnd.Stable, High: pr.latestEnd.Stable, Asked: 103e9}, pr.latestEnd.Stable)
	pr.reaches(t, "time goes on without records", 103)
	pr.noteEnd(stream.End{Stable: pr.latestEnd.Stable, High: pr.latestEnd.Stable, Asked: 170e9}, pr.latestEnd.Stable)
	pr.reaches(t, "no further than the largest", 160)
	pr.noteEnd(stream.End{Stable: 0, High: pr.latestEnd.Stable + 5, Asked: 180e9}, pr.latestEnd.Stable)
	pr.reaches(t, "there is more to read", 160)
}

// The watermark waits for records that always come late, even if another clock is ahead.
func TestWatermarkLate(t *testing.T) {
	pr := begun()
	for s := 100.0; s < 200; s++ {
		pr.fetched(s, true, s-30.5, s-30.4, s+240)
	}
	pr.reaches(t, "behind by 30 s", 199-30)
	next := &progress{largestTime: pr.largestTime, watermark: stream.None, caughtUpAt: stream.None, usualDelay: pr.usualDelay, restoredDelay: pr.usualDelay}
	next.fetched(300, true, 269.5, 540)
	next.fetched(301, true, 541)
	next.reaches(t, "after a restart", 301-30)
}

// Producers whose clocks were never set do not hold up those with a right clock, however many
// they are.
func TestWatermarkBesideClocksThatWereNeverSet(t *testing.T) {
	pr := begun()
	for s := 1e9; s < 1e9+100; s++ {
		pr.fetched(s, true, s-1e9, s-1e9, s)
	}
	pr.reaches(t, "two of three at 1970", 1e9+99)
}

// In a backlog, three quarters of the last records are at or after the watermark, in whatever
// order the producers write. There is no watermark before there are enough records.
func TestWatermarkBacklog(t *testing.T) {
	for turn := range 9 {
		pr, r := begun(), rand.New(rand.NewPCG(uint64(turn), 1))
		for s := range 500 {
			at := float64(s)
			if turn == 0 && r.IntN(2) == 0 || turn > 0 && s%(turn+1) == 0 {
				at += 300
			}
			if pr.fetched(1e6, false, at); s < 63 && pr.watermark != stream.None {
				t.Fatalf("turn %d: a watermark after %d records", turn, s+1)
			}
			if pr.watermark > int64(s)*1e9 {
				t.Fatalf("turn %d: the watermark is %d s at %d s", turn, pr.watermark/1e9, s)
			}
		}
		if behind := 499 - pr.watermark/1e9; behind > 64 {
			t.Errorf("turn %d: the watermark is %d records behind", turn, behind)
		}
	}
}

// One large batch is enough for a watermark.
func TestWatermarkOfOnePiece(t *testing.T) {
	for first := range int64(1000) {
		pr, b := begun(), &stream.Batch{Next: first*977 + 1024}
		for i := range int64(1024) {
			b.Offsets, b.Times = append(b.Offsets, first*977+i), append(b.Times, i*1e9)
		}
		pr.largestTime = 1023e9
		pr.noteRecords(b, 0, stream.End{High: 1 << 60, Asked: 1e18}, 1024)
		if at := pr.watermark / 1e9; at < 200 || at > 320 {
			t.Fatalf("from offset %d: the watermark is %d s", b.Offsets[0], at)
		}
	}
}

// If transactions overlap, it is only known later up to which time the partition was read.
func TestWatermarkOfTransactions(t *testing.T) {
	pr := begun()
	for s := int64(100); s < 110; s++ { // a record a second, readable after two
		end := stream.End{Stable: s - 2, High: s, Asked: s * 1e9}
		pr.largestTime = (s + 100) * 1e9
		pr.noteRecords(&stream.Batch{Next: s - 2, Offsets: []int64{s - 3}, Times: []int64{(s + 100) * 1e9}}, 0, end, 1024)
	}
	pr.reaches(t, "open transactions", 106)
}

// The cost of the watermark of a backlog, by the number of records in a batch, ns a record.
func BenchmarkWatermark(b *testing.B) {
	for _, rows := range []int{10, 100, 4096} {
		b.Run(fmt.Sprint(rows), func(b *testing.B) {
			pr, batch := begun(), &stream.Batch{Offsets: make([]int64, rows), Times: make([]int64, rows)}
			end := stream.End{High: 1 << 60, Asked: 1e18}
			b.ReportAllocs()
			for b.Loop() {
				for i := range batch.Offsets {
					batch.Offsets[i], batch.Times[i] = batch.Next, batch.Next*7919%1e9
					batch.Next++
				}
				pr.largestTime = 1e9
				pr.noteRecords(batch, 0, end, 1024)
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/record")
		})
	}
}
