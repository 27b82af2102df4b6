package simulation

import (
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/state"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/verify/allowance"
	"github.com/aggrun/aggrun/pipeline/verify/simulation/invariants"
)

// Outcome is the result of one schedule.
type Outcome struct {
	Seed       uint64
	Records    int
	Reached    Tally
	Violations []string
}

// world is one schedule while it is played.
type world struct {
	chooser
	clock
	script           *script
	timeouts         timeouts
	plan             *planner.Plan    // compiled from the script's spec
	scripts          [2]*script       // with its own spec, and with the one that is rolled out
	plans            [2]*planner.Plan // of these two scripts
	group            group
	producers        map[string]*producerID
	processes        []*process
	sessions         int
	faults           []fault
	holders          map[string]*session // the session that last received each shard
	state            state.Memory        // the state topic
	judge            *judge
	referee          referee
	invariants       *invariants.Monitor
	reached          Tally
	late             int            // late records
	leftOut          int            // results that having and top have to leave out of the commit that is being judged
	positions        map[string]int // of the groups that top keeps in the window that is being judged
	leftOutIsUnknown bool           // leftOut lacks a window whose values are not known (expiredchange.go)
	partial          int            // records that were late for some of their windows only
	began            int64          // when the first process started, by the processes' clocks
	tardy            int            // records late, wholly or for some windows, although silence had not closed the window
	idles            int            // how often committed-through rose because partitions were silent
	halted           bool           // the event that has to stop the pipeline has happened
	lostSnapshots    bool           // a topic was made anew while windows with snapshots had records of it
	inexactReplay    bool           // the schedule has ended because a checkpoint had no room for a schema id (schemas.go)
	beyondRepair     bool           // the schedule has ended because both a snapshot and its records are gone (snapshots.go)
	forgets          int32          // a schema id that the registry has lost
	anew             map[string]int // how often each topic was made anew
	past
	figures figures                // how many results were exact, and how many carried warnings
	allowed []*allowance.Allowance // each allowance that the judges have made
	over    bool
	kept    map[kept]answer // results, if they are to be compared; else nil
	trace   io.Writer
}

// kept identifies a result.
type kept struct {
	sink       string
	start, end int64
	group      string
}

// Run plays the schedule of a seed. If trace is not nil, it logs there what happens.
func Run(seed uint64, trace io.Writer) Outcome {
	w := newWorld(draw(seed), seed, trace)
	w.playAndReread(seed)
	return Outcome{Seed: seed, Records: w.script.records(), Reached: w.reached, Violations: w.judge.violations}
}

// playAndReread plays the schedule. If no result can depend on when its records were read, it then reads them again.
func (w *world) playAndReread(seed uint64) {
	w.kept = w.script.keeps()
	w.play()
	if w.kept != nil && len(w.judge.violations) == 0 && w.late == 0 && w.partial == 0 && w.idles == 0 {
		w.reread(seed)
	}
}

func newWorld(s *script, seed uint64, trace io.Writer) *world {
	w := makeWorld(s, s.plans(), trace)
	w.chooser = drawn{newDice(seed, 2), w}
	return w
}

// makeWorld makes a world without a chooser.
func makeWorld(s *script, plans [2]*planner.Plan, trace io.Writer) *world {
	w := &world{
		clock: clock{now: s.t0}, timeouts: usual, script: s, trace: trace, began: never,
		faults: slices.Clone(s.faults), producers: map[string]*producerID{}, holders: map[string]*session{}, anew: map[string]int{},
		past: newPast(), figures: newFigures(),
		plan: plans[0], plans: plans, scripts: [2]*script{s, s.rolledOut()},
	}
	w.group = group{w: w, offsets: map[stream.Partition]checkpoint.Committed{}, pending: map[stream.Partition]int{}}
	w.judge = newJudge(w)
	w.referee = w.judge
	w.invariants = invariants.NewMonitor(trace)
	return w
}

// play runs the schedule to its end.
func (w *world) play() {
	defer func() {
		if r := recover(); r != nil && r != (known{}) {
			w.judge.violate("panic: %v\n%s", r, debug.Stack())
		}
		w.over = true
		for _, p := range w.processes {
			p.end()
		}
		if err := w.invariants.Err(); err != nil {
			w.judge.violations = append(w.judge.violations, err.Error())
		}
	}()
	for _, l := range w.script.lives {
		w.spawn(l)
	}
	w.group.later()
	w.after(sec, w.watch)
	w.scheduleFaults()
	for !w.over && w.step() {
	}
}

// step runs the next event. It returns false when there is none.
func (w *world) step() bool {
	e, ok := w.next()
	if ok {
		w.now = e.at
		if !e.void() {
			e.do()
		}
	}
	return ok
}

// send sends the group a request. Where time has a grain, the request takes one grain. So
// what processes do at one time reaches the others only at the next.
func (w *world) send(n note, do func()) {
	if w.grain == 0 {
		do()
		return
	}
	w.post(w.grain, n, do)
}

// watch ends the schedule once everything is done, or reports a violation if it takes too
// long.
func (w *world) watch() {
	quiet := w.now > w.script.quiet
	switch {
	case w.script.untilEnd && !slices.ContainsFunc(w.processes, func(p *process) bool { return !p.ended }):
		for _, p := range w.processes {
			p.finished = p.finished && p.survived == w.mishaps() // a later one may have undone its work
		}
		for _, p := range w.processes {
			w.referee.finished(p)
		}
		w.over = true
	case !w.script.untilEnd && quiet && w.referee.drained() == "" && w.rests():
		w.over = true
	case w.now > max(w.script.quiet, w.referee.openEnd())+w.script.patience():
		w.judge.violate("V6: not done: %s", w.referee.drained())
		w.over = true
	default:
		w.after(sec, w.watch)
	}
}

// openEnd is the end of the last open window, plus the usual delay of records. Silence
// closes no window before this time.
func (j *judge) openEnd() int64 {
	at := none
	for _, l := range j.ledgers {
		at = max(at, max(l.openEnd(j.size()), j.emptyEnd(l))+l.usualDelay())
	}
	return at
}

// usualDelay returns the longest usual delay of the shard's partitions, as their commits state it.
func (l *shardModel) usualDelay() (delay int64) {
	for _, b := range l.books {
		delay = max(delay, b.delay)
	}
	return delay
}

// drained lists what is still to be done. It is "" when nothing is.
func (j *judge) drained() string {
	var left []string
	for _, l := range j.ledgers {
		j.s = l.script
		if j.w.now > j.w.script.quiet && j.w.script.denies(l.sink, j.w.now, j.w.now) {
			continue // the sink refuses results for ever
		}
		low := int64(never)
		for _, b := range l.books {
			low = min(low, b.largest)
			if !b.begun || b.done < int64(len(b.entries)) {
				left = append(left, fmt.Sprintf("%v at %d of %d", b.id, b.done, len(b.entries)))
			}
		}
		waits := j.s.spec.Idle == 0
		if len(l.windows) > 0 && (!waits || l.windows[0].start+j.size() <= j.less(low)) {
			left = append(left, fmt.Sprintf("%s: %d windows", l.sink, len(l.windows)))
		}
		if !waits && j.emptyEnd(l) > l.closed {
			left = append(left, l.sink+": windows without records")
		}
	}
	return strings.Join(left, ", ")
}

// finished checks a process that ended under --until-end. All records that were there
// when it started have to be read, and all windows that this closes have to be emitted.
func (j *judge) finished(p *process) {
	if !p.finished {
		return
	}
	all := !slices.ContainsFunc(j.w.processes, func(p *process) bool { return !p.finished })
	for _, l := range j.ledgers {
		high := none
		for _, b := range l.books {
			high = max(high, min(b.largest, j.w.began))
			stop, ok := p.origin.Stops[b.id]
			if !ok {
				continue
			}
			if b.done < stop {
				j.violate("%s ended with %v at %d, before %d", p, b.id, b.done, stop)
			}
		}
		if end := j.less(high); all && end != none && l.closed < j.s.pane(end) {
			j.violate("%s ended with %s at committed-through %s, below %s", p, l.sink, j.w.clockTime(l.closed), j.w.clockTime(j.s.pane(end)))
		}
	}
}

// account compares the worker's counts of its offsets with the judge's.
func (j *judge) account(s *session, totals map[stream.Partition]engine.Counts) {
	if !s.unchecked {
		return
	}
	s.unchecked = false
	for id, want := range s.totals {
		if r := j.s.repeating; r.alike(totals[id]) != r.alike(want) {
			j.violate("V3: %s: %v: counts %+v, should be %+v", s, id, totals[id], want)
		}
	}
}

func (w *world) logf(format string, args ...any) {
	if w.trace != nil {
		fmt.Fprintf(w.trace, "%10s  %s\n", w.clockTime(w.now), fmt.Sprintf(format, args...))
	}
}
