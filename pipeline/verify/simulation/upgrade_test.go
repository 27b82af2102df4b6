package simulation

import (
	"testing"

	"github.com/aggrun/aggrun/internal/tools/testsize"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

const (
	upgradeWarned = "schedules in which a window that the older release has begun carries a warning"
	upgradeClean  = "schedules in which such windows are recomputed in full, and carry none"
	upgradeUndone = "schedules in which the older release takes over again"
)

// TestUpgrades plays the schedules of TestMixes and TestMixesWithQueries during a rolling upgrade from a release that has
// no warnings.
func TestUpgrades(t *testing.T) {
	report := newReport(t)
	seeds.Run(t, seeds.Kind{
		Count: testsize.Rounds(15, 300),
		Stored: []uint64{
			1244, 3188, 3718, 3929, 4335, 6271, // the older release had dropped the warnings of a recent start
			3775,            // a snapshot had records that the log had lost, and the windows passed for recomputed
			3699,            // after a resume from the sink, a duplicate of a removed record counted without a warning
			261, 1908, 2023, // the older release has left no trace of a loss
			3152, 7686, // the judge took a record from the future for usable, because the registry had learned its schema
			517,           // the judge did not count the warning of the upgrade for a bad record that may have replaced a sample
			12511,         // the judge counted a repeat by a spec that had never committed
			17563,         // the judge took a rollup without final windows for new, because its committed topics were recreated
			14855,         // a rollup that was added to the older release's commit on a recreated topic had no warning
			2026123100085, // the judge took a record from the future for an original, although the start had left it out
			2026123101921, // the judge forgot which records a shard skips, when its topic was recreated while it caught up
		},
		Events: seeds.From(300, upgradeWarned, upgradeClean, upgradeUndone),
		Play: func(run *seeds.Schedule) error {
			w := worldOf(run, drawUpgrade)
			err := report.verdict(run, w)
			w.countUpgrade(run.Counts)
			return err
		},
	})
}

func drawUpgrade(seed uint64) *script {
	d := newDice(seed, 120)
	var q *queries
	if d.chance(30) {
		q = &queries{dice: newDice(seed, 110)}
	}
	s := drawMixed(seed, q)
	s.drawUpgrade(d)
	return s
}

// drawUpgrade makes the processes begin with the older release. Some schedules go back to it for a while.
func (s *script) drawUpgrade(d dice) {
	longest := 20 * sec
	if s.untilEnd {
		longest /= 10 // These runs are short.
	}
	u := &upgrade{gap: d.between(0, longest/3)}
	at := s.t0
	for range pick(d, 1, 1, 3) {
		at += d.between(longest/10, longest)
		u.changes = append(u.changes, at)
	}
	s.upgrade = u
	s.quiet = max(s.quiet, at+int64(len(s.lives))*u.gap)
}

func (w *world) countUpgrade(counts map[string]int) {
	if w.script.upgrade.wasUndone {
		counts[upgradeUndone]++
	}
	carried, _ := w.figures.warnings()
	switch {
	case carried.Has(stream.BegunByOlderRelease):
		counts[upgradeWarned]++
	case w.figures.results[resultKind{isExact: true}] > 0 && w.hasUpgraded():
		counts[upgradeClean]++
	}
}

// hasUpgraded reports whether a worker has continued from a commit of the older release.
func (w *world) hasUpgraded() bool {
	for _, starts := range w.starts {
		for _, start := range starts {
			if start.afterOlderRelease {
				return true
			}
		}
	}
	return false
}
