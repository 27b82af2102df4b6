package windows

import (
	"github.com/aggrun/aggrun/functions"
)

// samples is how many values exact quantiles keep in a group state.
func (c *groupState) samples() (n int64) {
	if c.folded == nil {
		return 0
	}
	for i := range c.folded.inputs {
		n += int64(c.folded.inputs[i].keptPerValue)*c.folded.inputs[i].count + c.folded.inputs[i].trackValues()
	}
	return n
}

// eachKeeper calls each for the accumulators that keep values of exact quantiles.
func (s *accumulatorSet) eachKeeper(each func(functions.Keeper)) {
	for i := range s.inputs {
		s := &s.inputs[i]
		if s.keptPerValue == 0 && !s.hasTrack {
			continue
		}
		for _, a := range s.accumulators {
			if k, ok := a.(functions.Keeper); ok {
				each(k)
			}
		}
	}
}

// measureRoom is how many values these accumulators have room for.
func (s *accumulatorSet) measureRoom() (n int64) {
	s.eachKeeper(func(k functions.Keeper) { n += int64(k.Room()) })
	return n
}

// limitRoom lets free accumulators keep room for a quarter of max_samples. The room that
// accumulators in open windows had when they were taken counts too. A quarter is enough in a
// backlog, where the windows of one commit keep less. Beyond it, all free accumulators give up
// their room, since those that have the most may be used least: a group that has many values in
// one window may have few in the next.
func (cs *Store) limitRoom() {
	if cs.retainedRoom <= cs.plan.MaxSamples/4 {
		return
	}
	for _, free := range cs.freeSets {
		for _, s := range free {
			if s.countedRoom > 0 {
				cs.retainedRoom -= s.countedRoom
				s.freeRoom()
			}
		}
	}
}

// freeRoom gives up the room of accumulators without values.
func (s *accumulatorSet) freeRoom() {
	s.countedRoom = 0
	s.eachKeeper(functions.Keeper.Free)
}

// SetBlocked says how much of what the store holds belongs to blocked shards. The bounds below leave
// it out: no commit can free it, and it does not grow.
func (cs *Store) SetBlocked(h Holding) { cs.blocked = h }

// The bounds on results and group states are made for up to this many inputs, with this many operations each.
const (
	usualInputs     = 50
	usualOperations = 5
)

// Weight is how many times the usual memory a result or a group state may take, since records are
// wide. It is at least 1.
func (cs *Store) Weight() int { return cs.weight }

// updateWeight follows the width of a batch that was evaluated. A result has the fields of all sources.
func (cs *Store) updateWeight(r *program) {
	if r.width <= r.widest {
		return
	}
	r.widest = r.width
	inputs := len(cs.plan.Inputs)
	for _, r := range cs.programs {
		inputs += max(r.widest-len(cs.plan.Inputs), 0)
	}
	cs.weight = max(inputs*max(len(cs.plan.Operations), usualOperations)/(usualInputs*usualOperations), 1)
}

// MostResults is about how many results one commit takes.
func (cs *Store) MostResults() int { return max(cs.plan.MaxResults/cs.weight, 1) }

// fullStates counts the held group states by their memory. One with accumulators counts as 1, and one
// with few records as their share of mostFew.
func (cs *Store) fullStates() int { return cs.Held - cs.fewStates + cs.fewRecordCount/maxFewRecords }

// Share is the part of full that this many of the held group states have on average, by their weight.
func (cs *Store) Share(states int) int {
	return int(float64(states*cs.weight) * float64(cs.fullStates()) / float64(max(cs.Held, 1)))
}

// load is what the bound of group states applies to.
func (cs *Store) load() int { return (cs.fullStates() - cs.blocked.Cells) * cs.weight }

// Crowded reports whether open windows hold twice the bound or more, of group states or of the
// values of exact quantiles. The bound of the latter is a quarter of max_samples.
func (cs *Store) Crowded() bool {
	return cs.load()/2 >= cs.plan.Cells || cs.Overfull()
}

// Overfull reports whether the values of exact quantiles alone make open windows crowded. It
// makes commits urgent, too.
func (cs *Store) Overfull() bool { return cs.unblockedValues() > cs.plan.MaxSamples/2 }

// Full reports whether these values are more than max_samples.
func (cs *Store) Full() bool { return cs.unblockedValues() > cs.plan.MaxSamples }

func (cs *Store) unblockedValues() int64 { return cs.Samples - cs.blocked.Values }

// Roomy reports whether open windows hold no more than half the bounds.
func (cs *Store) Roomy() bool {
	return cs.load() <= cs.plan.Cells/2 && cs.unblockedValues() <= cs.plan.MaxSamples/8
}

// Holding is what open windows hold.
type Holding struct {
	Cells  int   // group states, as full counts them
	Values int64 // values that exact quantiles keep
}

// Holds is what the open panes of one partition hold.
func (p *Panes) Holds() (h Holding) {
	few := 0
	for _, pn := range p.open {
		for _, c := range pn.states {
			if c.folded == nil {
				few += int(c.count)
				continue
			}
			h.Cells++
			h.Values += c.samples()
		}
	}
	h.Cells += few / maxFewRecords
	return h
}
