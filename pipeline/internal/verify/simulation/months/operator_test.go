package months

import (
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file has the operator, who starts the worker and follows the advice that it gives.

// flags are those of a start. They are given until the worker has committed.
type flags struct{ accept, keep bool }

func (f flags) maySkip() bool { return f.accept }

type operator struct {
	*broker
	plans     plans
	wanted    *deployment
	committed *deployment // the last version that has committed
	flags     flags
	running   *process // nil: none
	down      int64    // until when no worker is started

	settled int64 // when a worker last had saved and committed everything
	unsaved int64 // records that came after it may be in no snapshot: all, while windows are computed again
	causes  causes
	deeds   int // since then
}

// ways are the ways on that a Stop can name.
var ways = map[string]func(*operator) error{
	"--accept-offsets":     func(o *operator) error { o.flags.accept = true; return nil },
	"--keep-open-windows":  func(o *operator) error { o.flags.keep = true; return nil },
	"keep the old version": func(o *operator) error { return o.deploy(o.committed.version) },
}

var advice = regexp.MustCompile(`--[a-z-]+|keep the old version`)

// deploy stops the worker, and makes a version the one that is started next.
func (o *operator) deploy(v version) error {
	plan, err := o.plans.of(v)
	if o.wanted != nil {
		o.causes |= o.wanted.causes(v)
	}
	o.note("deploys %+v", v)
	o.wanted, o.running = &deployment{version: v, plan: plan, outputs: v.outputs()}, nil
	return err
}

// start starts the worker. One piece of advice has to be enough for each thing that has happened.
func (o *operator) start() error {
	for followed := 0; ; followed++ {
		err := o.launch()
		stop, refused := errors.AsType[*stream.Stop](err)
		switch {
		case !refused:
			return err
		case !o.causes.mayStop():
			return fmt.Errorf("a start is refused without a cause: %w", stop)
		case followed >= o.deeds:
			return fmt.Errorf("the advice was followed (%+v), and the start is refused: %w", o.flags, stop)
		}
		if err := o.follow(stop); err != nil {
			return err
		}
	}
}

func (o *operator) follow(stop *stream.Stop) error {
	named := advice.FindAllString(stop.Msg, -1)
	if len(named) == 0 || slices.ContainsFunc(named, func(way string) bool { return ways[way] == nil }) {
		return fmt.Errorf("the operator cannot follow this: %w", stop)
	}
	way := named[o.IntN(len(named))]
	o.note("is refused: %s", stop.Msg)
	o.count("advice: " + way)
	return ways[way](o)
}

func (o *operator) launch() error {
	p := o.newProcess(o.wanted, checkpoint.Origin{
		Start: o.wanted.plan.Spec.Start, Now: o.now, AcceptOffsets: o.flags.accept, KeepOpen: o.flags.keep,
		Retention: func(string) int64 { return o.retention },
	})
	if o.deeds > 0 && o.oneIn(4) {
		if err := p.check(); err != nil {
			return err
		}
	}
	positions, err := p.assign()
	if err != nil {
		return err
	}
	o.running = p
	o.judge.deployed(o.wanted)
	return o.read(positions)
}

// read is what the operator learns from the log of a start.
func (o *operator) read(positions []checkpoint.Position) error {
	for i := range positions {
		for size, pos := range positions[i].Sizes() {
			if o.verbose {
				o.note("%s of %v: %s", sinks[size], pos.Partition, describe(pos, o.logs[pos.Partition]))
			}
			if err := o.justify(size, pos); err != nil {
				return fmt.Errorf("%s of %v: without a cause (%05b) or the flag (%+v), %w", sinks[size], pos.Partition, o.causes, o.flags, err)
			}
			o.judge.hear(size, pos)
			if pos.Takeover != nil && pos.Takeover.Fate == checkpoint.Recomputed {
				o.unsaved = 0
			}
		}
	}
	return nil
}

func describe(pos *checkpoint.Position, l *log) string {
	s := fmt.Sprintf("log %d to %d, offset %d, replay from %d, snapshot %t %q, committed-through %s, skipped to %s, lacks %v, baselines %q",
		l.start, len(l.records), pos.Offset, pos.Checkpoint.Replay, pos.Snapshot != nil, pos.NoSnapshot, moment(pos.Checkpoint.Closed), moment(skipped(pos)), pos.Lacks.Results, pos.Carry.Baselines)
	if t := pos.Takeover; t != nil {
		s += fmt.Sprintf(", changed %v, fate %d to %s", t.Changed, t.Fate, moment(t.OpenThrough))
	}
	return s
}

// work runs the worker until it has nothing left to do. If it is killed, it is mostly started again at once.
func (o *operator) work() error {
	for quiet, steps := 0, 0; quiet < 4; steps++ {
		if steps > 1000 {
			return errors.New("the worker never comes to rest")
		}
		if o.running == nil {
			if err := o.start(); err != nil {
				return err
			}
		}
		p := o.running
		o.now += 6 * second
		err := p.worker.Step()
		if quiet++; p.active || err != nil {
			quiet = 0
		}
		if p.hasCommitted {
			o.flags, o.committed = flags{}, p.deployment
		}
		for _, topic := range p.topics() {
			o.used[topic] = o.now
		}
		if errors.Is(err, errKilled) {
			o.count("a kill")
			if o.running = nil; o.oneIn(4) {
				return nil
			}
		} else if err != nil {
			return err
		}
	}
	o.settled, o.unsaved, o.causes, o.deeds = o.now, o.now, 0, 0
	return o.judge.audit(o.now - day)
}
