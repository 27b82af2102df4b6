package backfill

import (
	"math/rand/v2"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// A floor is never after a record that is still to come, and at the end of a batch it is the earliest of them.
func TestFloors(t *testing.T) {
	for seed := range uint64(200) {
		random := rand.New(rand.NewPCG(seed, 0))
		l := &scannedPartition{windows: &windowRange{startTime: 20, endTime: 80}}
		times, cuts := make([]int64, 100), map[int]bool{}
		for from := 0; from < len(times); {
			var b stream.Batch
			for cuts[from] = true; from < len(times) && (len(b.Times) == 0 || random.IntN(5) > 0); from++ {
				times[from] = int64(from + random.IntN(10))
				if random.IntN(30) == 0 {
					times[from] = random.Int64N(100)
				}
				b.Offsets, b.Times = append(b.Offsets, int64(from)), append(b.Times, times[from])
			}
			l.noteBatch(&b)
		}
		earliest := l.windows.endTime
		for offset := len(times) - 1; offset >= 0; offset-- {
			if l.windows.holdsTime(times[offset]) {
				earliest = min(earliest, times[offset])
				if int64(offset) < l.offsets.From || int64(offset) >= l.offsets.To {
					t.Fatalf("seed %d: offset %d is not in %v", seed, offset, l.offsets)
				}
			}
			if got := l.floorAt(int64(offset)); got > earliest || cuts[offset] && got != earliest {
				t.Fatalf("seed %d: the floor at offset %d is %d, and the earliest record %d", seed, offset, got, earliest)
			}
		}
	}
}
