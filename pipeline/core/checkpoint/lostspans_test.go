package checkpoint_test

import (
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
)

func TestLostSpans(t *testing.T) {
	const closed = 20
	for name, c := range map[string]struct {
		ends    []int64 // of the spans that the topic has
		skipped int64
		want    bool
	}{
		"the last written span is there": {[]int64{closed, 60}, stream.None, false},
		"only later spans are there":     {[]int64{60}, stream.None, true},
		"no span is there":               {nil, stream.None, true},
		"no span was written":            {[]int64{60}, closed, false},
	} {
		ledger := spans.NewLedger(spans.Rules{Wait: 10}, 1, closed)
		for _, end := range c.ends {
			ledger.Take(spans.News{Declared: []spans.Declared{{Stamp: end, Span: &stream.Span{Start: end - 5, End: end}}}}, 100, stream.None)
		}
		positions := []checkpoint.Position{{Committed: true, Checkpoint: checkpoint.Checkpoint{CommittedThrough: closed, Skipped: c.skipped}}}
		if got := checkpoint.LostSpans(positions, ledger, closed); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
