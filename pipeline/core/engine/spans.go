package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file has the kind of windows for window.from: how its windows close, and what its checkpoints store.
//
// A span is a window that a record of another topic declares. declared.go takes the spans in, gate.go decides when a
// source record is applied, and spanplace.go puts its rows into spans.
//
// A shard is the set of partitions whose records are aggregated together. Its spans are closed, and wait for a commit,
// if they end by the event time closed-through. They are final if they end by committed-through. A checkpoint is the
// metadata of a partition's committed offset. A bounded run, such as one under --until-end, reads each partition only
// up to where it ended at the start.
//
// shard.declared has the spans that are known, and its LastEnd returns the latest end at or before a time, or None. The
// methods of clockKind know only the spans that have records.

// spanKind is the kind of windows that another topic declares.
type spanKind struct {
	clockKind         // has the shard, and the methods that are the same as for windows on the clock
	gate      *gate   // holds records back until their spans are known
	matcher   matcher // matches rows with spans if each span is for one group
}

func newSpanKind(s *shard) windowing {
	g := &gate{shard: s, holds: map[*partition]*hold{}}
	k := &spanKind{
		clockKind: clockKind{s},
		gate:      g,
		matcher:   matcher{partByKey: map[string]int{}},
	}
	return windowing{kind: k, gate: g}
}

// committableThrough returns the end of the last closed span, or None. A commit raises committed-through only to the
// end of a span, so a span whose declaration was held up is late only if a later one has been written.
func (k *spanKind) committableThrough() int64 { return k.shard.declared.LastEnd(k.shard.closedThrough) }

// closedSpans returns the spans that wait for a commit, in the order of their ends.
func (k *spanKind) closedSpans() []*stream.Span {
	return k.shard.declared.Ending(k.shard.committedThrough, k.shard.closedThrough)
}

// waiting estimates how many results wait for a commit, and how many group states the commit frees. With window.empty,
// spans without records have results too.
func (k *spanKind) waiting() (results, states int) {
	results, states = k.clockKind.waiting()
	if k.shard.plan.Spec.Window.Empty {
		results = max(results, len(k.closedSpans()))
	}
	return results, states
}

// emit lists the results of the closed spans. Once it has maxResults, it stops before the next span with a later end.
// through is the event time up to which spans are listed, and all reports whether none is left.
func (k *spanKind) emit(e windows.Emission, maxResults int) (results []stream.Result, through int64, all bool) {
	s := k.shard
	completeFrom := k.gate.completeFrom()
	// A span that began before the shard has all records is skipped. It only looks empty, and must get no result.
	hasResultIfEmpty := func(span *stream.Span) bool {
		return s.plan.Spec.Window.Empty && span.Start >= completeFrom
	}
	results, through, all = s.store.EmitSpans(s.panes, e, k.closedSpans(), hasResultIfEmpty, maxResults)
	return results, max(through, s.committedThrough), all // EmitSpans returns None if it has listed no span.
}

// lastEnd returns the end of the last span that has to close if a partition brings no more records, or None. Usually
// that is the last span with records of the partition. With window.empty it is the last declared span, because spans
// without records have results too.
func (k *spanKind) lastEnd(p *partition) int64 {
	// The silence of a partition that has never had a record does not show that a span is empty.
	awaitsFirstRecord := p.progress.largestTime == stream.None && !p.bounded()
	if !k.shard.plan.Spec.Window.Empty || awaitsFirstRecord {
		return k.clockKind.lastEnd(p)
	}
	// A span that ends after the start of a bounded run may still get records, so it is not written as empty. In a run
	// without an end, runStartedAt is math.MaxInt64.
	lastDeclaredEnd := k.shard.declared.LastEnd(k.gate.holds[p].runStartedAt)
	end := max(lastDeclaredEnd, k.clockKind.lastEnd(p))
	if end > k.shard.committedThrough {
		return end
	}
	return stream.None
}

func (k *spanKind) restore(p *partition, pos checkpoint.Position) { k.gate.restore(p, pos) }

func (k *spanKind) drop(p *partition) {
	delete(k.gate.holds, p)
	k.clockKind.drop(p)
}

// section returns what the checkpoint of a partition stores about spans, in a commit that makes the spans final up to
// the event time committingThrough.
func (k *spanKind) section(p *partition, committingThrough int64) (checkpoint.Section, string) {
	h := k.gate.holds[p]
	// Early lists the records that the gate has applied ahead of earlier ones, which still wait for their spans. They
	// need no mention once the offset has passed them.
	h.state.Early = h.state.Early.From(p.offsets.applied)
	// If records wait, the offset of a bounded run stays below its bound, the offset where the run stops. Front, the
	// offset up to which the gate has looked, then shows the other members of the group that the partition has been
	// read to the bound all the same.
	h.state.Front = 0
	if p.bounded() {
		h.state.Front = p.offsets.lookedAhead
	}
	// The digest lets the next owner check that it knows the same open spans as this worker did (declared.go). It
	// covers those that begin before Settled, a time after those of all applied records.
	state := h.state
	state.Digest = k.shard.declared.Digest(committingThrough, h.state.Settled)
	return checkpoint.SectionSpans, state.Encode()
}
