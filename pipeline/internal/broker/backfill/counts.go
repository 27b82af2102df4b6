package backfill

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/broker/cluster"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/engine"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/spec"
)

// This file keeps a result from being replaced by one with fewer records, where that shows that the source has lost some.
//
// A log does not always reveal that records are gone: a topic can be purged, and a truncated one can begin with a batch
// of old records. The count of the last version is a second line of defence, with a rule for each kind of run:
//
//   - Late records only add rows. So if a revision run finds a group with fewer records, or no longer finds it, the
//     source has changed, and the run leaves the whole window alone.
//   - A backfill may lower counts on purpose, for example with a new where. It keeps the existing result only in the
//     first window of a truncated log, which is the one whose completeness rests on an estimate.

// checkCounts decides which results of a commit are not written because they have fewer records than their last versions.
func (c *Client) checkCounts(commit *engine.Commit) {
	c.hasTooFewRecords = append(c.hasTooFewRecords[:0], make([]bool, len(commit.Results))...)
	switch c.job.request.Mode {
	case Overwrite:
		for i := range commit.Results {
			r := &commit.Results[i]
			c.hasTooFewRecords[i] = c.job.isInFirstWindow(r) && c.hasFewerRecords(r)
		}
	case revising:
		for from := 0; from < len(commit.Results); {
			window := leadingWindow(commit.Results[from:])
			lost := c.hasLostRecords(window)
			for i := range window {
				c.hasTooFewRecords[from+i] = lost
			}
			from += len(window)
		}
	}
}

// leadingWindow returns the leading results that are of one window. A commit has all results of a window in a row.
func leadingWindow(results []stream.Result) []stream.Result {
	n := 1
	for n < len(results) && results[n].End == results[0].End && results[n].Sink == results[0].Sink {
		n++
	}
	return results[:n]
}

// lastCount returns the count of the last complete version of a result. That is in the updates topic, or else in
// the sink, as for a window that was written before updates were turned on.
func (c *Client) lastCount(r *stream.Result) (count int64, found bool) {
	if last := c.versions.lastOf(r); last.isComplete() {
		return last.count, true
	}
	inSink, found := c.inSink[c.job.idOf(stream.IDOf(r))]
	return inSink.count, found
}

func (c *Client) hasFewerRecords(r *stream.Result) bool {
	last, found := c.lastCount(r)
	return found && r.Count < last
}

// hasLostRecords reports whether the results of one window show that the source lacks records which it once had.
func (c *Client) hasLostRecords(window []stream.Result) bool {
	if c.job.replacedRecordsIn(&window[0]) > 0 { // an earlier stage has replaced results, and where may leave the new ones out
		return false
	}
	inUpdates, inSink := 0, 0
	for i := range window {
		r := &window[i]
		if c.hasFewerRecords(r) {
			return true
		}
		if c.versions.lastOf(r).isComplete() {
			inUpdates++
		}
		if _, found := c.inSink[c.job.idOf(stream.IDOf(r))]; found {
			inSink++
		}
	}
	if c.job.Plan.Spec.Shard == spec.ShardPartition { // the topics also have the groups of other shards
		return false
	}
	closes := stream.IDOf(&window[0]).Closes
	return inUpdates < c.groupsInUpdates[closes] || inSink < c.groupsInSink[closes]
}

// countGroups counts the groups that each window of a revision run has in the sink and in the updates topic.
func (c *Client) countGroups() {
	c.groupsInSink = map[int64]int{}
	for id := range c.inSink {
		c.groupsInSink[id.closesMillis]++
	}
	c.groupsInUpdates = map[int64]int{}
	for id, last := range c.versions.last {
		if last.isComplete() {
			c.groupsInUpdates[id.closesMillis]++
		}
	}
}

// watchesFirstWindows reports whether the job keeps existing results of first windows that have more records.
func (j *Job) watchesFirstWindows() bool {
	return j.request.Mode == Overwrite && j.Known.CompleteFrom == nil
}

// watchFirstWindows prepares the scan of a shard to find the first complete window of each truncated log. first has
// the offsets at which the scan begins. A log needs no watching if that window lies before them.
func (j *Job) watchFirstWindows(ids []stream.Partition, first map[stream.Partition]int64, live map[stream.Partition]checkpoint.Checkpoint, bounds map[stream.Partition]checkpoint.Bounds, logs checkpoint.Log) error {
	isTruncated := func(id stream.Partition) bool { return bounds[id].Start > 0 }
	if !j.watchesFirstWindows() || !slices.ContainsFunc(ids, isTruncated) {
		return nil
	}
	plan := planner.Open(j.Plan)
	all, err := j.rules.History(ids, 0, nil, live, bounds, logs)
	if err != nil || all.Lacking == stream.None {
		return err
	}
	completeFrom := plan.Undecided(all.Lacking)
	complete, err := j.rules.History(ids, completeFrom, nil, live, bounds, logs)
	for _, id := range ids {
		if isTruncated(id) && first[id] <= complete.First[id] {
			j.partitions[id].watchFromTime = &completeFrom
		}
	}
	return err
}

// noteFirstWindow looks in the next records of a watched log for the first one of its complete windows.
func (j *Job) noteFirstWindow(l *scannedPartition, b *stream.Batch) {
	if l.watchFromTime == nil {
		return
	}
	i := slices.IndexFunc(b.Times, func(t int64) bool { return t >= *l.watchFromTime && t <= j.startedAt })
	if i >= 0 {
		sink := j.Plan.Sink(b.Partition.Topic)
		j.firstWindowTimes[sink] = append(j.firstWindowTimes[sink], b.Times[i])
		l.watchFromTime = nil
	}
}

// isInFirstWindow reports whether a result is of the first complete window of a truncated log.
func (j *Job) isInFirstWindow(r *stream.Result) bool {
	return slices.ContainsFunc(j.firstWindowTimes[r.Sink], func(t int64) bool { return r.Start <= t && t < r.Closes() })
}

// warnOfFewer says which results a backfill has kept.
func (c *Client) warnOfFewer() {
	if c.windowsWithTooFew == (engine.Gap{}) {
		return
	}
	c.job.Log.Warn("the first windows of the source have fewer records than their existing results, so retention has probably removed some, and these results are kept; "+
		"if the spec now leaves out more records on purpose, run the backfill again with --complete-from and the time in from",
		"from", cluster.Moment(c.windowsWithTooFew.From), "to", cluster.Moment(c.windowsWithTooFew.To))
}
