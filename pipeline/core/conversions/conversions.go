// Package conversions finds the values that number, duration and epoch cannot read, and the integers that number rounds.
// It also counts the rows that a sum of fields leaves out because one of them is missing (operands.go).
//
//	batches -> Check.Look -> the first Case of each call -> Case.Finding
//
// A Check evaluates the expressions a second time, so it changes no result. `aggrun eval` and `aggrun plan` show it all
// of their records, and a worker shows it a batch now and then.
//
// A loss is reported only if it matters to a result or to the filter. With derive: {n: number(s)}, the string "12ms"
// matters to sum(n), but not to sum(n ?? 0), and not in a row that where leaves out for another reason. So a Check goes
// backwards from the results through the derived fields, and notes how each of them is needed in each row.
package conversions

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// Check looks at the batches of a plan. It must have one owner.
type Check struct {
	plan     *planner.Plan
	sources  map[int]*sourceCheck
	reported map[site]bool
	losses   []expression.Loss
	leftOut  map[missingAddend]int // rows
}

// site is a call in the spec, and a kind of loss.
type site struct {
	path, call string
	loss       expression.Loss
}

// New makes the check of a plan for some kinds of loss, or by default for all of them.
func New(plan *planner.Plan, losses ...expression.Loss) *Check {
	if losses == nil {
		losses = []expression.Loss{expression.Unread, expression.Rounded}
	}
	return &Check{plan: plan, sources: map[int]*sourceCheck{}, reported: map[site]bool{}, losses: losses, leftOut: map[missingAddend]int{}}
}

// Look returns the cases in a batch, unless an earlier one had the same call and the same kind of loss.
func (c *Check) Look(b *stream.Batch) (found []Case) {
	for _, each := range c.sourceOf(b).look(b, c.losses) {
		at := site{each.path, each.Call.String(), each.Loss}
		if !c.reported[at] {
			c.reported[at] = true
			each.plan = c.plan
			found = append(found, each)
		}
	}
	return found
}

func (c *Check) sourceOf(b *stream.Batch) *sourceCheck {
	source, _ := c.plan.SourceOf(b.Partition.Topic)
	if c.sources[source] == nil {
		c.sources[source] = newSourceCheck(c.plan, source)
	}
	return c.sources[source]
}

// sourceCheck looks at the batches of one source.
type sourceCheck struct {
	source   *planner.Source
	deriver  *planner.Deriver
	steps    []step // by planner.Plan.Computations
	converts bool   // one of the steps has a conversion
}

// step is a computation, and its input in the current batch.
type step struct {
	planner.Computation
	probe *expression.Probe // nil for a column of a lookup table
	in    *expression.Input
	ends  []int32 // if it has a Spread: for each row of the batch, the end of its elements' rows in the input
}

func newSourceCheck(plan *planner.Plan, index int) *sourceCheck {
	source := plan.Sources[index]
	c := &sourceCheck{source: source, deriver: source.NewDeriver()}
	for _, computation := range plan.Computations(source) {
		s := step{Computation: computation, in: &c.deriver.In}
		if s.Expr != nil {
			s.probe = s.Expr.NewProbe()
			c.converts = c.converts || s.probe.Converts()
		}
		c.steps = append(c.steps, s)
	}
	return c
}

// batchRow returns the row of the batch to which a row of the step's input belongs.
func (s *step) batchRow(row int) int {
	if s.Spread != nil {
		row, _ = slices.BinarySearch(s.ends, int32(row+1))
	}
	return row
}

// look returns the first case of each call and each kind of loss in a batch.
func (c *sourceCheck) look(b *stream.Batch, losses []expression.Loss) (found []Case) {
	if !c.converts || len(b.Offsets) == 0 {
		return nil
	}
	c.load(b)
	for _, loss := range losses {
		if !slices.ContainsFunc(c.steps, func(s step) bool { return s.probe != nil && s.probe.Has(loss) }) {
			continue
		}
		c.follow(loss, func(s step, own []expression.Need) {
			for _, lost := range s.probe.Losses(loss, own) {
				found = append(found, Case{LostValue: lost, Offset: b.Offsets[s.batchRow(lost.Row)], partition: b.Partition, path: s.Path})
			}
		})
	}
	return found
}

// load makes a batch the current one.
func (c *sourceCheck) load(b *stream.Batch) {
	c.deriver.Derive(b)
	for i := range c.steps {
		s := &c.steps[i]
		if s.Spread != nil {
			s.in, s.ends = windows.Elements(s.Spread, &c.deriver.In)
		}
		if s.probe != nil {
			s.probe.Load(s.in)
		}
	}
}

// follow goes backwards through the steps, and visits each expression with how a loss matters in each row of its input.
func (c *sourceCheck) follow(loss expression.Loss, visit func(s step, own []expression.Need)) {
	needs := c.directNeeds(loss)
	for i, s := range slices.Backward(c.steps) {
		own := make([]expression.Need, s.in.Rows)
		for row := range own {
			own[row] = needs[i][s.batchRow(row)]
			if s.Keys != nil && loss == expression.Rounded && own[row] == expression.Tolerated {
				own[row] = expression.Needed // A rounded key finds the wrong row, whatever becomes of its cells.
			}
		}
		handDown := func(r expression.Read, ofRead []expression.Need) {
			read := c.source.ComputationOf(r)
			if read < 0 {
				return
			}
			for inputRow, need := range ofRead {
				row := s.batchRow(inputRow)
				needs[read][row] = max(needs[read][row], need)
			}
		}
		for _, key := range s.Keys {
			handDown(key, own)
		}
		if s.probe == nil {
			continue
		}
		s.probe.EachRead(loss, own, handDown)
		visit(s, own)
	}
}

// directNeeds returns for each step, and each row of the current batch, how the filter and the results need its value.
func (c *sourceCheck) directNeeds(loss expression.Loss) [][]expression.Need {
	passes := c.deriver.Pass()
	needs := make([][]expression.Need, len(c.steps))
	for i, s := range c.steps {
		need := expression.Needed
		if loss == expression.Rounded && !s.TellsApart {
			need = expression.Tolerated // Statistics are doubles anyway, and have a warning of their own.
		}
		needs[i] = make([]expression.Need, c.deriver.In.Rows)
		for row := range needs[i] {
			if s.IsFilter || s.InResults && (passes == nil || passes[row] == 1) {
				needs[i][row] = need
			}
		}
	}
	return needs
}
