package chain

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file judges the sinks in two ways, and shares no logic with the engine. From end to end, the results must have
// the sums that follow from the raw records alone. From stage to stage, each result must also count all that its shard's
// sources have in its window, which shows the loss of a result that is empty.

var (
	errWrong   = errors.New("a result is wrong")
	errMissing = errors.New("a result is missing")
)

type window struct{ start, end int64 }

// middle returns the event time of a window's results.
func (w window) middle() int64 { return w.start + (w.end-w.start)/2 }

type resultKey struct {
	topic string
	shard string // empty without shard: partition, and for the sum of all shards
	window
	group int
}

func (w *world) describe(k resultKey) string {
	return fmt.Sprintf("group %d of %s %q from %s to %s", k.group, k.topic, k.shard, w.inUnits(k.start), w.inUnits(k.end))
}

// windows returns the windows that hold any time in [from, to].
func (s sink) windows(from, to int64) (all []window) {
	if !s.local {
		for start := to - (to-s.offset)%s.advance; start+s.size > from; start -= s.advance {
			all = append(all, window{start, start + s.size})
		}
		return all
	}
	days := int(s.size / day)
	year, month, date := time.Unix(0, from).In(berlin).Date()
	start := time.Date(year, month, date, 0, 0, 0, 0, berlin)
	for days == 7 && start.Weekday() != time.Monday {
		start = start.AddDate(0, 0, -1)
	}
	for ; start.UnixNano() <= to; start = start.AddDate(0, 0, days) {
		all = append(all, window{start.UnixNano(), start.AddDate(0, 0, days).UnixNano()})
	}
	return all
}

// keysOf returns the results of a shard whose windows hold a record, or a time up to reach after it.
func (s *stage) keysOf(r record, shard string, reach int64) (keys []resultKey) {
	if r.group == s.dropped {
		return nil
	}
	for _, out := range s.sinks {
		for _, w := range out.windows(r.at, r.at+reach) {
			keys = append(keys, resultKey{topic: out.topic, shard: shard, window: w, group: r.group})
		}
	}
	return keys
}

// truth computes the results of all stages from the raw records that have arrived.
func (b *broker) truth() map[resultKey]sums {
	topics := map[string][]record{}
	for _, a := range b.arrivals[:b.arrived] {
		topics[a.partition.Topic] = append(topics[a.partition.Topic], a.record)
	}
	all := map[resultKey]sums{}
	for _, s := range b.stages {
		results := map[resultKey]sums{}
		for _, topic := range s.sources {
			for _, r := range topics[topic] {
				for _, key := range s.keysOf(r, "", 0) {
					results[key] = results[key].plus(r.sums)
				}
			}
		}
		for key, total := range results {
			all[key] = total
			topics[key.topic] = append(topics[key.topic], record{at: key.middle(), group: key.group, sums: total})
		}
	}
	return all
}

// expectedCounts computes the count of each result from the logs that its stage reads.
func (b *broker) expectedCounts() map[resultKey]int64 {
	counts := map[resultKey]int64{}
	for _, g := range b.groups {
		for _, id := range g.ids {
			shard := ""
			if g.byPartition {
				shard = id.ShardName()
			}
			for _, e := range b.logs[id] {
				if !e.counts() {
					continue
				}
				for _, key := range g.keysOf(e.record, shard, max(g.emptyFor-1, 0)) {
					count := counts[key]
					if key.start <= e.at { // The later windows get a result too, because of window.empty.
						count++
					}
					counts[key] = count
				}
			}
		}
	}
	return counts
}

// isDue reports whether a window has to be written by the deadline.
func (w *world) isDue(key resultKey) bool {
	if w.ending == byRuns && w.needsCloseOpen(key.topic) {
		return false
	}
	return w.ending == bySilence || w.ending == byCloseOpen || key.start <= w.faultsEnd
}

// needsCloseOpen reports whether a silent raw partition keeps its last windows of a sink open under --until-end. That
// is so in any pipeline with shard: partition, unless a later stage waits for the sink.
func (w *world) needsCloseOpen(topic string) bool {
	hasRawShards := false
	for _, s := range w.stages {
		if slices.Contains(s.sources, topic) {
			return false
		}
		if slices.ContainsFunc(s.sinks, func(out sink) bool { return out.topic == topic }) {
			hasRawShards = s.byPartition && slices.ContainsFunc(s.sources, w.isRaw)
		}
	}
	return hasRawShards
}

// writtenSums returns the sums of the results, over all shards.
func (b *broker) writtenSums() map[resultKey]sums {
	written := map[resultKey]sums{}
	for _, log := range b.logs {
		for _, e := range log {
			if e.of != nil && e.counts() && e.n > 0 {
				e.key.shard = ""
				written[e.key] = written[e.key].plus(e.sums)
			}
		}
	}
	return written
}

// judge returns errMissing as long as the sinks are right but not complete.
func (b *broker) judge() error {
	if b.troubled {
		return b.findUncounted()
	}
	counts := b.expectedCounts()
	written := map[resultKey]bool{}
	for _, id := range slices.SortedFunc(maps.Keys(b.logs), stream.Partition.Compare) {
		for _, e := range b.logs[id] {
			if e.of == nil || !e.counts() {
				continue
			}
			count, isExpected := counts[e.key]
			switch {
			case written[e.key]:
				return fmt.Errorf("%s is written twice", b.describe(e.key))
			case !isExpected || e.count != count:
				return fmt.Errorf("%w: %s counts %d records of %d", errWrong, b.describe(e.key), e.count, count)
			}
			written[e.key] = true
		}
	}
	b.Counts[results] = len(written)

	var missing []resultKey
	for key, count := range counts {
		isLeftToNextRun := count == 0 && b.ending == byCloseOpen // Such a run ends with the last window that has records.
		if !written[key] && b.isDue(key) && !isLeftToNextRun {
			missing = append(missing, key)
		}
	}
	totals := b.writtenSums()
	for key, total := range b.truth() {
		if b.isDue(key) && totals[key] != total {
			missing = append(missing, key) // Some shard's part of the sum is missing.
		}
	}
	if len(missing) == 0 {
		return nil
	}
	first := slices.MinFunc(missing, func(x, y resultKey) int {
		return cmp.Or(cmp.Compare(x.topic, y.topic), cmp.Compare(x.end, y.end), x.group-y.group, cmp.Compare(y.shard, x.shard))
	})
	return fmt.Errorf("%w: %s", errMissing, b.describe(first))
}

// asOnePipeline returns a single stage that should give the results of the last one from the raw topics. It returns nil
// if there is none, because windows do not nest, a record takes two ways, or only some records are filtered.
func (w *world) asOnePipeline() *stage {
	last := w.stages[len(w.stages)-1]
	single := &stage{name: "single", sources: w.rawTopics, sinks: []sink{last.sinks[0]}, grace: w.disorder, dropped: last.dropped}
	single.sinks[0].topic = "single-out"
	for _, writer := range w.stages[:len(w.stages)-1] {
		ways := 0
		for _, reader := range w.stages {
			for _, out := range writer.sinks {
				if !slices.Contains(reader.sources, out.topic) {
					continue
				}
				if !out.nestsIn(reader.sinks[0]) {
					return nil
				}
				ways++
			}
		}
		if ways > 1 || writer.dropped >= 0 && writer.dropped != last.dropped {
			return nil
		}
	}
	return single
}

func (s sink) nestsIn(outer sink) bool {
	return s.size == s.advance && s.local == outer.local && outer.advance%s.size == 0 && (outer.offset-s.offset)%s.size == 0
}
