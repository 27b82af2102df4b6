package engine

import (
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
	"github.com/aggrun/aggrun/spec"
)

// This file has the table of the kinds of windows, and the interface that they implement. To add a kind, write a file
// with a type that embeds clockKind and replaces the methods that differ, and add its row to the table.
//
// A shard is the set of partitions whose records are aggregated together. A row is one object of a record. A pane is a
// stretch of event time that no window boundary divides, and is identified by an event time. The windows that end at or
// before committed-through are final. Those that end after it and by closed-through, the watermark minus grace, are
// closed, and their results wait for a commit. A checkpoint is the metadata of a committed offset.
//
// The parameter timeLimit is the largest event time that max_future accepts. firstReading is false in a replay, which
// reads committed records again to rebuild the open windows, and does not count them. All times are in ns.

// kinds are the kinds of windows. A plan has the first one that matches.
var kinds = []struct {
	matches func(*planner.Plan) bool
	make    func(*shard) windowing
}{
	{ // Sessions, which end where their group pauses.
		matches: func(plan *planner.Plan) bool { return plan.Spec.Window.Kind() == spec.KindSessions },
		make:    newSessions,
	},
	{ // Spans, which the records of another topic declare.
		matches: func(plan *planner.Plan) bool { return plan.Spec.Window.Kind() == spec.KindSpans },
		make:    newSpanKind,
	},
	{ // Fixed windows that hand the last sample of each series on to the next window: the series state, or carry.
		matches: func(plan *planner.Plan) bool { return plan.Carries },
		make:    newCarrying,
	},
	{ // All other tumbling, hopping and calendar windows.
		matches: func(*planner.Plan) bool { return true },
		make:    func(s *shard) windowing { return windowing{kind: clockKind{s}} },
	},
}

// windowing is a shard's kind of windows, with the two parts that only some kinds have.
type windowing struct {
	kind   kind
	gate   *gate   // holds records back until their spans are known; nil for other kinds
	keeper *keeper // holds the series state, which outlives its window; nil for kinds without it
}

// newWindowing returns the kind of windows for a shard's plan. The last row of the table matches every plan.
func newWindowing(s *shard) windowing {
	i := 0
	for !kinds[i].matches(s.plan) {
		i++
	}
	return kinds[i].make(s)
}

// kind is what differs between the kinds of windows. Each shard has its own value. Watermarks, commits and the
// ownership of partitions are the same for all kinds.
//
// Here, the end of a window is the event time that closed-through has to reach for the window to close. For a session,
// that can be later than the end that its result shows.
type kind interface {
	placing
	filling
	closing
	replaying
}

// placing puts rows into windows, and decides which are late or refused. applyRun is for batches in which each record
// is one row. In the other batches, placeRecord and then applyRecord are called for each record.
type placing interface {
	// applyRun applies the row with the index from, and any following ones that go to the same place, such as one pane.
	// It stops before the index to, and before an event time beyond timeLimit. It returns the index of the next row, and
	// the largest event time of the rows that it has applied.
	applyRun(
		p *partition, b *stream.Batch, from, to int, timeLimit int64, firstReading bool,
	) (next int, largest int64, err error)

	// placeRecord gets the rows of a record that pass where and unique. It lists them with their panes in r.passing, and
	// counts those that have no open window in r.finalEnd.
	placeRecord(p *partition, b *stream.Batch, r *record, rows windows.Selection, timeLimit int64, firstReading bool)

	// applyRecord notes which rows of a placed record max_groups refuses, and accumulates those that count.
	applyRecord(p *partition, b *stream.Batch, r *record, firstReading bool)

	// lateThrough returns the event time up to which windows have closed for the partition's next record. It serves
	// only estimates, such as how much more grace a late record would have needed.
	lateThrough(p *partition) int64
}

// filling stores the rows of a pane. Only a kind that keeps them elsewhere than clockKind does, or that has to watch
// them, replaces these methods.
type filling interface {
	// groupCount returns how many groups have records of the partition in a pane.
	groupCount(p *partition, pane int64) int

	// overflow returns the first of some rows whose group max_groups would refuse in a pane, and the reason. The reason
	// is "" if there is room for all.
	overflow(p *partition, pane int64, rows []int32) (row int32, reason string)

	// accumulate adds rows to their groups in a pane, and returns those whose group is refused.
	accumulate(p *partition, b *stream.Batch, pane int64, rows windows.Selection) []windows.Refusal
}

// closing turns closed windows into results.
type closing interface {
	// committableThrough returns the event time that a commit with all closed windows would store as committed-through.
	committableThrough() int64

	// waiting estimates how many results wait for a commit, and how many group states that commit would free. results
	// is 0 if none waits.
	waiting() (results, states int)

	// emit lists the results that wait, and begins no further window once it has maxResults. A commit of these results
	// makes the windows final up to the event time through. If all is true, no closed window is left, and the caller
	// uses committableThrough instead. The windows stay as they are, because the commit may be aborted.
	emit(e windows.Emission, maxResults int) (results []stream.Result, through int64, all bool)

	// dropCommitted is called after a commit has succeeded, and drops what only the final windows needed.
	dropCommitted()

	// nextEnd returns the end of the first window that has records of the partition and is not final, or None.
	nextEnd(p *partition) int64

	// lastEnd returns the end of the last window that holds records of the partition, or None. Under window.empty, later
	// windows without records can count too, because they have results.
	lastEnd(p *partition) int64

	// reach returns the length of event time that open windows have to hold in any case, not counting grace.
	reach() int64

	// countSamples returns how many values count against max_samples in the panes that begin at or before the event
	// time watermark, and how many windows have such a pane. Only the windows that end after the event time through
	// count. Exact quantiles, counters and gauges keep such values.
	countSamples(watermark, through int64) (values int64, windowCount int)
}

// replaying lets the next owner of a partition rebuild its open windows.
type replaying interface {
	// restore prepares for the records of a partition that has just been assigned at the position pos.
	restore(p *partition, pos checkpoint.Position)

	// drop releases what the windows hold of a partition that leaves the shard.
	drop(p *partition)

	// replayFrom returns the first offset of the partition that the windows need which end after the event time through.
	replayFrom(p *partition, through int64) int64

	// section returns what the kind has to remember in the partition's checkpoint, for a commit that makes the windows
	// final up to the event time through. data is "" if there is nothing to remember.
	section(p *partition, through int64) (id checkpoint.Section, data string)
}
