package audit

import (
	"context"
	"slices"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file finds the rows that a renamed sink has left in a table. The sink is part of a row's id, so no later version
// replaces them.
//
// Say that the sink is renamed at noon, when the partial row of the day has 20. The new sink gives that day a final row with
// 40, so the table adds up to 60, and the partial row is extra. A final row of the former sink cannot be checked. The new sink
// may have its records too, or they may be of a source topic that the pipeline no longer reads, and no column tells which.

// findFormerSinks notes the sinks from which the pipeline has exported to a table, and which no pipeline has any more.
func (s *size) findFormerSinks(ctx context.Context, t *storedTable) error {
	exported, err := s.tables.database.ExportedSinks(ctx, t.Table, t.Group)
	t.FormerSinks = slices.DeleteFunc(exported, func(sink string) bool {
		return slices.ContainsFunc(s.loaded, func(size *planner.Plan) bool { return size.Writes(sink) })
	})
	return err
}

func (t *storedTable) isFormerSink(sink []byte) bool {
	return slices.Contains(t.FormerSinks, string(sink))
}

// judgeFormerRow judges a row of a former sink. Sizes that share a table all read that row, and one of them reports it.
func (s *size) judgeFormerRow(ctx context.Context, t *storedTable, found *row) error {
	c := s.rowAlone(t.Sinks[0], found)
	isClosed, _ := s.dry.Covers(c.Result)
	if !isClosed || c.sink.hidden != nil || s.sizeOfRow(found) != s.plan {
		return nil
	}
	origin := "The row is from the sink " + string(found.Sink) + ", which the pipeline no longer has, so nothing replaces it."
	if found.hasStatus(stream.Partial) {
		return s.recordExtraRow(ctx, c, origin)
	}
	return s.record(ctx, c, unchecked(origin+" If a row of another sink has the same records, they count twice, so delete this "+
		"one. If it is the only row that has them, choose a later --from to leave it out."))
}

// sizeOfRow returns the size of the pipeline that has the window of a row, or else its first size.
func (s *size) sizeOfRow(r *row) *planner.Plan {
	sizes := slices.DeleteFunc(slices.Clone(s.loaded), func(size *planner.Plan) bool { return size.Spec.Name != s.plan.Spec.Name })
	i := slices.IndexFunc(sizes, func(size *planner.Plan) bool { return size.StartOf(r.End) == r.Start })
	return sizes[max(i, 0)]
}
