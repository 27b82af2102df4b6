package monitor

import (
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows/spans"
	"github.com/aggrun/aggrun/pipeline/status"
)

// This file counts what a pipeline has committed, lost and exported, across all its runs.

// Loses publishes what the current run has lost so far, by reason, and the counts of its rollups.
func (w *Watch) Loses(all []status.Loss, rollups []status.Rollup) {
	all = w.earlier.withLosses(all)
	w.earlier.addRollups(rollups)
	now := time.Now()
	w.update(func(is *status.Pipeline) {
		for i := range all {
			all[i].Last = now
			for _, l := range is.Losses {
				if l.What == all[i].What && l.Records == all[i].Records {
					all[i].Last = l.Last
				}
			}
		}
		slices.SortStableFunc(all, func(a, b status.Loss) int { return b.Last.Compare(a.Last) })
		is.Losses, is.Rollups = all, rollups
	})
}

// Follow notes the committed offsets of assigned partitions.
func (w *Watch) Follow(e engine.Event) {
	switch e := e.(type) {
	case engine.Synced:
		w.update(func(is *status.Pipeline) { is.Synced++ })
	case engine.Assigned:
		for _, pos := range e.Positions {
			w.at[pos.Partition] = pos.Offset
		}
	}
}

// Committed records the outcome of a commit that started at began. It computes how far the offsets advanced from the
// previous commits rather than from the worker's counts, so that the two can be checked against each other.
func (w *Watch) Committed(c *engine.Commit, began time.Time, committed bool) {
	if committed {
		for _, o := range c.Offsets {
			w.moved[o.Partition] += o.At - w.at[o.Partition]
			w.at[o.Partition] = o.At
		}
	}
	took := time.Since(began)
	windows, newest := windowsOf(c.Results)
	hadResults := windows > 0 || c.LeftOut.Results > 0
	if committed && hadResults {
		w.Problems.Clear(finding.NoResults)
	}
	w.update(func(is *status.Pipeline) {
		if !committed {
			is.Aborted++
			return
		}
		is.Commits.Add(took)
		is.Results += int64(len(c.Results) + c.Unlisted)
		warnedBefore := is.WarnedResults
		is.WarnedResults = is.WarnedResults.Plus(c)
		if !maps.Equal(is.WarnedResults, warnedBefore) { // Clean results are not looked at again.
			is.AddWarnedWindows(c, w.plan)
		}
		if is.WarnedResults[string(finding.LookupMisses)] > warnedBefore[string(finding.LookupMisses)] {
			w.missesWritten = time.Now()
		}
		is.Letters += int64(len(c.DeadLetters))
		is.Updates.Add(c.Updates)
		is.LeftOut += int64(c.LeftOut.Results)
		is.Windows += windows
		if hadResults {
			is.FiltersAll = false
		}
		if windows > 0 && !c.Rollup { // after a start, the last day may have ended many hours ago
			is.Delay = time.Since(time.Unix(0, newest))
		} else if hadResults && !c.Rollup { // All were left out, and the next result may be weeks away.
			is.Delay = 0
		}
	})
}

// windowsOf returns the number of windows that the results belong to, and the time at which the newest of them closes.
// It relies on the results of a window being adjacent.
func windowsOf(results []stream.Result) (n, newest int64) {
	for i := range results {
		if r := &results[i]; i == 0 || r.Sink != results[i-1].Sink || r.End != results[i-1].End {
			n, newest = n+1, max(newest, r.Closes())
		}
	}
	return n, newest
}

// Doubts notes that the client could not find out the outcome of a transaction.
func (w *Watch) Doubts() {
	w.update(func(is *status.Pipeline) { is.InDoubt++ })
}

// UnknownSchema counts one more case of a schema id that the registry does not know.
func (w *Watch) UnknownSchema() {
	w.update(func(is *status.Pipeline) { is.Unknown++ })
}

// AddMisses counts rows that a lookup has missed. It replaces the map, because earlier copies of the status share it.
func (w *Watch) AddMisses(lookup string, rows int64) {
	w.update(func(is *status.Pipeline) {
		counts := map[string]int64{}
		maps.Copy(counts, is.LookupMisses)
		counts[lookup] += rows
		is.LookupMisses = counts
	})
}

// MissesWritten returns when a result with the warning lookup-misses was last committed. Only the worker's goroutine may
// call it.
func (w *Watch) MissesWritten() time.Time { return w.missesWritten }

// Revised counts the results of a revision run.
func (w *Watch) Revised(results int64) {
	w.update(func(is *status.Pipeline) { is.Updates.Revised += results })
}

// Exports notes whether the run that begins has an export.
func (w *Watch) Exports(isEnabled bool) {
	w.update(func(is *status.Pipeline) {
		is.Exports = nil
		is.Exported.Enabled = isEnabled
	})
}

// Exported implements exporter.Config.Publish.
func (w *Watch) Exported(exports []status.Export, rows, withdrawn int) {
	w.update(func(is *status.Pipeline) {
		is.Exports = exports
		is.Exported.Rows += int64(rows)
		is.Exported.Withdrawn += int64(withdrawn)
	})
}

// spanCounts counts the records of the window.from topic for the status, across all runs. A new run reads some of them
// again and reports what its spec makes of them, but each is counted only under its first outcome.
type spanCounts struct {
	next    map[stream.Partition]int64 // the first uncounted offset
	records [spans.NumOutcomes]int64
}

func (c *spanCounts) add(topic string, e spans.Entry) {
	if c.next == nil {
		c.next = map[stream.Partition]int64{}
	}
	id := stream.Partition{Topic: topic, ID: e.Partition}
	if e.Offset >= c.next[id] {
		c.next[id] = e.Offset + 1
		c.records[e.Outcome]++
	}
}

// CountSpans counts records of the window.from topic. outcomes is what the current run says about each outcome.
func (w *Watch) CountSpans(entries []spans.Entry, outcomes []status.Spans) {
	for _, e := range entries {
		w.spans.add(w.plan.Spec.Window.Spans.Topic(), e)
	}
	w.update(func(is *status.Pipeline) {
		if len(entries) > 0 || is.Spans == nil {
			is.Spans = slices.Clone(outcomes)
			for outcome, n := range w.spans.records {
				is.Spans[outcome].Records = n
			}
		}
	})
}
