package stages

import (
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// The simulated schedules are too short for blocks of several results, and for a Track that has to drop marks.
func TestLongBacklog(t *testing.T) {
	const length = 5 * maxWaiting
	random := rand.New(rand.NewPCG(1, 2))
	times := make([]int64, length)
	for offset := range times {
		times[offset] = int64(offset) - random.Int64N(100)
	}
	earliestFrom := slices.Concat(times, []int64{length})
	for offset, eventTime := range slices.Backward(times) {
		earliestFrom[offset] = min(eventTime, earliestFrom[offset+1])
	}

	backlog := NewBacklog(0, stream.None, Mark{Offset: length, Progress: Busy(length)})
	for offset, eventTime := range times {
		backlog.Add(int64(offset), eventTime)
	}
	var ofViews []Mark
	for offset, earliest := range earliestFrom {
		ofViews = append(ofViews, Mark{Offset: int64(offset), Progress: Busy(earliest)})
	}

	for name, marks := range map[string][]Mark{"read ahead": backlog.Marks(), "a view at each offset": ofViews} {
		var track Track
		for _, mark := range marks {
			track.Add(mark)
		}
		for offset, earliest := range earliestFrom {
			track.Advance(int64(offset))
			watermark := track.Progress(int64(offset)).Reached
			if watermark > earliest || watermark < earliest-length/50 {
				t.Fatalf("%s: the watermark at offset %d is %d, and the earliest result to come has %d", name, offset, watermark, earliest)
			}
		}
	}
}

func TestBacklogClosesWindowsOnlyAfterUnknownRecords(t *testing.T) {
	backlog := NewBacklog(0, stream.None, Mark{Offset: 4, Progress: Busy(40)})
	backlog.Add(0, 5)
	backlog.AddUnknown(1)
	backlog.Add(2, 20)
	backlog.Add(3, 30)
	var track Track
	for _, mark := range backlog.Marks() {
		track.Add(mark)
	}
	for offset, want := range []int64{stream.None, stream.None, 20, 30, 40} {
		track.Advance(int64(offset))
		if got := track.Progress(int64(offset)).Reached; got != want {
			t.Errorf("the watermark at offset %d is %d, want %d", offset, got, want)
		}
	}
}
