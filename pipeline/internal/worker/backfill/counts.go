package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps a result from being replaced by one with fewer records, where the lower count shows that the source
// has lost records.
//
// A log does not always reveal that records are gone: a topic can be purged, and a truncated one can begin with a batch
// of old records. The count of a result's last version is a second line of defence, with a rule for each kind of run:
//
//   - A revision run (the mode revising) computes windows again after late records, which only add rows. So if it finds
//     a group with fewer records, or no longer finds the group, the source has changed, and the run leaves the whole
//     window alone. reviseedits.go adds rules for windows from before an edit of a lookup table.
//   - A backfill with --overwrite may lower counts on purpose, for example with a new where. It keeps the existing
//     result in the first complete window of a truncated log, because only an estimate says that this window is
//     complete. It also keeps it if a backfill or a revision run of the same spec has counted more records. totals.go
//     adds a rule for whole windows.
//
// For example, a busy log seems to be complete from 10:00. A backfill with a new where finds 45 records in the hour from
// 10:00, and 50 in the hour from 11:00, while the sink has 60 for each.
// The first hour keeps its result, and the second is replaced.
//
// An updates topic is the companion of a sink that gets every version of a result. A shard is the set of partitions
// that are aggregated together. The scan is the first reading of the source. Times are nanoseconds since the epoch.

// findHarmful sets c.wouldHarm, which says for each result of a commit whether the rules above keep it from being
// written. A backfill with --only-missing replaces nothing, but it must not count records twice (conflicts.go).
func (c *Client) findHarmful(commit *engine.Commit) {
	c.inheritFormers(commit)
	c.wouldHarm = append(c.wouldHarm[:0], make([]bool, len(commit.Results))...)
	c.isWorse = append(c.isWorse[:0], make([]bool, len(commit.Results))...)
	c.editHarms = append(c.editHarms[:0], make([]editHarm, len(commit.Results))...)
	overwrites := c.job.request.Mode == Overwrite
	for first := 0; first < len(commit.Results); {
		window := leadingWindow(commit.Results[first:])
		hasLeftovers := c.job.hasLeftoverInputs(&window[0]) // These would count twice (stageleftovers.go).
		harm := c.harmOfEdit(window)
		keepsWindow := !hasLeftovers && (harm != noEditHarm || c.isHarmfulWindow(window))
		keepsRanks := overwrites && c.keepsRanks(window)
		for i := range window {
			c.editHarms[first+i] = harm
			keepsResult := overwrites && c.isHarmfulResult(&window[i])
			c.wouldHarm[first+i] = keepsWindow || keepsResult || keepsRanks || hasLeftovers
			// The message about totals advises --complete-from, which does not override the rule for the same spec.
			c.isWorse[first+i] = overwrites && keepsWindow && !c.sameSpecCountedMore(&window[i])
		}
		first += len(window)
	}
}

// isHarmfulWindow reports whether the run leaves a whole window alone.
func (c *Client) isHarmfulWindow(window []stream.Result) bool {
	switch c.job.request.Mode {
	case revising:
		if c.needsWithdrawal(window) {
			return true
		}
		return c.hasLostRecords(window)
	case OnlyMissing:
		return c.conflicts.hasConflict(c.job, window, &c.inSink)
	case Overwrite:
		return c.isWorseWindow(window)
	default:
		return false
	}
}

// isHarmfulResult reports whether a backfill with --overwrite keeps the existing version of a single result.
func (c *Client) isHarmfulResult(r *stream.Result) bool {
	if len(c.formers.byID) > 0 && c.inSink.of(c.job.sinkID(r)).isOfFormerShard {
		return c.isHarmfulToFormer(r)
	}
	if c.sameSpecCountedMore(r) {
		return true
	}
	return c.job.isInFirstWindow(r) && (c.hasFewerRecords(r) || c.isNewWinner(r))
}

// leadingWindow returns the results at the beginning of a list that have the same window, topic and shard as the first.
// A commit has all results of a window next to each other. The list must not be empty.
func leadingWindow(results []stream.Result) []stream.Result {
	first := &results[0]
	isInWindow := func(r *stream.Result) bool {
		return r.Start == first.Start && r.End == first.End && r.Sink == first.Sink && r.Shard == first.Shard
	}
	n := 1
	for n < len(results) && isInWindow(&results[n]) {
		n++
	}
	return results[:n]
}

// lastCount returns the number of records in the last complete version of a result, and whether there is such a
// version. It looks in the updates topic first, since that has the revisions. The sink is the fallback, for example
// for a window that was written before updates were turned on. A version is complete unless it is a partial result,
// which was written while the window was open. c.inSink has what the sinks had at the start of the run.
func (c *Client) lastCount(r *stream.Result) (count int64, found bool) {
	last := c.versions.lastOf(r)
	if last.isComplete() {
		return last.Count, true
	}
	existing, isInSink := c.inSink.lookUp(c.job.sinkID(r))
	return existing.Count, isInSink
}

// hasFewerRecords reports whether a result has fewer records than its last complete version.
func (c *Client) hasFewerRecords(r *stream.Result) bool {
	lastCount, found := c.lastCount(r)
	return found && r.Count < lastCount
}

// sameSpecCountedMore reports whether a result would lower the count in the sink, although an earlier backfill or
// revision shows that the spec is not the reason. Either topic may be the only one that has that version.
func (c *Client) sameSpecCountedMore(r *stream.Result) bool {
	isBetter := func(p provenance) bool { return p.Count > r.Count && c.job.isCoveredBy(r, p) }
	if former, stands := c.standingFormer(r); stands && former.hasMoved {
		return false // The two counts may be of different parts of the window.
	}
	existing := c.inSink.of(c.job.sinkID(r))
	return existing.Count > r.Count && (isBetter(existing) || isBetter(c.versions.lastOf(r).provenance))
}

// hasLostRecords reports whether the source lacks records that it once had for a window. window has the newly computed
// results of all its groups. A loss shows as a group with fewer records, or as a group that has disappeared.
func (c *Client) hasLostRecords(window []stream.Result) bool {
	if c.job.replacedRecordsIn(&window[0]) > 0 {
		// The source is the sink of another pipeline, which has replaced some of its results. The where filter may
		// leave out the new ones, so a lower count proves nothing.
		return false
	}
	for i := range window {
		if c.hasFewerRecords(&window[i]) {
			return true
		}
	}
	// If each partition is a shard, a result without the header aggrun-shard may be of a group of any other.
	return c.job.Plan.Spec.Shard != spec.ShardPartition && c.missesGroups(window)
}

// watchesFirstWindows reports whether the job applies the rule for the first complete window of a truncated log. With
// --complete-from, the user has said where the logs are complete, so there is no estimate to distrust.
func (j *Job) watchesFirstWindows() bool {
	return j.request.Mode == Overwrite && j.Known.CompleteFrom == nil
}

// watchFirstWindows prepares the scan of a shard to find the first complete window of each truncated log. ids are the
// shard's partitions, and scanFrom has the offsets at which their scan begins. live has the checkpoints of the live
// pipeline, and bounds the ends of the logs.
func (j *Job) watchFirstWindows(
	ids []stream.Partition,
	scanFrom map[stream.Partition]int64,
	live map[stream.Partition]checkpoint.Checkpoint,
	bounds map[stream.Partition]checkpoint.Bounds,
	logs checkpoint.Log,
) error {
	isTruncated := func(id stream.Partition) bool { return bounds[id].Start > 0 } // Start is the log's first offset.
	if !j.watchesFirstWindows() || !slices.ContainsFunc(ids, isTruncated) {
		return nil
	}

	// The history from the time 0 is that of the entire logs.
	entire, err := j.rules.History(ids, 0, nil, live, bounds, logs)
	if err != nil || entire.IncompleteThrough == stream.None {
		return err
	}
	completeFromTime := planner.Open(j.Plan).EarliestOpenStart(entire.IncompleteThrough)

	// complete.First has the offsets from which on records can be of a complete window.
	complete, err := j.rules.History(ids, completeFromTime, nil, live, bounds, logs)
	windows := j.partitions[ids[0]].windows // All partitions of a shard have the same windows.
	windows.firstWindowTimes = map[stream.Partition]int64{}
	for _, id := range ids {
		// If the first complete window begins before the scan does, it is not among the requested windows.
		scanReachesWindow := scanFrom[id] <= complete.First[id]
		if isTruncated(id) && scanReachesWindow {
			j.partitions[id].watchFromTime = &completeFromTime
			windows.firstWindowTimes[id] = farthestTime
		}
	}
	return err
}

// noteFirstWindow looks in the next scanned rows of a watched partition for the first one that lies in a complete
// window. That row's window is the first complete one in which the log has records. Once it is found, the watch ends.
func (j *Job) noteFirstWindow(p *scannedPartition, b *stream.Batch) {
	if p.watchFromTime == nil {
		return
	}
	// A row that is ahead of the clock has a wrong time, and says nothing about where the log begins. startedAt is
	// the clock time at which the scan began.
	row := slices.IndexFunc(b.Times, func(t int64) bool { return t >= *p.watchFromTime && t <= j.startedAt })
	if row < 0 {
		return
	}
	p.windows.firstWindowTimes[b.Partition] = b.Times[row]
	p.watchFromTime = nil
}

// isInFirstWindow reports whether a result belongs to the first complete window of a truncated log. It compares with
// Closes rather than End, because the End of a session is the time of its last record.
func (j *Job) isInFirstWindow(r *stream.Result) bool {
	return j.anyFirstWindowTime(r, func(t int64) bool { return r.Start <= t && t < r.Closes() })
}

// isInOrBeforeFirstWindow reports whether a result's window begins by the first record that a truncated log has in a
// complete window. If the estimate is wrong, all records of such a result may have been removed.
func (j *Job) isInOrBeforeFirstWindow(r *stream.Result) bool {
	return j.anyFirstWindowTime(r, func(t int64) bool { return r.Start <= t })
}

// anyFirstWindowTime reports whether, in the shard of a result, the first record that some truncated log has in a
// complete window has a time that matches.
func (j *Job) anyFirstWindowTime(r *stream.Result, matches func(eventTime int64) bool) bool {
	for _, windows := range j.rangesOf(r) {
		for _, t := range windows.firstWindowTimes {
			if matches(t) {
				return true
			}
		}
	}
	return false
}

// warnOfFewer warns of the windows in which a backfill has kept existing results, with one warning for each reason.
func (c *Client) warnOfFewer() {
	if kept := c.windowsCountedBefore; kept != (engine.Gap{}) {
		c.job.warnOfWindows(kept, "Some results from %s to %s are kept, because an earlier backfill or revision of the "+
			"same spec has counted more records. Either the source has lost records or topics since then, or "+
			"--max-lateness has left some out. To get the lower counts anyway, write them to another topic with --sink.")
	}
	kept := c.windowsWithTooFew // from the start of the first such window to the end of the last; zero if there is none
	if kept == (engine.Gap{}) {
		return
	}
	c.job.warnOfWindows(kept, "The first windows of the source, from %s to %s, have fewer records than their existing "+
		"results. Retention has probably removed some, so these results are kept. If the spec now leaves out more "+
		"records on purpose, run the backfill again with `--complete-from %[1]s`.")
}
