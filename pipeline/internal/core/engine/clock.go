package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
)

// clock is the kind of windows that lie where stream.Windows says, whatever the records are. Other
// kinds embed it, and replace what differs.
type clock struct{ shard *shard }

func (k clock) applyRun(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (int, int64, error) {
	start := k.shard.plan.Pane(b.Times[i])
	j, largest := sameRange(b.Times, i, until, start, min(k.shard.plan.FirstEnd(start)-1, limit))
	return j, largest, k.shard.applyPane(p, b, start, i, j, live)
}

func (k clock) placeRecord(_ *partition, b *stream.Batch, r *record, rows windows.Selection, _ int64, _ bool) {
	s := k.shard
	for n := range rows.Length() {
		at := paneRow{s.plan.Pane(b.Times[rows.At(n)]), int32(rows.At(n))}
		if r.passing = append(r.passing, at); s.plan.LastEnd(at.pane) <= s.committedThrough {
			r.lateEnd++
		}
	}
}

func (k clock) applyRecord(p *partition, b *stream.Batch, r *record, live bool) {
	s := k.shard
	s.checkGroupLimits(p, b, r)
	for _, at := range r.passing[max(r.lateEnd, r.refusedEnd):] {
		if s.queueRow(p, b, at); live {
			s.countOpenRow(p, r, at.pane)
		}
	}
}

func (clock) groupCount(p *partition, pane int64) int { return p.Groups(pane) }

func (k clock) overflow(p *partition, pane int64, rows []int32) (int32, string) {
	return k.shard.store.Overflow(&p.Panes, pane, rows)
}

func (k clock) accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal {
	return k.shard.store.Accumulate(&p.Panes, b, pane, rows)
}

func (k clock) lateThrough(*partition) int64 {
	return max(k.shard.closedThrough, k.shard.committedThrough)
}

// committableThrough is the end of the last closed window, whether it had a record or not. No window ends
// between that and closedThrough. A changed spec that takes over may have windows that end there. It has
// to compute them, since no decided window holds their records.
func (k clock) committableThrough() int64 { return k.shard.plan.Pane(k.shard.closedThrough) }

// waiting assumes that every group is in every partition. If each group is in one partition only, there
// are as many times more results as there are partitions; then the number of groups triggers the commit.
func (k clock) waiting() (results, states int) {
	s := k.shard
	for _, p := range s.partitions {
		r, c := p.Waits(s.committedThrough, s.closedThrough, s.plan.Windows)
		results, states = max(results, r), states+c
	}
	return results, states
}

func (k clock) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	s := k.shard
	return s.store.Emit(s.panes, e, s.committedThrough, s.closedThrough, most)
}

func (k clock) dropCommitted() {
	for _, p := range k.shard.partitions {
		k.shard.store.Forget(&p.Panes, k.shard.committedThrough)
	}
}

func (k clock) nextEnd(p *partition) int64 {
	return p.NextEnd(k.shard.committedThrough, k.shard.plan.Windows)
}

func (k clock) lastEnd(p *partition) int64 { return p.End(k.shard.plan.Windows) }

func (k clock) reach() int64 { return k.shard.plan.MaxSpan() }

func (k clock) countSamples(low int64) (int64, int) {
	return k.shard.store.CountSamples(k.shard.panes, low, k.shard.committedThrough)
}

func (clock) restore(*partition, checkpoint.Position) {}

func (k clock) drop(p *partition) { k.shard.store.Drop(&p.Panes) }

func (k clock) replayFrom(p *partition, closed int64) int64 {
	return p.FirstNeeded(closed, p.offsets.applied, k.shard.plan.Windows)
}

func (clock) section(*partition, int64) (checkpoint.Section, string) { return 0, "" }
