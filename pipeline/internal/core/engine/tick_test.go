package engine

import (
	"math"
	"testing"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// In a long window, max_future stays exact to the minute, and a replay refuses the same records.
func TestTicksAreRaisedInPlace(t *testing.T) {
	const start, hour, days = 1_700_000_040e9, 60 * checkpoint.Minute, 31
	p := &partition{replay: replayState{leastRefusedTime: math.MaxInt64}}
	refused := map[int64]int64{} // event times, by offset
	for m := range int64(days * 24 * 60) {
		now := start + m*checkpoint.Minute
		p.updateTick(m, now, hour, true)
		limit, _ := p.timeLimit(m, hour)
		if limit != now+hour {
			t.Fatalf("minute %d: the limit is %d ns too late", m, limit-now-hour)
		}
		if m%(7*24*60) == 9 {
			refused[m] = now + 2*hour
			p.noteRefusedTimes(m, []int64{now, refused[m], now + 1000*hour}, limit)
		}
	}
	for offset, at := range refused {
		if limit, _ := p.timeLimit(offset, hour); at <= limit {
			t.Errorf("a replay takes the record at %d", offset)
		}
	}
	if len(p.replay.ticks) != len(refused)+1 {
		t.Errorf("%d ticks for %d refusals", len(p.replay.ticks), len(refused))
	}
}

// If a partition has to be replayed from a week ago, the ticks of all its minutes still fit into
// the metadata.
func TestTicksFitTheMetadata(t *testing.T) {
	p := &partition{offsets: offsets{applied: 1 << 40}}
	for m := range int64(7 * 24 * 60) {
		p.updateTick(m*1_000_000, 1_700_000_000e9+m*checkpoint.Minute, 0, false)
	}
	c := checkpoint.Checkpoint{Largest: 1_700_000_000e9, Closed: 1_700_000_000e9, Skipped: stream.None, Forgotten: stream.None, Ticks: p.replay.ticks}
	if n := len(c.Encode(p.offsets.applied)); n > checkpoint.MaxMetadata {
		t.Errorf("%d ticks take %d bytes, more than %d", len(p.replay.ticks), n, checkpoint.MaxMetadata)
	}
}
