package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows/carry"
)

// carrying is the kind of clock windows whose results depend on earlier windows: those with counters,
// held values or window.empty. Its table is the carry at the committed C, and, while a commit is being
// made, at the C of that commit.
type carrying struct {
	clock
	table    *carry.Table
	closed   int64 // the C at which it is right
	restored bool
	chain    state.Chain // that has the committed table
	next     state.Chain // of the commit that is being made
	rewrite  bool        // the next commit needs a new base
}

func newCarrying(s *shard) kind {
	return &carrying{clock: clock{s}, table: carry.New(), closed: stream.None}
}

// restore takes the stored carry, unless the worker has it already. It has if it kept a partition of the
// shard, since nobody else could commit.
func (k *carrying) restore(p *partition, pos checkpoint.Position) {
	if c := pos.Carry; c != nil && (!k.restored || c.Closed > k.closed) {
		k.table, k.closed, k.restored, k.chain, k.rewrite = c.Table, c.Closed, true, c.Chain, c.Rewrite
	}
	if len(pos.Fields) > len(k.s.fields[p.Source]) {
		k.s.fields[p.Source] = pos.Fields
	}
}

// store adds a base or a delta. A commit without results changes nothing, though an aborted one before it
// may have.
func (k *carrying) store(c *Commit, log state.Extent, now int64) {
	if !k.s.hasResults {
		k.table.Discard()
	}
	var link state.Link
	switch k.next = k.chain; {
	case k.rewrite || k.table.Changed() && k.chain.WantsBase(log, now):
		k.next, link = state.Begin(k.table.Base(), log, now)
	case k.table.Changed():
		k.next, link = k.chain.Extend(k.table.Delta())
	default:
		return
	}
	c.State = append(c.State, link)
}

func (k *carrying) section(*partition, int64) (checkpoint.Section, string) {
	return checkpoint.SectionCarry, checkpoint.CarrySection(k.s.plan.CarryMark, k.next.Pointer)
}

// waiting adds the results of windows without records. Their number is an upper bound.
func (k *carrying) waiting() (results, states int) {
	s := k.s
	results, states = k.clock.waiting()
	if !s.plan.Spec.Window.Empty || s.committedThrough == stream.None || s.committableThrough() == s.committedThrough {
		return results, states
	}
	if start := s.plan.Undecided(s.committedThrough); s.plan.Lasts(k.table.Newest(), start) {
		windows := min(uint64(s.committableThrough()-s.committedThrough)/uint64(s.plan.FirstEnd(start)-start), uint64(s.plan.MaxResults))
		results = max(results, int(max(windows, 1))*max(len(k.table.Series()), 1))
	}
	return results, states
}

func (k *carrying) emit(e windows.Emission, most int) ([]stream.Result, int64, bool) {
	k.table.Discard()
	e.Carry = k.table
	return k.clock.emit(e, most)
}

// forget also keeps what the commit has changed in the carry.
func (k *carrying) forget() {
	k.clock.forget()
	k.table.Keep()
	k.chain, k.closed, k.rewrite = k.next, k.s.committedThrough, false
	k.expire(k.s.plan.MaxGap / 4)
}

// expire drops the series that no window needs any more. slack saves doing so for each window.
func (k *carrying) expire(slack int64) {
	if s := k.s; s.committedThrough != stream.None {
		if start := s.plan.Undecided(s.committedThrough); start > stream.None+s.plan.MaxGap {
			k.table.Expire(start-s.plan.MaxGap, slack)
		}
	}
}

// longestSilence bounds how far C follows the clock, so that times do not overflow.
const longestSilence = int64(100 * 365 * 24 * 3600e9)

// lastEnd lets C follow the clock while all partitions are silent, as long as groups are known. Under
// --until-end, results end with the last window that has a record.
func (k *carrying) lastEnd(p *partition) int64 {
	s, end := k.s, k.clock.lastEnd(p)
	if !s.plan.Spec.Window.Empty || p.stopAt != stream.None || p.largest == stream.None {
		return end
	}
	if last := s.plan.Lacking(p.largest + min(s.plan.MaxGap, longestSilence)); last > s.committedThrough {
		return max(end, last)
	}
	return end
}

// renew has all partitions commit a new base, before retention removes the old one.
func (k *carrying) renew(log state.Extent, now int64) {
	if k.rewrite || !k.chain.Aged(log, now) {
		return
	}
	k.rewrite = true
	for _, p := range k.s.partitions {
		p.lastCommit.own, p.lastCommit.metadata = false, ""
	}
}

func (k *carrying) carried(tight bool) (int64, int) {
	if tight {
		k.table.Discard()
		k.expire(0)
	}
	return k.table.Size(), len(k.table.Series())
}

// checkCarry renews what is old. It ends the pipeline if the series of its shards take more than
// max_samples: forgetting some would lose their increases.
func (w *Worker) checkCarry() error {
	if !w.plan.Carries {
		return nil
	}
	for _, t := range w.sorted {
		t.kind.renew(w.stateLog, w.now)
	}
	size, series := w.carried(false)
	if size > w.plan.MaxSamples {
		size, series = w.carried(true)
	}
	if size <= w.plan.MaxSamples {
		return nil
	}
	return stream.Stopf("the last samples of %d series take %d values, more than max_samples (%d, of 8 bytes each): raise max_samples, "+
		"or shorten max_gap, after which a silent series is forgotten", series, size, w.plan.MaxSamples)
}

// carried is how many values and series the carry of all shards has.
func (w *Worker) carried(tight bool) (size int64, series int) {
	for _, t := range w.sorted {
		values, n := t.kind.carried(tight)
		size, series = size+values, series+n
	}
	return size, series
}

// TooManyResets is windows.Store.TooManyResets of the first size, whose results come soonest.
func TooManyResets(w *Worker) string { return w.store.TooManyResets() }
