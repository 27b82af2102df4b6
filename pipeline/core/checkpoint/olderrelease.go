package checkpoint

import (
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/warned"
	"github.com/aggrun/aggrun/spec"
)

// This file warns of the windows that were open under a release which kept no warnings, such as 0.5.0. In a rolling
// upgrade, such a release also drops the warnings that this one has stored. So nobody knows what has happened to these
// windows, unless the replay reads every record that they can have, and no earlier start can have left them in doubt:
//
//	what the commit shows                                    windows with the warning
//	windows were skipped, or the basis has changed, ever     those that begin before the upgrade
//	the pipeline has sessions, counters or gauges            the same
//	the log has lost records                                 the same, unless its first records are convincing
//	the replay may begin after a record of open windows      those that have begun
//	none of these                                            none
//
// A rollup that is added to such a commit, or while its windows are open, gets the warning only if the basis has changed.
//
// Times are in nanoseconds, and None is less than every real time.

// warnOfOlderRelease gives BegunByOlderRelease to some positions, whose commits are from such a release.
// committedThrough has the time of each shard.
func (r Rules) warnOfOlderRelease(
	positions []*Position, committedThrough map[string]int64, bounds map[stream.Partition]Bounds, o Origin, log Log,
) error {
	byFirstOpenTime := map[int64][]*Position{}
	for _, pos := range positions {
		finalThrough := committedThrough[r.Shard(pos.Partition)]
		if r.mayHaveHadDoubts(pos.commit) {
			clock := o.latestClock(bounds[pos.Partition])
			r.warnBefore(pos, stream.BegunByOlderRelease, max(clock, r.begunBefore(pos, finalThrough, clock)))
		} else if !pos.readsAllAgain {
			firstOpenTime := r.firstOpenTime(finalThrough)
			byFirstOpenTime[firstOpenTime] = append(byFirstOpenTime[firstOpenTime], pos)
		}
	}

	var losses []loss
	for firstOpenTime, some := range byFirstOpenTime {
		firstOffsets, err := r.searchEventTime(partitionsOf(some), max(firstOpenTime, 0), bounds, log)
		if err != nil {
			return err
		}
		for _, pos := range some {
			p := pos.Partition
			clock := o.latestClock(bounds[p])
			leavesRecordsUnread := pos.Snapshot != nil || firstOffsets[p] < pos.Checkpoint.Replay
			if leavesRecordsUnread {
				r.warnBefore(pos, stream.BegunByOlderRelease, r.begunBefore(pos, committedThrough[r.Shard(p)], clock))
			}
			if bounds[p].Start > 0 { // The partition may have joined its shard on an estimate.
				losses = append(losses, loss{Partition: p, before: clock, firstNeeded: firstOffsets[p]})
			}
		}
	}
	doubtfulBefore, err := r.doubtfulBefore(losses, bounds, o, log)
	for _, pos := range positions {
		if before, ok := doubtfulBefore[pos.Partition]; ok {
			r.warnBefore(pos, stream.BegunByOlderRelease, before)
		}
	}
	return err
}

// warnOfAddedToOlderRelease warns a rollup that is added to the commit of such a release, and so inherits no warnings. It
// reads its records anew, but those of a recreated topic are gone.
func (r Rules) warnOfAddedToOlderRelease(pos *Position, clock int64) {
	k := r.addedTo[pos.Partition]
	if k == nil {
		return
	}
	if _, known := k.Warned(); !known && k.mayFollowEarlierTopic() {
		r.warnBefore(pos, stream.BegunByOlderRelease, max(clock, warned.Later(k.Largest, 1)))
	}
}

// mayFollowEarlierTopic reports whether the topic may have been recreated under such a release. Only a change of the basis
// hints at that.
func (c *Checkpoint) mayFollowEarlierTopic() bool { return c.Basis().Since != stream.None }

// mayHaveHadDoubts reports whether an earlier start may have given a commit warnings. A start that skips windows or
// changes the basis leaves the windows up to its own moment in doubt, and the commit does not say when that was. Sessions
// store no basis, and their replay does not tell which records were late. Series can lose samples under the same basis.
func (r Rules) mayHaveHadDoubts(k *foundCommit) bool {
	hasSkippedOrChanged := k.Skipped != stream.None || k.Basis().Since != stream.None
	return hasSkippedOrChanged || r.Kind == spec.KindSessions || r.Carry.Mark != 0
}
