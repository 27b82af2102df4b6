package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/sessionwindows"
)

// sessions is the kind of windows that end where their group pauses. Package sessionwindows has the rules. The
// plan's Windows are the milliseconds at which sessions can close. A late row is in one of these, and any other
// row in a pane of the table, which is named by its end.
type sessions struct {
	clock
	table  *sessionwindows.Table
	states []*windows.Loose // of one result
}

func newSessions(s *shard) windowing {
	w := s.plan.Spec.Window
	rules := sessionwindows.Rules{Gap: int64(w.Session), Max: int64(w.Max), Grace: s.plan.Grace, MaxGroups: s.plan.Spec.MaxGroups}
	return windowing{kind: &sessions{clock: clock{s}, table: sessionwindows.NewTable(rules, s.store)}}
}

// present returns committed-through and the clock for a live record. A replay knows neither.
func (k *sessions) present(live bool) (closed, now int64) {
	if !live {
		return stream.None, stream.None
	}
	return k.shard.committedThrough, k.shard.scratch.now
}

func (k *sessions) applyRun(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (int, int64, error) {
	s, offset, at := k.shard, b.Offsets[i], b.Times[i]
	passes := s.store.Passes(p.Source)
	if passes != nil && passes[i] != 1 {
		return k.skipFiltered(p, b, i, until, limit, live)
	}
	closed, now := k.present(live)
	from, end, ok := p.sessions.Place(offset, at, closed)
	if p.sessions.Pass(offset, at, now); !ok {
		return i + 1, at, s.applyPlaced(p, b, s.plan.Pane(at), true, i, i+1, live)
	}
	j, largest := p.sessions.PassRun(b, passes, i+1, until, from, min(end-1, limit), now)
	return j, max(largest, at), s.applyPlaced(p, b, end, false, i, j, live)
}

// skipFiltered is applyRun for rows that where leaves out. They move the watermark, but make no other row late, so
// where can keep out a producer with a wrong clock.
func (k *sessions) skipFiltered(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (int, int64, error) {
	passes, j, largest := k.shard.store.Passes(p.Source), i, b.Times[i]
	for ; j < until && passes[j] != 1 && b.Times[j] <= limit; j++ {
		largest = max(largest, b.Times[j])
	}
	return j, largest, k.shard.applyPlaced(p, b, 0, true, i, j, live)
}

// placeRecord compares all rows of a record with the records before it, so their order does not matter.
func (k *sessions) placeRecord(p *partition, b *stream.Batch, r *record, rows windows.Selection, limit int64, live bool) {
	closed, now := k.present(live)
	largest := int64(stream.None)
	for n := range rows.Length() {
		at := b.Times[rows.At(n)]
		row := paneRow{at, int32(rows.At(n))}
		if at <= limit { // else the record is refused
			largest = max(largest, at)
			var ok bool
			if _, row.pane, ok = p.sessions.Place(r.Offset, at, closed); !ok {
				row.pane = k.shard.plan.Pane(at)
				r.lateEnd++
			}
		}
		r.passing = append(r.passing, row)
	}
	if largest != stream.None {
		p.sessions.Pass(r.Offset, largest, now)
	}
}

func (*sessions) groupCount(p *partition, pane int64) int { return p.sessions.Groups(pane) }

func (k *sessions) overflow(p *partition, pane int64, rows []int32) (int32, string) {
	return k.shard.store.OverflowLoose(&p.Panes, p.sessions.Groups(pane), rows, func(id string) bool { return p.sessions.Has(id, pane) })
}

func (*sessions) accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal {
	return p.sessions.Accumulate(b, pane, rows)
}

func (k *sessions) lateThrough(p *partition) int64 {
	return max(k.clock.lateThrough(p), p.sessions.Bar())
}

func (k *sessions) reach() int64 { return k.table.Gap }

func (k *sessions) countSamples(low int64) (int64, int) {
	return k.table.Samples(low, k.shard.committedThrough)
}

// committableThrough moves in larger steps while floors crowd a checkpoint, except to close the last sessions of a run or
// of a silence.
func (k *sessions) committableThrough() int64 {
	s, step := k.shard, sessionwindows.Grain
	for _, p := range s.partitions {
		if !p.bounded() {
			step = max(step, p.sessions.Step())
		}
	}
	if step > sessionwindows.Grain && s.closedThrough >= s.lastOpenEnd() {
		step = sessionwindows.Grain
	}
	return stream.Windows{Size: step, Advance: step}.Pane(s.closedThrough)
}

func (k *sessions) waiting() (results, states int) {
	n := k.table.Waiting(k.shard.committedThrough, k.shard.committableThrough(), k.shard.plan.MaxResults)
	return n, n
}

func (k *sessions) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	store := k.shard.store
	first := len(store.Results())
	closed, through := k.table.Closed(k.shard.committedThrough, k.shard.committableThrough(), most)
	store.BeginInside(e)
	for i := range closed {
		c := &closed[i]
		k.states = c.States(k.states[:0])
		store.EmitLoose(e, c.Start, c.End, k.states).After = c.Closes - c.End
	}
	return store.Results()[first:], through, false
}

func (k *sessions) dropCommitted() {
	k.table.Forget(k.shard.committedThrough)
	for _, p := range k.shard.partitions {
		p.sessions.Forget(k.shard.committedThrough, p.offsets.applied)
	}
}

func (k *sessions) nextEnd(p *partition) int64 {
	if k.lastEnd(p) <= k.shard.committedThrough {
		return stream.None
	}
	return k.table.Due(k.shard.committedThrough)
}

func (*sessions) lastEnd(p *partition) int64 { return p.sessions.End() }

func (k *sessions) restore(p *partition, pos checkpoint.Position) {
	p.sessions = k.table.Add(&p.Panes, checkpoint.SessionsOf(&pos.Checkpoint))
}

func (*sessions) drop(p *partition) { p.sessions.Drop() }

func (k *sessions) replayFrom(p *partition, closed int64) int64 {
	if !k.shard.readyToCommit() { // sessions have records that are not here yet
		return p.replay.fromOffset
	}
	offset, _ := p.sessions.Replay(closed, p.offsets.applied)
	return offset
}

func (*sessions) section(p *partition, closed int64) (checkpoint.Section, string) {
	_, m := p.sessions.Replay(closed, p.offsets.applied)
	return checkpoint.SectionSessions, m.Encode()
}
