package months

import (
	"math/rand/v2"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has rolling upgrades, in which the pipeline moves between this release and one that keeps no warnings.
//
// Release 0.5.0 computes the same numbers, and drops the sections of a checkpoint that it does not know. So the worker
// here stays the same, and the broker takes the warnings out of its commits for some days. Changes and mishaps go on
// meanwhile, and the next start has to make up for the warnings that they would have given.

const olderReleaseRuns = "an older release takes over"

// drawUpgrades lets an older release run now and then in a quarter of the schedules.
func (f *features) drawUpgrades(seed uint64) {
	f.upgradeDice = dice{rand.New(rand.NewPCG(seed, 27))}
	f.upgrades = f.upgradeDice.oneIn(4) && mayDraw(seed, withUpgrades)
}

// switchRelease sometimes replaces the worker by one of the other release.
func (o *operator) switchRelease() {
	odds := 20
	if o.runsOlderRelease {
		odds = 3
	}
	if !o.features.upgrades || !o.features.upgradeDice.oneIn(odds) {
		return
	}
	o.runsOlderRelease = !o.runsOlderRelease
	o.running = nil
	if o.runsOlderRelease {
		o.count(olderReleaseRuns)
	}
}

// withoutWarnings returns the metadata that the older release would have committed.
func withoutWarnings(metadata string, offset int64) string {
	k, _ := checkpoint.DecodeCheckpoint(metadata, offset) // A worker has just encoded it.
	rollups := k.Rollups()
	k.Sections[checkpoint.SectionWarnings] = ""
	if len(rollups) == 0 {
		return k.Encode(offset)
	}
	sizes := []checkpoint.Nested{{Metadata: k.Encode(offset)}}
	for _, rollup := range rollups {
		rollup.Metadata = withoutWarnings(rollup.Metadata, offset)
		sizes = append(sizes, rollup)
	}
	return checkpoint.Nest(sizes, offset)
}

// hasCommitOfOlderRelease reports whether the group has a commit that the older release has made.
func (b *broker) hasCommitOfOlderRelease() bool {
	for _, c := range b.commits {
		if c.Metadata != "" && b.byOlderRelease[c.Metadata] {
			return true
		}
	}
	return false
}

// store makes the group remember an offset.
func (b *broker) store(id stream.Partition, offset int64, metadata string) {
	if b.runsOlderRelease {
		metadata = withoutWarnings(metadata, offset)
		b.byOlderRelease[metadata] = true
		b.judge.warningsDropped = true
	}
	b.commits[id] = checkpoint.Committed{Offset: offset, Metadata: metadata}
}
