package simulation

import (
	"errors"
	"fmt"

	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/engine"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// process runs the pipeline on one machine. When it dies, it is started again.
type process struct {
	thread
	w      *world
	number int
	life   life

	lives            int   // how often it was started
	version          int   // the spec that it runs: 0 or 1
	runsOlderRelease bool  // it runs a release without warnings (upgrade.go)
	loaded           int64 // when it loaded the spec, by its own clock
	thaw             int64 // when it stops being frozen
	fences           int64 // when it was last fenced
	origin           checkpoint.Origin
	s                *session
	alive            bool
	ended            bool
	finished         bool // it finished under --until-end
	survived         int  // the mishaps that had happened when it finished
	refused          bool // it ended because a sink refuses results
}

func (p *process) String() string { return fmt.Sprintf("process %d", p.number) }

// spawn starts a process at its time.
func (w *world) spawn(l life) {
	p := &process{w: w, number: len(w.processes), life: l, fences: stream.None}
	w.processes = append(w.processes, p)
	p.start(&w.clock, p.run)
	for _, t := range l.turns {
		if t.rough {
			w.at(t.at, func() {
				if p.s != nil && !w.over {
					p.kill()
				}
			})
		}
	}
}

// run starts the process again after each crash.
func (p *process) run() {
	defer func() {
		if r := recover(); r != nil && r != (crash{}) {
			panic(r)
		}
	}()
	p.sleep(max(0, p.life.start-p.w.now))
	for !p.w.over && !p.ended {
		p.lives++
		p.live()
		if !p.w.over && !p.ended {
			p.sleep(p.w.between(200*ms, 8*sec))
		}
	}
}

// live runs sessions until the process crashes or is done.
func (p *process) live() {
	p.alive = true
	p.version, p.loaded = p.life.version(p.w.now), p.w.now+p.life.skew
	p.runsOlderRelease = p.w.script.upgrade.isOlder(p.number, p.w.now)
	defer func() {
		p.alive = false
		if r := recover(); r == (crash{}) {
			p.die()
		} else if r != nil {
			panic(r)
		}
	}()
	if err := p.chooseStart(); err != nil {
		p.stop(err)
		return
	}
	if p.w.chance(30) {
		p.nap(p.w.between(0, 2*sec))
	}
	for !p.ended && !p.turns() {
		p.s = p.join()
		err := p.steps()
		p.s.close()
		p.w.logf("%s: ends: %v", p.s, err)
		p.s = nil
		p.take(err)
		if !p.ended {
			p.nap(p.w.between(100*ms, 2*sec))
		}
	}
}

func (p *process) die() {
	p.w.logf("%s: dies", p)
	if p.s != nil {
		p.s.dead = true
		p.s = nil
	}
	p.thaw = 0
}

// take decides, after a session, whether there is another one.
func (p *process) take(err error) {
	switch {
	case err == nil:
		p.ended = true
	case failedAtRecord(err):
	// The worker is started again, as a supervisor would do.
	case errors.As(err, new(*stream.Stop)):
		p.stop(err)
	case errors.Is(err, errFenced):
		p.ended = p.fences != stream.None && p.w.now-p.fences < 60*sec
		p.fences = p.w.now
	}
}

// stop ends the process with an error that somebody has to look at.
func (p *process) stop(err error) {
	p.ended = true
	p.w.stopped(p, err)
}

// steps runs a worker. It returns nil when the worker is done or leaves.
func (p *process) steps() error {
	s := p.s
	beside, attended := p.w.referee.(attendant)
	if attended {
		beside.begin(s)
	}
	s.worker = engine.NewWorker(s.plan, s, p.w.script.closeOpen)
	s.beginWaiting()
	for p.w.now < p.life.leave {
		if p.turns() {
			return errTurned
		}
		if err := s.worker.Step(); err != nil {
			p.w.noteError(err)
			if failedAtRecord(err) {
				s.checkFailure(err)
			}
			p.refused = s.gaveUp(err)
			return err
		}
		p.w.invariants.CheckWorker(s.worker)
		if s.unchecked {
			p.w.judge.stands(s, s.worker)
		}
		p.w.judge.account(s, s.worker.Totals())
		s.attendWaiting()
		if attended && beside.attend(s) {
			continue
		}
		if p.w.script.untilEnd && s.worker.Finished() && s.plan.Reached(p.origin, p.w.committed(), p.w.script.closeOpen) {
			p.w.reached[untilEnd]++
			p.finished = true
			p.survived = p.w.mishaps()
			return nil
		}
	}
	return nil
}

// chooseStart looks at the brokers before the first session, as the command does. It finds
// where the logs end, and whether the group has ever committed.
func (p *process) chooseStart() error {
	for p.w.pending() {
		p.nap(200 * ms)
	}
	p.origin = checkpoint.Origin{Start: p.w.script.spec.Start, Now: p.w.now + p.life.skew, UntilEnd: p.w.script.untilEnd, Retention: p.w.script.snapshots.retention}
	p.w.began = min(p.w.began, p.origin.Now)
	fresh := len(p.w.group.offsets) == 0
	if p.w.script.loss != 0 {
		p.origin.Written = p.w.written()
		p.origin.FirstResults = p.w.firstResults(p.origin.Written)
	} else if fresh && p.w.judge.results > 0 {
		return &stream.Stop{Msg: "the offsets of the group are gone, and the sinks have results"}
	}
	if fresh {
		p.origin.Present = map[stream.Partition]bool{}
	}
	p.origin.Stops = map[stream.Partition]int64{}
	for _, src := range p.w.script.sources {
		if src.born > p.w.now {
			continue
		}
		if fresh {
			p.origin.Present[src.id] = true
		}
		p.origin.Stops[src.id] = src.stable(p.w.now)
	}
	return nil
}

// nap makes time pass, and more of it if the process is frozen.
func (p *process) nap(d int64) {
	p.sleep(d)
	for p.frozen() > 0 {
		p.sleep(p.frozen())
	}
}

// breathe is a nap that can be left out, since its events could as well come in the next
// nap. Where time has a grain, it is left out.
func (p *process) breathe(lo, hi int64) {
	if d := p.w.between(lo, hi); p.w.grain == 0 {
		p.nap(d)
	}
}

// frozen returns how long the process will still do nothing.
func (p *process) frozen() int64 { return max(0, p.thaw-p.w.now) }

// seize freezes the process for longer than the group waits, if a fault says so. Another
// process may take its name meanwhile.
func (p *process) seize() {
	switch {
	case p.armed(freeze):
	case p.armed(twin):
		p.double()
	default:
		return
	}
	p.thaw = p.w.now + p.w.timeouts.session + p.w.between(2*sec, 15*sec)
	p.nap(0)
}

// double makes another process take this one's name. Where every choice is tried, the
// other process only fences this one.
func (p *process) double() {
	l := p.life
	l.start, l.leave = p.w.now+p.w.between(sec, 8*sec), never
	if p.w.grain == 0 {
		p.w.spawn(l)
		return
	}
	p.w.post(l.start-p.w.now, note{what: "fence", holds: p.number}, func() { p.w.initProducer(p.transactionalID()) })
}

// transactionalID returns the process's name, if it keeps one, or else a new name for
// each start.
func (p *process) transactionalID() string {
	if p.life.named {
		return fmt.Sprintf("g.p.%s", p.life.instance)
	}
	return fmt.Sprintf("g.p.%d.%d", p.number, p.lives)
}
