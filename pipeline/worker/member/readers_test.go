package member

import (
	"math"
	"testing"

	"github.com/aggrun/aggrun/spec"
)

func TestReadersFollowCoresBacklogAndMemory(t *testing.T) {
	const plenty = math.MaxInt64
	for _, c := range []struct {
		format         spec.Format
		behind, memory int64
		cores, want    int
	}{
		{spec.FormatAvro, 1e9, plenty, 8, 2},
		{spec.FormatAvro, backlog - 1, plenty, 8, 1},
		{spec.FormatJSON, 1e9, plenty, 8, 8},
		{spec.FormatJSON, 1e9, plenty, 1, 2},
		{spec.FormatJSON, 1e9, plenty, 96, maxReaders},
		{spec.FormatInflux, 2 * backlog, plenty, 8, 3},
		{spec.FormatOTLP, 5000, plenty, 8, 8},
		{spec.FormatOTLP, 5000, 256 << 20, 8, 3},
		{spec.FormatOTLP, 1e9, 1 << 30, 16, 9},
		{spec.FormatAvro, 1e9, littleMemory, 8, 2},
		{spec.FormatJSON, 1e9, littleMemory - 1, 8, 1},
	} {
		if got := readersFor([]spec.Source{{Format: c.format}}, c.behind, c.cores, c.memory); got != c.want {
			t.Errorf("%+v: %d readers", c, got)
		}
	}
}
