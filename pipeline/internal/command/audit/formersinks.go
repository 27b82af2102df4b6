package audit

import (
	"context"
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// This file finds the rows that a renamed sink has left in a table, where they repeat the records of other rows. The sink
// is part of a row's id, so no later version replaces them.
//
// Say that the sink is renamed at noon, when the partial row of the day has 20. The new sink gives that day a final row with
// 40, so the table adds up to 60. The final rows of earlier days are right, until a backfill gives the new sink these days too.

// findFormerSinks notes the sinks from which the pipeline has exported to a table, and which no pipeline has any more.
func (s *size) findFormerSinks(ctx context.Context, t *storedTable) error {
	exported, err := s.tables.database.ExportedSinks(ctx, t.Table, t.Group)
	t.FormerSinks = slices.DeleteFunc(exported, func(sink string) bool {
		return slices.ContainsFunc(s.Loaded, func(size *planner.Plan) bool { return size.Writes(sink) })
	})
	return err
}

func (t *storedTable) isFormerSink(sink []byte) bool {
	return slices.Contains(t.FormerSinks, string(sink))
}

// groupInWindow is what a row has in common with its twin from another sink.
type groupInWindow struct {
	start, end int64
	group      string
}

func (c *comparison) groupOfRow() groupInWindow {
	var values [][]byte
	for _, name := range c.sink.target.Layout.Groups() {
		if i := c.sink.table.column(name); i >= 0 {
			values = append(values, c.row.Values[i])
		}
	}
	return groupInWindow{start: c.row.Start, end: c.row.End, group: fmt.Sprintf("%q", values)}
}

// judgeFormerRow judges a row of a former sink, once all results have been computed. If the pipeline has several sinks, a
// final row may be of a source topic that it no longer reads, and is then no twin of the other topics' rows.
func (s *size) judgeFormerRow(ctx context.Context, t *storedTable, found *row) error {
	c := s.rowAlone(t.Sinks[0], found)
	isClosed, _ := s.dry.Covers(c.Result)
	isStale := found.hasStatus(stream.Partial) && s.sizeOfRow(found) == s.plan.Plan
	hasTwin := t.claimed[c.groupOfRow()] && !planner.HasSeveralSinks(s.plan.Plan)
	if isClosed && (isStale || hasTwin) {
		return s.recordExtraRow(ctx, c)
	}
	return nil
}

// sizeOfRow returns the size of the pipeline that has the window of a row, or else its first size.
func (s *size) sizeOfRow(r *row) *planner.Plan {
	sizes := slices.DeleteFunc(slices.Clone(s.Loaded), func(size *planner.Plan) bool { return size.Spec.Name != s.plan.Spec.Name })
	i := slices.IndexFunc(sizes, func(size *planner.Plan) bool { return planner.Open(size).StartOf(r.End) == r.Start })
	return sizes[max(i, 0)]
}
