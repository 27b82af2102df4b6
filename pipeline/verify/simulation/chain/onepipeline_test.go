package chain

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
)

// This file judges by one rule: a result equals what one pipeline would compute from the raw records, or it carries a
// warning. The judge follows each raw record through the stages with its own time, whether it was read, skipped or cut.
//
// Warnings and skips must not become a way out. So a window far from any trouble has to be clean, every record that a stage
// can read has to be in a result or in a skipped window, and a stage that has lost nothing skips only where an earlier one has.

// The events that the judge counts.
const (
	exactResults  = "results of later stages that are exact and clean"
	warnedResults = "results of later stages that are wrong and carry a warning"
	needlessly    = "results of later stages that are exact and carry a warning"
	calmResults   = "results that are far from any trouble"
)

func carrying(w stream.Warnings) string { return "results of later stages that carry " + w.String() }

// item is a raw record on its way through the stages, or the result of a hopping window.
type item struct {
	record
	partition stream.Partition // the one that has the record, or the result in which it belongs

	wasSkipped bool // it is in a window that an earlier stage has skipped, of which all later ones have to warn
	isUnheard  bool // it is in a window of an earlier stage that has no result, and so could pass no warning on
	isAlone    bool // its window in the last stage has results, but none in the partition of its own group
	isRevived  bool // a new where has let it count after its window had ended
	hasHopped  bool
}

func (w window) holds(t int64) bool { return w.start <= t && t < w.end }

func (s *stage) shardOf(id stream.Partition) string {
	if s.byPartition {
		return id.ShardName()
	}
	return ""
}

// resultsOf returns the results that workers have written to a sink, by shard.
func (b *broker) resultsOf(topic string) map[string][]*entry {
	byShard := map[string][]*entry{}
	for _, id := range b.partitionsOf(topic) {
		for i := range b.logs[id] {
			if e := &b.logs[id][i]; e.isResult() {
				byShard[e.key.shard] = append(byShard[e.key.shard], e)
			}
		}
	}
	return byShard
}

// judgeAsOnePipeline is called when everything is written.
func (b *broker) judgeAsOnePipeline(allowances *allowance.Tally) error {
	items := map[string][]item{} // by topic
	for _, a := range b.arrivals[:b.arrived] {
		items[a.partition.Topic] = append(items[a.partition.Topic], item{record: a.record, partition: a.partition})
	}
	for _, s := range b.stages {
		inputs := map[string][]item{} // by shard
		for _, topic := range s.sources {
			for _, it := range items[topic] {
				it.isUnheard = it.isUnheard || it.isAlone && s.byPartition
				inputs[s.shardOf(it.partition)] = append(inputs[s.shardOf(it.partition)], it)
			}
		}
		for _, out := range s.sinks {
			results := b.resultsOf(out.topic)
			for _, id := range b.partitionsOf(s.sources...) {
				shard := s.shardOf(id)
				if err := b.judgeShard(s, results[shard], inputs[shard], allowances); err != nil {
					return err
				}
				items[out.topic] = append(items[out.topic], b.passOn(s, out, shard, results[shard], inputs[shard])...)
				if !s.byPartition {
					break
				}
			}
		}
	}
	return b.wrongSkip
}

func (b *broker) judgeShard(s *stage, results []*entry, inputs []item, allowances *allowance.Tally) error {
	isLater := slices.ContainsFunc(s.sources, func(topic string) bool { return !b.isRaw(topic) })
	written := map[resultKey]bool{}
	for _, e := range results {
		if written[e.key] {
			return fmt.Errorf("%s is written twice", b.describe(e.key))
		}
		written[e.key] = true
		if err := b.checkCalm(e); err != nil {
			return err
		}

		var truth sums
		isExcused := false
		isRevived := false
		hasHopped := false
		for _, it := range inputs {
			if it.group == e.group && e.key.holds(it.at) && it.group != e.dropped {
				truth = truth.plus(it.sums)
				isExcused = isExcused || it.isUnheard && !it.wasSkipped
				isRevived = isRevived || it.isRevived
				hasHopped = hasHopped || it.hasHopped
			}
		}
		event := exactResults
		switch isExact := e.sums == truth; {
		case isExact && e.warnings != 0:
			event = needlessly
		case e.warnings != 0:
			event = warnedResults
		case isExact && hasHopped:
			allowances.Use(allowance.HoppingInput)
			continue
		case !isExact && isExcused:
			allowances.Use(allowance.NoResultInStage)
			continue
		case !isExact && isRevived:
			allowances.Use(allowance.RevivedInIdleShard)
			continue
		case !isExact:
			return fmt.Errorf("%w: %s has %d raw records of %d, and no warning", errWrong, b.describe(e.key), e.n, truth.n)
		}
		if isLater {
			b.Counts[event]++
			for warning := range e.warnings.Each() {
				b.Counts[carrying(warning)]++
			}
		}
	}
	return nil
}

// passOn returns the items of a shard as the next stage should get them in one of its sinks.
func (b *broker) passOn(s *stage, out sink, shard string, results []*entry, inputs []item) (passed []item) {
	for _, it := range inputs {
		for _, w := range out.windows(it.at, it.at) {
			next := it
			covers := func(e *entry) bool { return e.key.holds(it.at) } // The size may have changed.
			lastTime := it.at
			if out.advance < out.size {
				covers = func(e *entry) bool { return e.key.window == w }
				lastTime = w.end - 1
				next.at = w.middle()
				next.hasHopped = true
			}
			// The version of the spec that has written the window decides whether the record counts.
			i := slices.IndexFunc(results, covers)
			if i >= 0 && results[i].dropped == it.group || i < 0 && s.hasEverDropped(it.group) {
				continue
			}
			next.partition = b.partitionOf(resultKey{topic: out.topic, shard: shard, group: it.group})
			next.wasSkipped = it.wasSkipped || i < 0 && b.hasSkipped(out.topic, shard, lastTime)
			next.isUnheard = it.isUnheard || i < 0
			next.isRevived = it.isRevived || slices.ContainsFunc(results, func(e *entry) bool {
				return covers(e) && e.group == it.group && e.isRevived
			})
			next.isAlone = !slices.ContainsFunc(results, func(e *entry) bool {
				return covers(e) && b.partitionOf(e.key) == next.partition
			})
			passed = append(passed, next)
		}
	}
	return passed
}

func (s *stage) hasEverDropped(group int) bool {
	return group == s.dropped || slices.ContainsFunc(s.wasDropped, func(d dropping) bool { return d.group == group })
}

// checkCalm returns an error if a result carries a warning that nothing explains.
func (b *broker) checkCalm(e *entry) error {
	if b.troubled {
		// A warning spreads to the whole window in each stage. After a change of the spec, it lasts for the max_gap of
		// window.empty.
		reach := 5*second + b.delay + b.disorder
		for _, s := range b.stages {
			reach += 2*s.sinks[len(s.sinks)-1].size + s.emptyFor
		}
		if e.key.start < b.unquietUntil+reach {
			return nil
		}
		b.Counts[calmResults]++
	}
	unexplained := e.warnings
	if b.hasMisfit() {
		unexplained &^= stream.WindowsUncertain
	}
	if unexplained != 0 {
		return fmt.Errorf("%s carries %v, although nothing is lost or changed near it", b.describe(e.key), unexplained)
	}
	return nil
}

// hasMisfit reports whether a boundary of some stage's windows can lie inside a tumbling window that it reads.
func (w *world) hasMisfit() bool {
	for _, writer := range w.stages {
		for _, out := range writer.sinks {
			for _, reader := range w.stages {
				isRead := slices.Contains(reader.sources, out.topic) && out.size == out.advance
				if isRead && !out.nestsIn(reader.sinks[0]) {
					return true
				}
			}
		}
	}
	return false
}

// checkRewritten returns an error if a commit has a result without a warning, although it passes a record that replaces or
// withdraws an input of that result. The sums cannot show that, because the raw records have not changed.
func (w *worker) checkRewritten(c *engine.Commit) error {
	for _, o := range c.Offsets {
		for _, e := range w.logs[o.Partition][min(w.logStarts[o.Partition], o.At):o.At] {
			if !e.isBackfill || !e.rewrite.Repeats() {
				continue
			}
			for i := range c.Results {
				r := &c.Results[i]
				isAffected := r.Shard == w.shardOf(o.Partition) && window{r.Start, r.End}.holds(e.at)
				if isAffected && !r.Warnings.Has(stream.StageRewritten) {
					return fmt.Errorf("the result of %s to %s lacks stage-rewritten", r.Sink, w.inUnits(r.End))
				}
			}
		}
	}
	return nil
}

// findUncounted returns errMissing as long as a record that a stage can read is in no result and in no skipped window.
func (b *broker) findUncounted() error {
	if len(b.agenda) > 0 {
		return fmt.Errorf("%w: troubles are still to come", errMissing)
	}
	for _, s := range b.stages {
		for _, out := range s.sinks {
			results := b.resultsOf(out.topic)
			for _, id := range b.partitionsOf(s.sources...) {
				for _, e := range b.logs[id][b.logStarts[id]:] {
					if !e.counts() || b.mayBeLate(&e, out) || s.hasEverDropped(e.group) {
						continue
					}
					if err := b.checkCounted(e, out, s.shardOf(id), results[s.shardOf(id)]); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// mayBeLate reports whether an input can rightly come after its window in a sink has closed. The sums of that window are
// judged all the same.
func (b *broker) mayBeLate(e *entry, out sink) bool {
	if e.of == nil {
		return false
	}
	// A single shard is in sight as soon as any of its topics exists.
	mayBeHidden := b.Counts[hiddenTopics] > 0 && (b.stages[0].byPartition || b.Counts[newTopics] > 0)
	// If the windows do not fit before or after a change of the size, the first new result can be behind the watermark.
	straddles := len(out.windows(e.key.start, e.key.end-1)) > len(out.windows(e.at, e.at))
	return e.isBackfill || e.isRevived || mayBeHidden || b.Counts[resizes] > 0 && (straddles || b.hadMisfit)
}

func (b *broker) checkCounted(input entry, out sink, shard string, results []*entry) error {
	for _, w := range out.windows(input.at, input.at) {
		key := resultKey{topic: out.topic, shard: shard, window: w, group: input.group}
		counts := func(e *entry) bool { return e.group == input.group && e.key.holds(input.at) }
		lastTime := input.at
		if out.advance < out.size {
			counts = func(e *entry) bool { return e.key == key }
			lastTime = w.end - 1
		}
		if b.isDue(key) && !b.hasSkipped(out.topic, shard, lastTime) && !slices.ContainsFunc(results, counts) {
			return fmt.Errorf("%w: %s", errMissing, b.describe(key))
		}
	}
	return nil
}

type shardInSink struct{ topic, shard string }

// shardHistory is what the commits of a shard have said so far.
type shardHistory struct {
	finalThrough int64
	// plannedSkip is how far the last start has skipped. The first commit after it may not have the partition that says so.
	plannedSkip int64
	skipped     []window // each goes from the end of the last final window to that of the last skipped one
}

// historyOf returns the history of the shard that a partition belongs to, in the window size with an index.
func (g *group) historyOf(id stream.Partition, size int) *shardHistory {
	name := shardInSink{g.sinks[size].topic, g.shardOf(id)}
	if g.shards[name] == nil {
		g.shards[name] = &shardHistory{finalThrough: stream.None, plannedSkip: stream.None}
	}
	return g.shards[name]
}

// hasSkipped reports whether a shard has skipped the window that ends just after a time.
func (b *broker) hasSkipped(topic, shard string, t int64) bool {
	h := b.shards[shardInSink{topic, shard}]
	return h != nil && slices.ContainsFunc(h.skipped, func(w window) bool { return w.holds(t) })
}

// noteSkips notes which windows a transaction has skipped. It goes by the two times that every release has stored, and not
// by the histories that later stages read.
func (b *broker) noteSkips(t *transaction) {
	if !b.troubled {
		return
	}
	for i, size := range t.plan.Sizes() {
		checkpointOf := t.plan.CheckpointsOf(size)
		finalThrough := map[*shardHistory]int64{}
		for _, o := range t.offsets {
			stored, _ := checkpointOf(checkpoint.Committed{Offset: o.At, Metadata: o.Metadata})
			h := t.group.historyOf(o.Partition, i)
			if skipped := max(stored.Skipped, min(h.plannedSkip, stored.CommittedThrough)); skipped > h.finalThrough {
				b.noteSkip(t.group, size, h, skipped)
			}
			finalThrough[h] = stored.CommittedThrough
		}
		for h, through := range finalThrough {
			h.finalThrough = max(h.finalThrough, through)
		}
	}
}

func (b *broker) noteSkip(g *group, size *planner.Plan, h *shardHistory, through int64) {
	b.logf("%s has skipped from %s to %s", g.name, b.inUnits(h.finalThrough), b.inUnits(through))
	isFirst := h.finalThrough == stream.None
	h.skipped = append(h.skipped, window{h.finalThrough, through})
	h.finalThrough = through
	b.unquietUntil = max(b.unquietUntil, through)
	if !isFirst {
		b.Counts[laterSkips]++
	}
	hasLostRecords := slices.ContainsFunc(g.ids, func(id stream.Partition) bool { return b.logStarts[id] > 0 })
	if hasLostRecords || g.startFrom != 0 {
		return
	}

	b.Counts[stageSkips]++
	inputBegins := int64(stream.None)
	for name, earlier := range b.shards {
		if slices.Contains(g.sources, name.topic) && len(earlier.skipped) > 0 {
			inputBegins = max(inputBegins, earlier.skipped[len(earlier.skipped)-1].end)
		}
	}
	if b.wrongSkip == nil && (!isFirst || size.StartOf(through) >= inputBegins) {
		b.wrongSkip = fmt.Errorf("%s has skipped up to %s, although its input is complete from %s on",
			g.name, b.inUnits(through), b.inUnits(inputBegins))
	}
}
