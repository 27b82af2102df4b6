package checkpoint

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A size that is taken over reads again from offset 10. The rollup refused offset 5 for the schema id 8 and offset 20 for
// the id 7, so the first size has to refuse the second of these too.
func TestSizeThatReadsAgainLearnsTheRefusalsOfTheOthers(t *testing.T) {
	refused := []Unknown{{Schema: 7, Last: 20}, {Schema: 8, Last: 5}}
	pos := Position{
		Takeover:   &Takeover{},
		Checkpoint: Checkpoint{Replay: 10, Forgotten: stream.None},
		Rollups:    []Position{{Checkpoint: Checkpoint{Unknown: refused, Forgotten: stream.None}}},
	}
	pos.shareRefusals()
	if got, want := pos.Checkpoint.Unknown, refused[:1]; !slices.Equal(got, want) {
		t.Errorf("the first size refuses %v, want %v", got, want)
	}
}
