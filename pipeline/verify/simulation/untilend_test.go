package simulation

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// TestUntilEnd checks sources that end in the markers of transactions. They have to be
// read to their ends, and then the processes have to end. Every window that ends by the
// largest event time less grace has to be emitted.
func TestUntilEnd(t *testing.T) {
	for seed := range uint64(testsize.Rounds(20, 200)) {
		s := transactional(seed)
		w := newWorld(s, seed, nil)
		w.play()
		if len(w.judge.violations) > 0 {
			t.Fatalf("seed %d: %v", seed, w.judge.violations)
		}
		if w.reached[untilEnd] != len(w.processes) {
			t.Fatalf("seed %d: %d of %d processes ended", seed, w.reached[untilEnd], len(w.processes))
		}
		for _, l := range w.judge.ledgers {
			for _, b := range l.books {
				if b.done != int64(len(b.entries)) {
					t.Errorf("seed %d: %v is read to %d of %d", seed, b.id, b.done, len(b.entries))
				}
				for _, left := range l.windows {
					if left.start+w.judge.size() <= w.judge.less(b.largest) {
						t.Errorf("seed %d: window %s is still open", seed, w.clockTime(left.start))
					}
				}
			}
		}
	}
}

// transactional returns a schedule whose sources are written only in transactions, and
// before the first of two processes starts.
func transactional(seed uint64) *script {
	d := newDice(seed, 4)
	s := &script{t0: 1_700_000_000 * sec, polls: pick(d, 3, 20, 200), doze: 300 * ms, tidy: true, untilEnd: true}
	s.drawSpec(d)
	s.drawLanguage(newDice(seed, 5))
	s.spec.Start.Kind = "earliest"
	for i := range int32(1 + d.IntN(4)) {
		src := &source{id: stream.Partition{Topic: "t0", ID: i}}
		s.write(d, src, feed{from: s.t0 - 60*sec, until: s.t0 - 10*sec, gap: sec, disorder: int64(s.spec.Window.Grace), transactional: true})
		p := &producer{dice: d, s: s, to: src}
		p.open = transaction{is: true, first: len(src.entries)}
		src.holds = append(src.holds, hold{offset: int64(len(src.entries)), from: never, until: never})
		p.mark(s.t0 - 2*sec)
		s.sources = append(s.sources, src)
	}
	for range 2 {
		s.lives = append(s.lives, life{start: s.t0 + d.between(0, 3*sec), leave: never})
	}
	s.settleQuiet()
	return s
}

// TestNights checks runs with --close-open, night after night, while one producer's clock
// is ahead. No record of a right clock may be lost, and every window has to be written in
// the end. The producers write all the time. The last run comes when all windows have
// ended.
func TestNights(t *testing.T) {
	for seed := range uint64(testsize.Rounds(10, 100)) {
		s := nights(seed)
		w := newWorld(s, seed, nil)
		w.play()
		if len(w.judge.violations) > 0 {
			t.Fatalf("seed %d: %v", seed, w.judge.violations)
		}
		if w.reached[untilEnd] != len(w.processes) {
			t.Fatalf("seed %d: %d of %d processes ended", seed, w.reached[untilEnd], len(w.processes))
		}
		if w.late > 0 {
			t.Fatalf("seed %d: %d records are late", seed, w.late)
		}
		for _, l := range w.judge.ledgers {
			if len(l.windows) > 0 {
				t.Fatalf("seed %d: %d windows are still open", seed, len(l.windows))
			}
		}
	}
}

// nights returns a schedule of five runs, a minute apart, by one or two workers, and a
// last run.
func nights(seed uint64) *script {
	const apart, ahead = 60 * sec, 240 * sec
	d := newDice(seed, 4)
	s := &script{t0: 1_700_000_000*sec + d.between(0, 60*sec), polls: pick(d, 50, 200), doze: 300 * ms, tidy: true, untilEnd: true, closeOpen: true}
	s.drawSpec(d)
	s.spec.Start.Kind, s.spec.MaxFuture = "earliest", 300e9
	s.spec.Window.Grace = pick[time.Duration](d, 1, 1, 3) * time.Second
	s.clocks, s.devices = newDice(seed, 20), make([]device, 4)
	s.devices[0].skew = ahead
	for i := range int32(1 + d.IntN(3)) {
		src := &source{id: stream.Partition{Topic: "t0", ID: i}}
		s.write(d, src, feed{from: s.t0 - apart, until: s.t0 + 5*apart, gap: pick(d, 200*ms, sec, 5*sec)})
		s.sources = append(s.sources, src)
	}
	workers := 1 + d.IntN(2)
	for night := range int64(6) {
		at := s.t0 + night*apart
		if night == 5 {
			at += ahead + 30*sec
		}
		for range workers {
			s.lives = append(s.lives, life{start: at + d.between(0, 3*sec), leave: never})
		}
	}
	s.settleQuiet()
	return s
}
