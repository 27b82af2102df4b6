package engine

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// The advice about grace covers nine of ten late records, whatever was counted in which commit.
func TestGraceOfLateRecords(t *testing.T) {
	for name, c := range map[string]struct {
		missed []time.Duration // how much more grace each record would have needed
		want   time.Duration   // 0: no grace helps
	}{
		"a little":             {[]time.Duration{time.Millisecond}, 125 * time.Millisecond},
		"exactly":              {[]time.Duration{time.Second}, time.Second},
		"one of ten is older":  {[]time.Duration{1, 1, 1, 1, 1, 1, 1, 1, 1, time.Hour}, 125 * time.Millisecond},
		"two of ten are older": {[]time.Duration{1, 1, 1, 1, 1, 1, 1, 1, 3 * time.Second, 3 * time.Second}, 4 * time.Second},
		"years":                {[]time.Duration{20_000 * time.Hour}, 0},
	} {
		var all Losses
		for i, missed := range c.missed {
			p := &partition{}
			p.recordLoss(Late, 1, 1, stream.DeadLetter{Offset: int64(i), Record: "not kept"}).noteGraceNeeded(1, int64(missed))
			all.Add(p.uncommitted.losses)
		}
		l := &all[Late]
		if got := time.Duration(l.Grace()); got != c.want || l.Records != int64(len(c.missed)) || l.Example.Record != nil || l.Example.Offset != l.Records-1 {
			t.Errorf("%s: %v, want %v; %+v", name, got, c.want, l)
		}
	}
}
