package engine

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file has the table of the kinds of windows. To add one, write a file with a type that embeds clock and
// replaces what differs, and add its row here.

// kinds are the kinds of windows. A spec has the first one that matches.
var kinds = []struct {
	matches func(planner.Opened) bool
	make    func(*shard) windowing
}{
	{func(p planner.Opened) bool { return p.Spec.Window.Kind() == spec.KindSessions }, newSessions},
	{func(p planner.Opened) bool { return p.Spec.Window.Kind() == spec.KindSpans }, newSpanKind},
	{func(p planner.Opened) bool { return p.Carries }, newCarrying},
	{func(planner.Opened) bool { return true }, func(s *shard) windowing { return windowing{kind: clock{s}} }},
}

// windowing is the kind of a shard, with the two parts that only some kinds have.
type windowing struct {
	kind   kind
	gate   *gate   // nil unless records have to wait for their spans
	keeper *keeper // nil unless state outlives its window
}

func newWindowing(s *shard) windowing {
	i := 0
	for !kinds[i].matches(s.plan) {
		i++
	}
	return kinds[i].make(s)
}

// kind is what differs between kinds of windows. Each shard has its own. Watermarks, commits and
// ownership are the same for all kinds. A window ends where closed-through has to be for it to close.
type kind interface {
	placing
	filling
	closing
	replaying
}

// placing puts rows in windows, and decides which are late or refused.
type placing interface {
	// applyRun applies the rows from i on that share a place, at least one. They lie before until, and
	// their times are at most limit. It returns the next row, and the largest of their times.
	applyRun(p *partition, b *stream.Batch, i, until int, limit int64, live bool) (next int, largest int64, err error)
	// placeRecord lists the passing rows of a record with their panes, and counts those that have no open window.
	placeRecord(p *partition, b *stream.Batch, r *record, rows windows.Selection, limit int64, live bool)
	// applyRecord notes which rows of a placed record max_groups refuses, and accumulates those that count.
	applyRecord(p *partition, b *stream.Batch, r *record, live bool)
	// lateThrough is the time up to which a window of p's next record has to end for it to be late.
	lateThrough(p *partition) int64
}

// filling is where clock puts the rows of a pane. Only a kind that keeps them elsewhere replaces it.
type filling interface {
	// groups is how many groups a pane has.
	groupCount(p *partition, pane int64) int
	// overflow and accumulate are as in windows.Store.
	overflow(p *partition, pane int64, rows []int32) (row int32, reason string)
	accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal
}

// closing turns closed windows into results.
type closing interface {
	// committable is the committing-through of a commit that holds all closed windows.
	committableThrough() int64
	// waiting estimates how many results wait for a commit, and how many group states it frees. results
	// is 0 if none waits.
	waiting() (results, states int)
	// emit lists the results that wait, as windows.Store.Emit does.
	emit(e windows.Emission, most int) (results []stream.Result, through int64, all bool)
	// forget drops what committed-through has decided.
	dropCommitted()
	// nextEnd is the end of the first window that has records of p and is not decided, or None.
	nextEnd(p *partition) int64
	// lastEnd is the end of the last window that holds records of p, or None.
	lastEnd(p *partition) int64
	// reach is how much event time has to be held in any case, beside grace.
	reach() int64
	// samples is as windows.Store.CountSamples.
	countSamples(low int64) (values int64, windows int)
}

// replaying lets the next owner of a partition rebuild its open windows.
type replaying interface {
	// restore prepares for the records of a partition that has just been assigned.
	restore(p *partition, pos checkpoint.Position)
	// drop releases what windows hold of a partition.
	drop(p *partition)
	// replayFrom is the first offset that the windows which end after closed need.
	replayFrom(p *partition, closed int64) int64
	// section is what the kind has to remember in a commit whose committing-through is closed; "" if nothing.
	section(p *partition, closed int64) (id checkpoint.Section, data string)
}
