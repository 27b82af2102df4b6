package simulation

import (
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

const (
	snapshotRestored  = "a snapshot is restored"
	snapshotBeyondLog = "a snapshot is restored whose records are gone"
	snapshotUnusable  = "a snapshot is unusable, so its records are replayed"
)

// TestSnapshots plays schedules in which open windows are saved to the state topic.
func TestSnapshots(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(30, 300),
		Stored: []uint64{
			1362, 1518, 3414, 4848,
			6365, 12267, 12467, // a larger min_sample_size continued a snapshot that lacked first values
		},
		Events: seeds.From(21, snapshotRestored, snapshotBeyondLog, snapshotUnusable),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawSnapshots)
			s := w.script
			err := report.verdict(run, w)
			run.Counts[snapshotRestored] += s.snapshots.restored
			run.Counts[snapshotBeyondLog] += s.snapshots.beyondLog
			run.Counts[snapshotUnusable] += s.snapshots.unusable
			return err
		},
	})
}

// drawSnapshots returns the schedule of a seed with snapshots.
func drawSnapshots(seed uint64) *script {
	s := draw(seed)
	s.drawSnapshots(newDice(seed, 40))
	return s
}
