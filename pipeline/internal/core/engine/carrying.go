package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/symptoms"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// carrying is the kind of clock windows whose results depend on earlier windows: those with counters,
// held values or window.empty. Its keeper has what they need of these.
type carrying struct {
	clock
	keeper  *keeper
	watched *symptoms.Shard // nil: no series is
}

func newCarrying(s *shard) windowing {
	k := newKeeper(s)
	return windowing{kind: &carrying{clock{s}, k, s.observer.Shard()}, keeper: k}
}

func (k *carrying) restore(p *partition, pos checkpoint.Position) {
	k.keeper.restore(pos)
	k.shard.noteFields(p, pos.Fields)
}

func (k *carrying) section(*partition, int64) (checkpoint.Section, string) {
	return checkpoint.SectionCarry, checkpoint.CarrySection(k.shard.plan.CarryMark, k.keeper.nextChain.Pointer, k.keeper.table.First())
}

// waiting adds the results of windows without records. Their number is an upper bound.
func (k *carrying) waiting() (results, states int) {
	s := k.shard
	results, states = k.clock.waiting()
	if !s.plan.Spec.Window.Empty || s.committedThrough == stream.None || s.committableThrough() == s.committedThrough {
		return results, states
	}
	if start := s.plan.Undecided(s.committedThrough); s.plan.Lasts(k.keeper.table.Newest(), start) {
		windows := min(uint64(s.committableThrough()-s.committedThrough)/uint64(s.plan.FirstEnd(start)-start), uint64(s.plan.MaxResults))
		results = max(results, int(max(windows, 1))*max(len(k.keeper.table.Series()), 1))
	}
	return results, states
}

func (k *carrying) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	k.keeper.table.Discard()
	e.Carry = k.keeper.table
	return k.clock.emit(e, most)
}

func (k *carrying) dropCommitted() {
	k.clock.dropCommitted()
	k.keeper.keepChanges()
	if k.watched != nil {
		k.watched.Close(k.shard.committedThrough)
	}
}

func (k *carrying) accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal {
	refused := k.clock.accumulate(p, b, pane, rows)
	if k.watched != nil {
		k.shard.store.Show(k.watched, &p.Panes, b, rows)
	}
	return refused
}

func (k *carrying) drop(p *partition) {
	k.clock.drop(p)
	if k.watched != nil {
		k.watched.Forget()
	}
}

// longestSilence bounds how far closed-through follows the clock, so that times do not overflow.
const longestSilence = int64(100 * 365 * 24 * 3600e9)

// lastEnd lets closed-through follow the clock while all partitions are silent, as long as groups are known. In a
// bounded run, results end with the last window that has a record.
func (k *carrying) lastEnd(p *partition) int64 {
	s, end := k.shard, k.clock.lastEnd(p)
	if !s.plan.Spec.Window.Empty || p.bounded() {
		return end
	}
	heard := k.lastHeard(p)
	if heard == stream.None {
		return end
	}
	if last := s.plan.Lacking(heard + min(s.plan.MaxGap, longestSilence)); last > s.committedThrough {
		return max(end, last)
	}
	return end
}

// lastHeard returns the event time from which the empty windows of a partition's groups last for max_gap, or None.
// The carry can have a later sample than any partition, for example after the topic was recreated. The first
// partition then stands in for the one that had this sample.
func (k *carrying) lastHeard(p *partition) int64 {
	newest := k.keeper.table.Newest()
	if p == k.shard.partitions[0] && newest > k.shard.largestTime() {
		return newest
	}
	return p.progress.largestTime
}
