package simulation

import (
	"io"
	"os"
	"strconv"
	"testing"

	"github.com/aggrun/aggrun/internal/testsize"
)

func TestSnapshots(t *testing.T) {
	first, _ := strconv.ParseUint(os.Getenv("AGGRUN_FIRST_SEED"), 10, 64)
	n, trace := testsize.Seeds(30, 300), io.Writer(nil)
	if seed, err := strconv.ParseUint(os.Getenv("AGGRUN_SEED"), 10, 64); err == nil {
		first, n, trace = seed, 1, os.Stdout
	}
	var all snapshotting
	for seed := first; seed < first+uint64(n); seed++ {
		s := draw(seed)
		s.drawSnapshots(newDice(seed, 40))
		w := newWorld(s, seed, trace)
		if w.play(); len(w.judge.violations) > 0 {
			t.Fatalf("seed %d: %v", seed, w.judge.violations)
		}
		all.restored += s.snapshots.restored
		all.unusable += s.snapshots.unusable
		all.beyondLog += s.snapshots.beyondLog
	}
	t.Logf("%d schedules: %d restores, %d of them of records that were gone; %d fallbacks to replay", n, all.restored, all.beyondLog, all.unusable)
	if n > 20 && min(all.restored, all.unusable, all.beyondLog) == 0 {
		t.Error("the schedules miss one of these")
	}
}
