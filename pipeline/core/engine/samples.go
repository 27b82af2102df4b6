package engine

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file enforces max_samples in the open windows. It limits the values of the functions whose memory grows with the
// number of records: exact quantiles, lists, and functions that follow a series through time, such as integral.
//
// A shard is the set of partitions whose records are aggregated together, and a pane is a stretch of event time that no
// window boundary divides. The watermark of a partition says how far its event time has come.

// checkSamples pauses the shard with the most values if the open windows keep more than max_samples although all closed
// windows are committed, because reading on would only add more. It does nothing while a commit, the end of a replay or
// another worker can still free values.
//
// Only the values in panes that begin at or before the watermark of a shard's slowest partition count. How many values
// have been read ahead of that depends on how records were fetched, and align limits them by pausing partitions.
// Nor do the values of windows count that are open only because of the default wait.
func (size *Size) checkSamples() error {
	size.countWaitingSamples()
	overLimit := size.store.Full()              // This includes the values that were read ahead.
	if !overLimit || size.pending.results > 0 { // Results that wait belong to closed windows, which a commit frees.
		return nil
	}
	var values int64
	var openWindows int
	byShard := map[*shard]int64{}
	for _, s := range size.shards {
		switch {
		case s.isHeld():
			continue // It is not read, so its windows do not grow.
		case !s.pending.ready:
			return nil // It lacks a partition or is replaying, so it could not commit its closed windows yet.
		}
		watermark := s.slowestWatermark(size.now)
		shardValues, shardWindows := s.kind.countSamples(watermark, s.endedThrough(watermark))
		byShard[s] = shardValues
		values += shardValues
		openWindows += shardWindows
	}
	if values <= size.plan.MaxSamples {
		return nil
	}
	err := size.tooManySamples(values, openWindows)
	if size.isRollup {
		err = stream.Stopf("rollup %s: %v", size.plan.Spec.Window.Length(), err)
	}
	return size.pauseLargest(err, func(s *shard) int64 { return byShard[s] })
}

// endedThrough returns the event time up to which windows are final, or would be closed without the default grace.
// watermark is that of the slowest partition.
func (s *shard) endedThrough(watermark int64) int64 {
	if s.plan.Grace == s.plan.LeastGrace {
		return s.committedThrough
	}
	return max(s.committedThrough, stream.Minus(min(watermark, s.largestTime()), s.plan.LeastGrace))
}

// countWaitingSamples tells the store how many of its values only wait for the default grace, so that they make neither
// partitions pause nor commits urgent. Counting walks through all open windows, so it is repeated only when the number of
// values has changed by a sixteenth of max_samples.
func (size *Size) countWaitingSamples() {
	store := size.store
	change := max(store.Samples-size.samplesAtCount, size.samplesAtCount-store.Samples)
	if size.plan.Grace == size.plan.LeastGrace || change <= size.plan.MaxSamples/16 {
		return
	}
	size.samplesAtCount = store.Samples
	store.Waiting = 0
	for _, s := range size.shards {
		ended := s.endedThrough(s.slowestWatermark(size.now))
		if s.blocked != nil || ended <= s.closedThrough {
			continue
		}
		open, _ := s.kind.countSamples(ended, s.closedThrough)
		needed, _ := s.kind.countSamples(ended, ended)
		store.Waiting += open - needed
	}
}

// tooManySamples returns the error of too many values, with advice for the functions that keep the values. If the
// spec has both exact quantiles and functions of series, but no lists, it names the quantiles.
func (size *Size) tooManySamples(values int64, openWindows int) error {
	plan := size.plan
	if lists := plan.ListFunctions(); len(lists) > 0 {
		return size.tooManyItems(lists, values, openWindows)
	}
	// These are the names of the spec's functions of counters and gauges. ExactQuantiles has names too, as one string.
	seriesFunctions := plan.CarriedFunctions()
	if len(seriesFunctions) > 0 && plan.ExactQuantiles() == "" {
		advice := "raise max_samples, or make the window shorter"
		keepsEverySample := len(plan.HeldFunctions()) > 0
		if keepsEverySample {
			advice = plan.FewerHeldSamples() // For windows above an hour, it suggests adding up hourly results.
		}
		return stream.Stopf("the samples of %s take %d values in %s, which exceeds the memory limit max_samples (%d "+
			"values of 8 bytes). Each sample takes two values; integral and time_weighted_mean keep all samples, while "+
			"increase and rate keep those next to a drop. To fix this, %s",
			strings.Join(seriesFunctions, ", "), values, words.Plural(openWindows, "open window"), plan.MaxSamples, advice)
	}
	return stream.Stopf("computing %s requires keeping %d values in %s, which exceeds the memory limit max_samples "+
		"(%d values of 8 bytes).%s %s",
		plan.ExactQuantiles(), values, words.Plural(openWindows, "open window"), plan.MaxSamples,
		planner.LargestTopics(size.samplesByTopic()), plan.FewerExactQuantiles())
}

// samplesByTopic returns how many values the open panes of each topic keep. Sessions have no panes.
func (size *Size) samplesByTopic() map[string]int64 {
	values := map[string]int64{}
	for _, s := range size.shards {
		for _, p := range s.partitions {
			values[p.ID.Topic] += size.store.Holds(&p.Panes).Values
		}
	}
	return values
}

// tooManyItems is tooManySamples for a plan with lists, whose functions it is given. It also names the other functions
// that keep values, since these may take most of the memory.
func (size *Size) tooManyItems(lists []string, values int64, openWindows int) error {
	names := slices.Concat(lists, size.plan.CarriedFunctions())
	if quantiles := size.plan.ExactQuantiles(); quantiles != "" {
		names = append(names, quantiles)
	}
	return stream.Stopf("computing %s requires keeping %d values in %s, which exceeds the memory limit max_samples "+
		"(%d values of 8 bytes). Each item of a list takes several values, and more if it is a long string. Raise "+
		"max_samples, lower the limits of the lists, or use fewer groups",
		strings.Join(names, ", "), values, words.Plural(openWindows, "open window"), size.plan.MaxSamples)
}
