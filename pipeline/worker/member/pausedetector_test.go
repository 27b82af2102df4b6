package member

import (
	"testing"
	"time"
)

// An answer that is read after the process was frozen may have been given before.
func TestPauseDetector(t *testing.T) {
	start := time.Now()
	at := func(ms int) time.Time { return start.Add(time.Duration(ms) * time.Millisecond) }
	p := &PauseDetector{lastBeat: start}
	for ms := 0; ms <= 2000; ms += 250 {
		p.noteBeat(at(ms))
	}
	for _, c := range []struct{ beat, read, want int }{
		{2250, 2300, 2300},   // it runs
		{2250, 7250, 2250},   // it was frozen for 5 s, and has not noticed
		{7260, 7300, 2250},   // it has noticed
		{7500, 8200, 2250},   // the answer may have waited
		{8250, 8300, 8300},   // this answer is new
		{9000, 9900, 9900},   // a beat may be late
		{9950, 10100, 10100}, // and so may the next one
	} {
		p.noteBeat(at(c.beat))
		if got := p.earliestAnswer(at(c.read)); !got.Equal(at(c.want)) {
			t.Errorf("read at %d ms: answered %v, want %d ms", c.read, got.Sub(start), c.want)
		}
	}
}
