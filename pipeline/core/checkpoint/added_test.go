package checkpoint

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

func TestAddedRollupFollowsItsSink(t *testing.T) {
	const second = int64(1e9)
	a := addition{
		Rules:     Rules{Windows: stream.Windows{Size: 10 * second, Advance: 10 * second}, Sink: func(string) string { return "out" }},
		firstSize: map[stream.Partition]Checkpoint{{Topic: "in"}: {CommittedThrough: 1005 * second}},
	}
	for written, want := range map[int64][]int64{
		10:   {1000 * second}, // too long ago
		980:  {980 * second, 1000 * second},
		1020: {1020 * second}, // a pipeline of its own was further
	} {
		if got := a.candidates(Origin{Written: map[string]int64{"out": written * second}}); !slices.Equal(got, want) {
			t.Errorf("with results up to %d s, it begins after %d, want %d", written, got, want)
		}
	}
}
