package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/state"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// kind is what differs between kinds of windows. Each shard has its own. Watermarks, C, commits and
// ownership are the same for all kinds. A window ends where C has to be for it to close.
type kind interface {
	placing
	filling
	closing
	replaying
	storing
}

// placing puts rows in windows, and decides which are late.
type placing interface {
	// take applies the records of a batch, as far as that can be done now.
	take(p *partition, b *stream.Batch, now int64) error
	// holding reports whether C waits for records of p that were read before, and are not applied.
	holding(p *partition) bool
	// request adds what the next poll has to do for records that could not be applied.
	request(r Request) Request
	// applyRun applies the rows from i on that share a place, at least one. They lie before until, and
	// their times are at most limit. It returns the next row, and the largest of their times.
	applyRun(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (next int, largest int64, err error)
	// applyRecords applies rows [i, end) of a batch whose records have several rows.
	applyRecords(p *partition, b *stream.Batch, i, end int, limit int64, live bool) error
}

// filling is what shard.applyPlaced and shard.applyRecords need of panes.
type filling interface {
	// placeRecord lists the passing rows of a record with their panes, and counts those that have no open window.
	placeRecord(p *partition, b *stream.Batch, r *record, rows windows.Selection, limit int64, live bool)
	// groups is how many groups a pane has.
	groups(p *partition, pane int64) int
	// overflow and accumulate are as in windows.Store.
	overflow(p *partition, pane int64, rows []int32) (row int32, reason string)
	accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal
	// lateThrough is the time up to which a window of p's next record has to end for it to be late.
	lateThrough(p *partition) int64
}

// closing turns closed windows into results.
type closing interface {
	// closable is the largest C that the kind allows now, whatever the watermark.
	closable() int64
	// committable is the C of a commit that holds all closed windows.
	committable() int64
	// waiting estimates how many results wait for a commit, and how many group states it frees. results
	// is 0 if none waits.
	waiting() (results, states int)
	// emit lists the results that wait, as windows.Store.Emit does.
	emit(e windows.Emission, most int) (results []stream.Result, through int64, all bool)
	// forget drops what the committed C has decided.
	forget()
	// nextEnd is the end of the first window that has records of p and is not decided, or None.
	nextEnd(p *partition) int64
	// lastEnd is the end of the last window that holds records of p, or None.
	lastEnd(p *partition) int64
	// span is how much event time has to be held in any case, beside grace.
	span() int64
	// samples is as windows.Store.CountSamples.
	samples(low int64) (values int64, windows int)
}

// replaying lets the next owner of a partition rebuild its open windows.
type replaying interface {
	// restore prepares for the records of a partition that has just been assigned.
	restore(p *partition, pos checkpoint.Position)
	// drop releases what windows hold of a partition.
	drop(p *partition)
	// replayFrom is the first offset that the windows which end after closed need.
	replayFrom(p *partition, closed int64) int64
	// section is what the kind has to remember in a commit whose C is closed; "" if nothing.
	section(p *partition, closed int64) (id checkpoint.Section, data string)
}

// storing is for what a kind keeps in the state topic from one window to the next.
type storing interface {
	// store adds to a commit what it changes there. The results are listed by now.
	store(c *Commit, log state.Extent, now int64)
	// renew has what is stored written again, if retention would remove it.
	renew(log state.Extent, now int64)
	// carried is how many values and series are kept. If tight is set, it first drops all that no window needs.
	carried(tight bool) (size int64, series int)
}

// kinds are the kinds of windows. A spec has the first one that matches.
var kinds = []struct {
	matches func(planner.Opened) bool
	make    func(*shard) kind
}{
	{func(p planner.Opened) bool { return p.Spec.Window.Kind() == spec.KindSessions }, newSessions},
	{func(p planner.Opened) bool { return p.Spec.Window.Kind() == spec.KindSpans }, newSpanKind},
	{func(p planner.Opened) bool { return p.Carries }, newCarrying},
	{func(planner.Opened) bool { return true }, func(s *shard) kind { return clock{s} }},
}

func newKind(s *shard) kind {
	i := 0
	for !kinds[i].matches(s.plan) {
		i++
	}
	return kinds[i].make(s)
}
