package chain

import (
	"cmp"
	"maps"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file has what retention and an operator do to a troubled world. The operator starts every worker with
// --accept-offsets, so a pipeline that has lost records skips windows and goes on.

// The events that the troubled schedules have to reach.
const (
	cutBeforeStart = "logs that are cut before the first start"
	startSettings  = "first stages with a start"
	outages        = "logs that are cut during an outage"
	cutSinks       = "sinks that are cut"
	newTopics      = "new topics"
	unusableTopics = "unusable topics"
	hiddenTopics   = "hidden topics"
	staleLists     = "views that a newer list of topics rejects"
	changedFilters = "changes of where"
	resizes        = "changes of the window size"
	backfills      = "results that a backfill writes again"
	withdrawals    = "results that a backfill withdraws"
	filledWindows  = "results that a backfill writes for skipped windows"
	laterSkips     = "skips after a stage has written windows"
	stageSkips     = "skips because of an earlier stage"
)

const unusableTopic = "in-unusable"

// troubles is the part of a broker that only troubled worlds use.
type troubles struct {
	agenda    []trouble // in the order of their times
	logStarts map[stream.Partition]int64
	createdAt map[string]int64 // the clock times of the topics that do not exist from the start
	hidden    string           // the topic that later stages may not describe, or ""
	// vouches says that the operator gives --complete-from, with a time after all records that were cut.
	vouches bool
	lastCut int64 // the latest event time of such a record, or 0

	shards    map[shardInSink]*shardHistory
	wrongSkip error // about the first skip that nothing explains
	hadMisfit bool  // some windows did not fit before a change of their size
	// unquietUntil is the last time that a trouble or a start has had to do with.
	unquietUntil int64
}

type trouble struct {
	at    int64 // a clock time
	cause func() error
}

func (b *broker) schedule(at int64, cause func() error) {
	b.agenda = append(b.agenda, trouble{at: min(at, b.faultsEnd), cause: cause})
	slices.SortStableFunc(b.agenda, func(x, y trouble) int { return cmp.Compare(x.at, y.at) })
}

// causeTroubles causes those that are due.
func (b *broker) causeTroubles() error {
	for len(b.agenda) > 0 && b.agenda[0].at <= b.now {
		next := b.agenda[0]
		b.agenda = b.agenda[1:]
		b.unquietUntil = max(b.unquietUntil, b.now)
		if err := next.cause(); err != nil {
			return err
		}
	}
	return nil
}

// drawTroubles changes the first stage and fills the agenda. Most schedules have few troubles, because the warnings of one
// would cover up the missing warning of another.
func (b *broker) drawTroubles() {
	b.logStarts = map[stream.Partition]int64{}
	b.createdAt = map[string]int64{}
	b.shards = map[shardInSink]*shardHistory{}
	b.vouches = b.oneIn(2)
	if b.oneIn(2) {
		b.stages[0].pattern = "in*"
	}
	kinds := []func(at int64){
		b.drawCutBeforeStart, b.drawStartSetting, b.drawOutage, b.drawOutage, b.drawNewTopic, b.drawUnusableTopic,
		b.drawHiddenTopic, b.drawChange, b.drawChange, b.drawBackfill, b.drawBackfill,
	}
	for _, i := range b.Perm(len(kinds))[:oneOf(b.world, 1, 1, 2, 2, 3, 6)] {
		kinds[i](epoch + b.upTo((b.faultsEnd-epoch)*2/3))
	}
}

func (b *broker) drawCutBeforeStart(at int64) {
	first := b.stages[0]
	first.startsAt = max(first.startsAt, at)
	b.schedule(at, func() error {
		b.cut(cutBeforeStart, first.sources, at-b.upTo(at-epoch))
		return nil
	})
}

func (b *broker) drawStartSetting(at int64) {
	b.Counts[startSettings]++
	b.stages[0].startFrom = at
	b.unquietUntil = max(b.unquietUntil, at)
}

// drawOutage stops a stage for a while, and lets retention pass the records that it needs.
func (b *broker) drawOutage(at int64) {
	i := oneOf(b.world, 0, 0, b.IntN(len(b.stages)))
	length := b.upTo(12 * b.unit)
	b.schedule(at, func() error {
		g := b.groups[i]
		g.restart(0, max(g.startsAt, at+length))
		g.restart(1, max(g.startsAt, at+length))
		return nil
	})
	b.schedule(at+length, func() error {
		topic := oneOf(b.world, b.stages[i].sources...)
		event := outages
		if !b.isRaw(topic) {
			event = cutSinks
		}
		b.cut(event, []string{topic}, b.now-b.upTo(length+4*b.unit))
		return nil
	})
}

// cut removes the beginnings of the logs of some topics, up to their first records at or after an event time.
func (b *broker) cut(event string, topics []string, before int64) {
	for _, id := range b.partitionsOf(topics...) {
		start := b.logStarts[id]
		for ; start < b.end(id).Stable && b.logs[id][start].at < before; start++ {
			b.lastCut = max(b.lastCut, b.logs[id][start].at, b.logs[id][start].key.end)
		}
		if start > b.logStarts[id] {
			b.Counts[event]++
			b.logf("%v is cut at offset %d", id, start)
			b.logStarts[id] = start
		}
	}
}

// completeFrom returns the operator's --complete-from, which is true, or nil.
func (b *broker) completeFrom() *int64 {
	if !b.vouches || b.lastCut == 0 {
		return nil
	}
	return new(b.lastCut + 1)
}

// drawNewTopic makes one of the first stage's topics appear later. Without shard: partition, that stage finds it at once,
// since its first records would otherwise be late for a single pipeline too.
func (b *broker) drawNewTopic(at int64) {
	first := b.stages[0]
	if len(first.sources) < 2 {
		return
	}
	b.Counts[newTopics]++
	first.pattern = "in*"
	topic := first.sources[len(first.sources)-1]
	b.createdAt[topic] = at
	b.arrivals = slices.DeleteFunc(b.arrivals, func(a arrival) bool { return a.partition.Topic == topic && a.appended < at })
	if first.byPartition {
		at += b.upTo(listAge * b.unit)
	}
	b.schedule(at, b.rebalanceFirstStage)
}

func (b *broker) drawUnusableTopic(at int64) {
	b.Counts[unusableTopics]++
	b.stages[0].pattern = "in*"
	b.partitions[unusableTopic] = 1
	b.createdAt[unusableTopic] = oneOf(b.world, b.start, at)
	b.logs[stream.Partition{Topic: unusableTopic}] = []entry{{isTombstone: true}}
	b.schedule(b.createdAt[unusableTopic]+b.upTo(listAge*b.unit), b.rebalanceFirstStage)
}

// drawHiddenTopic takes the permission for one of the first stage's topics away from the later stages, until some time.
func (b *broker) drawHiddenTopic(at int64) {
	first := b.stages[0]
	if len(first.sources) < 2 {
		return
	}
	b.Counts[hiddenTopics]++
	first.pattern = "in*"
	b.hidden = first.sources[0]
	b.schedule(at+b.upTo(b.faultsEnd-at), func() error {
		b.logf("%s is no longer hidden", b.hidden)
		b.hidden = ""
		return nil
	})
}

// topicsAt returns the sorted list of topics that a later stage would have got at a clock time.
func (b *broker) topicsAt(t int64) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(b.partitions)), func(topic string) bool {
		return b.createdAt[topic] > t || topic == b.hidden
	})
}

func (b *broker) existingPartitions(s *stage) []stream.Partition {
	return slices.DeleteFunc(b.partitionsOf(s.sources...), func(id stream.Partition) bool { return b.createdAt[id.Topic] > b.now })
}

// discover lets a stage find the topics that exist by now.
func (g *group) discover() {
	g.ids = g.existingPartitions(g.stage)
	if createdAt, exists := g.createdAt[unusableTopic]; exists && createdAt <= g.now && g.pattern != "" {
		g.unused = []string{unusableTopic}
	}
}

func (b *broker) rebalanceFirstStage() error {
	g := b.groups[0]
	g.discover()
	b.logf("%s now reads %v, and cannot use %v", g.name, g.ids, g.unused)
	for i, w := range g.workers {
		if w.origin.UntilEnd { // Such a run does not look for new topics.
			g.restart(i, g.now)
		}
		g.workers[i].own(g.share(i))
	}
	return nil
}

// drawChange deploys another where or another window size to one stage. The other stages reload a little later.
func (b *broker) drawChange(at int64) {
	b.schedule(at, func() error {
		i := oneOf(b.world, 0, b.IntN(len(b.groups)))
		g := b.groups[i]
		out := &g.sinks[0]
		if len(g.sinks) == 1 && out.size == out.advance && !out.local && !b.oneIn(3) {
			b.Counts[resizes]++
			b.hadMisfit = b.hadMisfit || b.hasMisfit()
			out.size = oneOf(b.world, 2*out.size, 2*out.size, 3*out.size, max(out.size/2/b.unit, 1)*b.unit)
			out.advance = out.size
			out.offset %= out.size
		} else {
			b.Counts[changedFilters]++
			g.wasDropped = append(g.wasDropped, dropping{group: g.dropped, until: b.now})
			g.dropped = b.IntN(groups+1) - 1
		}
		b.logf("stage %+v is deployed", *g.stage)
		plan, err := g.compile()
		if err != nil {
			return err
		}
		g.plan = plan
		b.plans = slices.Clone(b.plans)
		b.plans[i] = plan
		g.restart(0, max(g.now, g.startsAt))
		g.restart(1, max(g.now, g.startsAt))
		return nil
	})
}

// drawBackfill writes some recent windows of the first stage again, with other sums, and withdraws some of their results.
// It fills in the windows that were skipped, if their records are still there.
func (b *broker) drawBackfill(at int64) {
	b.schedule(at+b.upTo(10*b.unit), func() error {
		g := b.groups[0]
		out := oneOf(b.world, g.sinks...)
		g.writeMarkers(func(m marker) bool { return m.of.group == g }) // A backfill waits for open transactions.
		from := b.now - b.upTo(20*b.unit)
		hadResults := b.rewriteResults(out.topic, from)
		for _, w := range out.windows(from, b.now) {
			b.fillWindow(out.topic, w, hadResults)
		}
		return nil
	})
}

// rewriteResults replaces or withdraws the results of a sink from an event time on. It returns all results of the sink.
func (b *broker) rewriteResults(topic string, from int64) (all []resultKey) {
	for _, id := range b.partitionsOf(topic) {
		for _, e := range b.logs[id] {
			if e.of == nil || !e.counts() {
				continue
			}
			all = append(all, e.key)
			if e.at < from {
				continue
			}
			e.x++
			e.rewrite = stream.RewritesWindow
			e.isTombstone = b.oneIn(4)
			b.appendBackfilled(e, map[bool]string{false: backfills, true: withdrawals}[e.isTombstone])
		}
	}
	return all
}

// fillWindow writes the results of a window for the shards of the first stage that have skipped it.
func (b *broker) fillWindow(topic string, w window, hadResults []resultKey) {
	g := b.groups[0]
	results := map[resultKey]sums{}
	var keys []resultKey
	for _, a := range b.arrivals[:b.arrived] {
		key := resultKey{topic: topic, shard: g.shardOf(a.partition), window: w, group: a.group}
		isInWindow := slices.Contains(g.sources, a.partition.Topic) && w.holds(a.at) && a.group != g.dropped
		overlaps := func(k resultKey) bool { return k.shard == key.shard && k.start < w.end && w.start < k.end }
		isFillable := w.start > b.lastCut && w.end <= b.now-b.delay-b.disorder
		if !isInWindow || !isFillable || !b.hasSkipped(key.topic, key.shard, w.end-1) || slices.ContainsFunc(hadResults, overlaps) {
			continue
		}
		if results[key].n == 0 {
			keys = append(keys, key)
		}
		results[key] = results[key].plus(a.sums)
	}
	for _, key := range keys {
		r := record{at: key.middle(), group: key.group, sums: results[key]}
		b.appendBackfilled(entry{record: r, key: key, dropped: g.dropped, rewrite: stream.RewritesNothing}, filledWindows)
	}
}

func (b *broker) appendBackfilled(e entry, event string) {
	b.Counts[event]++
	e.isBackfill = true
	e.of = &transaction{commits: true}
	id := b.partitionOf(e.key)
	b.logf("  offset %d of %v is from a backfill of %s, labelled %q", len(b.logs[id]), id, b.describe(e.key), e.rewrite)
	b.logs[id] = append(b.logs[id], e)
}

// noteStarts is called with new positions. Those that do not simply continue their commits may lead to warnings.
func (g *group) noteStarts(positions []checkpoint.Position) {
	if !g.troubled {
		return
	}
	planned := map[*shardHistory]int64{}
	for _, pos := range positions {
		for i, size := range pos.Sizes() {
			h := g.historyOf(pos.Partition, i)
			planned[h] = max(planned[h], size.Checkpoint.Skipped)
		}
		if !pos.Committed || pos.Takeover != nil || pos.First() == g.logStarts[pos.Partition] && pos.First() > 0 {
			g.unquietUntil = max(g.unquietUntil, g.now)
		}
	}
	for h, through := range planned {
		h.plannedSkip = cmp.Or(through, stream.None) // All real times are positive.
	}
}
