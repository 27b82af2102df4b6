package planner

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/expression"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file precomputes expressions in the goroutines that decode. There are several of those, but only one that
// aggregates, and it would evaluate them again for unique and for each rollup. The values travel with their batch. A batch
// that has none, or has those of another plan, gives the same results, because Derive then evaluates everything itself.
//
// A derived field or a where is precomputed unless it reads a lookup table or the event time. The engine needs to know
// which rows of a table were found, and a backfill changes the times of the rows that it leaves out.

// precomputed says which expressions of a source are precomputed. The sizes of a plan share it.
type precomputed struct {
	instances []bool
	where     bool
}

// findPrecomputed returns nil if no expression is precomputed.
func (d *sourceCompiler) findPrecomputed() *precomputed {
	e := &precomputed{where: d.where != nil && d.needsOnlyRecord(d.where.checked)}
	for i, in := range d.instances {
		e.instances = append(e.instances, in.lookup == nil && !d.isOnlyTime(i) && d.needsOnlyRecord(in.checked))
	}
	if !e.where && !slices.Contains(e.instances, true) {
		return nil
	}
	return e
}

func (d *sourceCompiler) needsOnlyRecord(e *expression.Checked) bool {
	readsTable := false
	d.eachRead(e, func(r expression.Read) { readsTable = readsTable || d.inTable(r.Name) })
	return !readsTable && !d.readsTime(e)
}

// Values is memory for values that are precomputed.
type Values struct {
	numbers []float64
	texts   [][]byte
}

// Reset removes the values, and keeps the memory.
func (v *Values) Reset() {
	clear(v.texts)
	v.numbers = v.numbers[:0]
	v.texts = v.texts[:0]
}

// KeepTimeSteps saves the derived fields that Times has just evaluated, so that Precompute need not do it again. Their
// rows begin at from in the batch that is being decoded, and replace any that were saved from there on.
func (r *Deriver) KeepTimeSteps(from int) {
	s := r.source
	for step, i := range s.timeSteps {
		if s.precomputed == nil || !s.precomputed.instances[i] {
			continue
		}
		kept := &r.timeSteps[step]
		if in := &s.instances[i]; in.inTexts() {
			clear(kept.texts[from:])
			kept.texts = append(kept.texts[:from], r.In.Texts[in.slot]...)
		} else {
			kept.numbers = append(kept.numbers[:from], r.In.Numbers[in.slot]...)
		}
	}
	r.dropTexts()
}

// Precompute fills b.Precomputed, whose values it adds to memory. If the event time is derived, KeepTimeSteps must have seen
// every row of b.
func (r *Deriver) Precompute(b *stream.Batch, memory *Values) {
	s, rows := r.source, len(b.Offsets)
	if s.precomputed == nil || rows == 0 {
		return
	}
	firstNumber, firstText := len(memory.numbers), len(memory.texts)
	r.inputs(b)
	for i, isPrecomputed := range s.precomputed.instances {
		if !isPrecomputed {
			continue
		}
		if step := slices.Index(s.timeSteps, i); step >= 0 {
			r.takeColumn(i, r.timeSteps[step], rows)
		} else {
			r.derive(b, i)
		}
		if in := &s.instances[i]; in.inTexts() {
			memory.texts = append(memory.texts, r.In.Texts[in.slot]...)
		} else {
			memory.numbers = append(memory.numbers, r.In.Numbers[in.slot]...)
		}
	}
	if s.precomputed.where {
		memory.numbers = append(memory.numbers, r.Pass()...)
	}
	b.Precomputed = stream.Precomputed{Of: s.precomputed, Rows: rows, Numbers: memory.numbers[firstNumber:], Texts: memory.texts[firstText:]}
	r.dropTexts()
}

// dropTexts clears the strings that the Deriver has just evaluated. They point into records, whose memory an idle decoder
// must not keep alive.
func (r *Deriver) dropTexts() {
	for _, column := range r.In.Texts[r.source.Texts:] {
		clear(column)
	}
}

// takePrecomputed gives the Deriver the values of b.Precomputed, and reports whether b has any for this source.
func (r *Deriver) takePrecomputed(b *stream.Batch) bool {
	e := r.source.precomputed
	if e == nil || b.Precomputed.Of != e {
		return false
	}
	rest := Values{b.Precomputed.Numbers, b.Precomputed.Texts}
	for i, isPrecomputed := range e.instances {
		if isPrecomputed {
			rest = r.takeColumn(i, rest, b.Precomputed.Rows)
		}
	}
	if e.where {
		r.knownPasses = rest.numbers[:r.In.Rows]
	}
	return true
}

// takeColumn gives instance i the first column of its type in values, and returns what follows. A column has the given
// length, which is more than In.Rows if the engine has cut the batch.
func (r *Deriver) takeColumn(i int, values Values, length int) (rest Values) {
	in := &r.source.instances[i]
	if in.inTexts() {
		r.In.Texts[in.slot] = values.texts[:r.In.Rows]
		return Values{values.numbers, values.texts[length:]}
	}
	r.In.Numbers[in.slot] = values.numbers[:r.In.Rows]
	return Values{values.numbers[length:], values.texts}
}
