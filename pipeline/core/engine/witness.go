package engine

import (
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/core/windows"
)

// This file shows aggrun explain what the engine has decided about each row, which is one object of a record. A row is
// reported as counted only by the code that has accumulated it, so the report cannot disagree with the results.
//
// A live worker has no witness, and pays one comparison for each run of rows.

// Decision says what has become of a row.
type Decision uint8

// The decisions.
const (
	RowUnused    Decision = iota // It passes where and unique, but was refused, or has no open window.
	RowCounted                   // It was accumulated.
	RowDuplicate                 // unique has dropped it.
	RowFiltered                  // where has dropped it.
)

// Decided describes a batch that has been applied. Its memory is used again for the next batch.
type Decided struct {
	Batch   *stream.Batch
	Source  int              // the index of the batch's source in the plan
	Deriver *planner.Deriver // has the derived fields and lookup columns of the rows
	// Inputs has the numbers that are aggregated, by input and row. An entry is nil if the batch has none of that input.
	Inputs [][]float64
	// First is the first row that was applied. Earlier ones were read only for deduplication.
	First int
	// Decisions has an entry for each row of the batch.
	Decisions []Decision
}

// Witness watches a worker.
type Witness interface {
	// Watches reports whether a row counts by being in this span. Spans can overlap, and each decides for itself.
	Watches(*stream.Span) bool
	// See is called once for each applied batch that has rows. An error ends the step.
	See(*Decided) error
}

// witnessing is the state of a size that has a witness.
type witnessing struct {
	Witness
	decided Decided
}

// SetWitness gives a witness to the first window size of a worker, before its first step. All spans must be known from the
// beginning, as in a backfill, because the witness does not see records that are applied ahead of a waiting one (gate.go).
func (w *Worker) SetWitness(witness Witness) { w.firstSize().witness = &witnessing{Witness: witness} }

// applyWitnessed is applyRows for a size that has a witness.
func (s *shard) applyWitnessed(p *partition, b *stream.Batch, from int, now int64) error {
	decisions := slices.Grow(s.witness.decided.Decisions[:0], len(b.Offsets))[:len(b.Offsets)]
	passes := s.store.Passes(p.Source) // It is nil if all rows pass.
	for row := range decisions {
		decisions[row] = RowUnused
		if passes != nil && passes[row] != 1 {
			decisions[row] = RowFiltered
		}
	}
	for _, row := range b.DuplicatesIn(0, len(b.Offsets)) {
		decisions[row] = RowDuplicate
	}
	s.witness.decided = Decided{
		Batch:     b,
		Source:    p.Source,
		Deriver:   s.store.Deriver(p.Source),
		Inputs:    s.store.Inputs(p.Source),
		First:     from,
		Decisions: decisions,
	}
	if err := s.applyRows(p, b, from, now); err != nil {
		return err
	}
	return s.witness.See(&s.witness.decided)
}

// noteAccumulated marks rows as counted, apart from the refused ones. Both lists ascend.
func (w *witnessing) noteAccumulated(rows windows.Selection, refused []windows.Refusal) {
	for k := range rows.Length() {
		row := rows.At(k)
		if len(refused) > 0 && refused[0].Row == row {
			refused = refused[1:]
		} else {
			w.decided.Decisions[row] = RowCounted
		}
	}
}
