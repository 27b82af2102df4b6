package chain

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/seeds"
)

// This file models the logs, the transactions and the consumer groups of a broker.

// entry is what a log has at one offset.
type entry struct {
	record
	of          *transaction // nil for a raw record
	isMarker    bool
	isTombstone bool
	key         resultKey // of a result
	count       int64     // how many records a result has counted
	dropped     int       // the group that the where of its spec has left out
	isRevived   bool      // an earlier version of the spec had left its group out when its window ended
	warnings    stream.Warnings
	rewrite     stream.Rewrite
	isBackfill  bool // a tombstone of a backfill withdraws the result with its key
}

// isResult reports whether a worker has written and committed the entry.
func (e *entry) isResult() bool { return e.of != nil && e.counts() && !e.isBackfill }

// counts reports whether the entry is a record to aggregate, once its transaction is complete.
func (e *entry) counts() bool { return !e.isMarker && !e.isTombstone && (e.of == nil || e.of.commits) }

// transaction has appended all its results. It is completed by a marker in each of their partitions, and by one in the
// log of the group's offsets, and each of these comes at its own time.
type transaction struct {
	commits bool
	group   *group
	plan    *planner.Plan
	offsets []engine.Offset
}

// marker is a marker that has not been written yet.
type marker struct {
	of        *transaction
	partition stream.Partition // or offsetsLog
	first     int64            // the transaction's first offset in the partition
	due       int64            // a clock time
}

var offsetsLog = stream.Partition{Topic: "__consumer_offsets"}

// group is the consumer group of a stage, with its state topic. It is a checkpoint.Logs.
type group struct {
	*broker
	*stage
	state.Memory
	plan    *planner.Plan
	ids     []stream.Partition
	commits map[stream.Partition]checkpoint.Committed
	owner   map[string]int // by shard, an index of workers
	workers [2]*worker
	unused  []string // the topics that it has found and cannot use
}

type broker struct {
	*world
	*seeds.Schedule
	now          int64
	rarity       int  // how many times rarer than usual faults are, or 0 if there are none
	withoutMarks bool // the workers estimate all watermarks from their records
	arrived      int  // how many of the arrivals are in the logs
	logs         map[stream.Partition][]entry
	markers      []marker
	groups       []*group        // by stage
	plans        []*planner.Plan // by stage
	invariants   *invariants.Monitor
	troubles
}

func (b *broker) logf(format string, args ...any) {
	if b.Trace != nil {
		fmt.Fprintf(b.Trace, "%8s  %s\n", b.inUnits(b.now), fmt.Sprintf(format, args...))
	}
}

func (w *world) inUnits(t int64) string {
	if t == stream.None {
		return "none"
	}
	return fmt.Sprintf("%.2f", float64(t-epoch)/float64(w.unit))
}

// fault reports whether a fault strikes that usually has a chance of one in n, and counts it.
func (b *broker) fault(name string, n int) bool {
	if b.rarity == 0 || !b.oneIn(n*b.rarity) {
		return false
	}
	b.Counts[name]++
	return true
}

// pass moves the clock on, and appends the records and markers that are due.
func (b *broker) pass(duration int64) {
	b.now += duration
	for ; b.arrived < len(b.arrivals) && b.arrivals[b.arrived].appended <= b.now; b.arrived++ {
		a := b.arrivals[b.arrived]
		if log := b.logs[a.partition]; len(log) > 5 && !slices.ContainsFunc(log, func(e entry) bool { return e.counts() }) {
			b.Counts[afterNoise]++
		}
		b.logs[a.partition] = append(b.logs[a.partition], entry{record: a.record})
		b.logf("%v gets a record of group %d at %s", a.partition, a.group, b.inUnits(a.at))
	}
	b.writeMarkers(func(m marker) bool { return m.due <= b.now })
}

func (b *broker) writeMarkers(chosen func(marker) bool) {
	for _, m := range b.markers {
		switch {
		case !chosen(m):
		case m.partition != offsetsLog:
			b.logs[m.partition] = append(b.logs[m.partition], entry{of: m.of, isMarker: true})
		case m.of.commits:
			for _, o := range m.of.offsets {
				m.of.group.commits[o.Partition] = checkpoint.Committed{Offset: o.At, Metadata: o.Metadata}
			}
			b.noteSkips(m.of)
		}
	}
	b.markers = slices.DeleteFunc(b.markers, chosen)
}

// transact appends the results of a commit. Its markers come at the clock time endsAt, or later.
func (g *group) transact(c *engine.Commit, commits bool, endsAt int64) *transaction {
	t := &transaction{commits: commits, group: g, plan: g.plan, offsets: slices.Clone(c.Offsets)}
	g.Append(c.State...)
	markers := []marker{{of: t, partition: offsetsLog}}
	for i := range c.Results {
		e := entryOf(&c.Results[i], t)
		id := g.partitionOf(e.key)
		if !slices.ContainsFunc(markers, func(m marker) bool { return m.partition == id }) {
			markers = append(markers, marker{of: t, partition: id, first: int64(len(g.logs[id]))})
		}
		if g.Trace != nil {
			g.logf("  offset %d of %v has %s, with %d raw records and the warnings %q",
				len(g.logs[id]), id, g.describe(e.key), e.n, e.warnings)
		}
		g.logs[id] = append(g.logs[id], e)
	}
	for _, m := range markers {
		m.due = endsAt
		if g.fault(slowMarkers, 5) {
			m.due += g.upTo(6 * g.unit)
		}
		g.markers = append(g.markers, m)
	}
	g.addNoise(c.Offsets)
	g.pass(0)
	return t
}

// partitionOf returns the partition of a sink that gets a result.
func (w *world) partitionOf(key resultKey) stream.Partition {
	hash := int32(crc32.ChecksumIEEE(fmt.Append(nil, key.shard, key.group)) >> 1)
	return stream.Partition{Topic: key.topic, ID: hash % w.partitions[key.topic]}
}

// addNoise appends a tombstone to the noisy partitions of a commit. Noise is recognized from commits that are seconds
// apart, so it ends with the faults if the workers' steps take minutes or hours.
func (b *broker) addNoise(committed []engine.Offset) {
	if b.now >= b.faultsEnd && b.unit > second && b.ending != byRuns {
		return
	}
	for _, o := range committed {
		if b.noisy[o.Partition] {
			b.logs[o.Partition] = append(b.logs[o.Partition], entry{isTombstone: true})
		}
	}
}

var groupKeys = func() (keys [groups][]byte) {
	for i := range keys {
		keys[i] = stream.AppendKeyNumber(nil, float64(i))
	}
	return keys
}()

func entryOf(r *stream.Result, t *transaction) entry {
	e := entry{of: t, count: r.Count, dropped: t.group.dropped, warnings: r.Warnings.Shown(), rewrite: r.Rewrite}
	e.group = slices.IndexFunc(groupKeys[:], func(key []byte) bool { return bytes.Equal(key, r.Group[0]) })
	e.key = resultKey{topic: r.Sink, shard: r.Shard, window: window{r.Start, r.End}, group: e.group}
	e.at = e.key.middle()
	e.isRevived = slices.ContainsFunc(t.group.wasDropped, func(d dropping) bool { return d.group == e.group && r.End <= d.until })
	if r.Count > 0 {
		e.sums = sums{n: int64(r.Aggregates[0]), x: int64(r.Aggregates[1])}
	}
	return e
}

// hasStableOffsets reports whether no incomplete transaction has an offset of these partitions.
func (g *group) hasStableOffsets(ids []stream.Partition) bool {
	isAsked := func(o engine.Offset) bool { return slices.Contains(ids, o.Partition) }
	return !slices.ContainsFunc(g.markers, func(m marker) bool {
		return m.of.group == g && m.partition == offsetsLog && slices.ContainsFunc(m.of.offsets, isAsked)
	})
}

func (b *broker) end(id stream.Partition) stream.End {
	high := int64(len(b.logs[id]))
	end := stream.End{Stable: high, High: high, Asked: b.now}
	for _, m := range b.markers {
		if m.partition == id {
			end.Stable = min(end.Stable, m.first)
		}
	}
	return end
}

func (b *broker) Bounds(ids []stream.Partition) (map[stream.Partition]checkpoint.Bounds, error) {
	all := map[stream.Partition]checkpoint.Bounds{}
	for _, id := range ids {
		all[id] = checkpoint.Bounds{Start: b.logStarts[id], End: b.end(id)}
	}
	return all, nil
}

var errSearch = errors.New("a log was searched by time, although it is complete and the spec has not changed")

// timed returns the offsets and times of the committed records that a log still has in a range.
func (b *broker) timed(id stream.Partition, from, to int64) (found []checkpoint.TimedOffset) {
	for offset := max(from, b.logStarts[id]); offset < min(to, b.end(id).Stable); offset++ {
		if e := &b.logs[id][offset]; e.counts() {
			found = append(found, checkpoint.TimedOffset{Offset: offset, Time: e.at})
		}
	}
	return found
}

func (b *broker) AtTime(ids []stream.Partition, t int64) (map[stream.Partition]checkpoint.TimedOffset, error) {
	if !b.troubled {
		return nil, errSearch
	}
	found := map[stream.Partition]checkpoint.TimedOffset{}
	for _, id := range ids {
		all := b.timed(id, 0, math.MaxInt64)
		found[id] = checkpoint.TimedOffset{Offset: b.end(id).Stable, Time: stream.None}
		if i := slices.IndexFunc(all, func(r checkpoint.TimedOffset) bool { return r.Time >= t }); i >= 0 {
			found[id] = all[i]
		}
	}
	return found, nil
}

func (b *broker) Newest(ids []stream.Partition) (map[stream.Partition]int64, error) {
	if !b.troubled {
		return nil, errSearch
	}
	newest := map[stream.Partition]int64{}
	for _, id := range ids {
		newest[id] = stream.None
		for _, r := range b.timed(id, 0, math.MaxInt64) {
			newest[id] = max(newest[id], r.Time)
		}
	}
	return newest, nil
}

func (b *broker) Sample(
	ranges map[stream.Partition]checkpoint.Range, _ func(stream.Partition) bool,
) (map[stream.Partition]checkpoint.Sample, error) {
	samples := map[stream.Partition]checkpoint.Sample{}
	for id, offsets := range ranges {
		var sample checkpoint.Sample
		for _, r := range b.timed(id, offsets.From, offsets.To) {
			sample.Timestamps = append(sample.Timestamps, r.Time)
		}
		samples[id] = sample
	}
	return samples, nil
}

// batch decodes the committed records in [from, to).
func (b *broker) batch(l *planner.Layout, id stream.Partition, from, to int64) stream.Batch {
	out := stream.Batch{Partition: id, Next: to, End: b.end(id), Numbers: make([][]float64, l.Numbers), Texts: make([][][]byte, l.Texts)}
	for offset := from; offset < to; offset++ {
		e := &b.logs[id][offset]
		if e.isBackfill || e.isResult() {
			out.Results = append(out.Results, stream.ResultRun{
				From: offset, To: offset + 1, Start: e.key.start, End: e.key.end, Timestamp: e.at,
				Warnings: e.warnings, Rewrite: e.rewrite, Withdrawn: e.isTombstone, OfPartition: e.key.shard != "",
			})
		}
		if !e.counts() {
			continue
		}
		out.Offsets = append(out.Offsets, offset)
		out.Times = append(out.Times, e.at)
		out.Schemas = append(out.Schemas, 1)
		for _, c := range l.Columns {
			switch c.Form {
			case stream.Key:
				out.Texts[c.Slot] = append(out.Texts[c.Slot], groupKeys[e.group])
			case stream.Number:
				out.Numbers[c.Slot] = append(out.Numbers[c.Slot], e.field(c.Path))
			default:
				out.Numbers[c.Slot] = append(out.Numbers[c.Slot], 0)
			}
		}
	}
	return out
}

func (r *record) field(name string) float64 {
	switch name {
	case "n":
		return float64(r.n)
	case "x":
		return float64(r.x)
	}
	return float64(r.group)
}
