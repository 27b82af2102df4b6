package audit

import (
	"context"
	"slices"
	"strconv"
	"strings"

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
	var group []byte
	for _, name := range c.sink.target.Layout.Groups() {
		if value := c.valueInRow(name); value != nil {
			group = strconv.AppendQuote(group, string(value))
		}
		group = append(group, ',')
	}
	return groupInWindow{start: c.row.Start, end: c.row.End, group: string(group)}
}

// valueInRow returns nil if the column of a field is null, or if the table has no such column.
func (c *comparison) valueInRow(field string) []byte {
	if i := c.sink.table.column(field); i >= 0 {
		return c.row.Values[i]
	}
	return nil
}

// noteEqualRow notes that the row of a computed result is right, and so can take the place of a former sink's row.
func (c *comparison) noteEqualRow() {
	if t := c.sink.table; c.row != nil && len(t.FormerSinks) > 0 {
		t.equalCounts[c.groupOfRow()] = c.Count
	}
}

// forgetMergedRows removes the entries of t.equalCounts for which several former sinks have a row. Each of these may be of
// another source topic, and nothing says which of them the new row includes.
func (s *size) forgetMergedRows(t *storedTable) error {
	if len(t.equalCounts) == 0 {
		return nil
	}
	seen := map[groupInWindow]bool{}
	for key := range t.rows {
		found, err := s.tables.get(t, key.unpack())
		if err != nil {
			return err
		}
		if !t.isFormerSink(found.Sink) {
			continue
		}
		group := s.rowAlone(t.Sinks[0], found).groupOfRow()
		if seen[group] {
			delete(t.equalCounts, group)
		}
		seen[group] = true
	}
	return nil
}

// judgeFormerRow judges a row of a former sink, once all results have been computed.
func (s *size) judgeFormerRow(ctx context.Context, t *storedTable, found *row) error {
	c := s.rowAlone(t.Sinks[0], found)
	isClosed, _ := s.dry.Covers(c.Result)
	if !isClosed || c.sink.hidden != nil {
		return nil
	}
	isPartial := found.hasStatus(stream.Partial)
	isStale := isPartial && s.sizeOfRow(found) == s.plan.Plan
	if !isStale && !s.hasTwin(c) {
		return nil
	}
	if !isPartial {
		t.deletesLastCopies = true
	}
	return s.recordExtraRow(ctx, c)
}

// hasTwin reports whether a right row of the present sink has the group and the window of a former sink's row, and at least
// as many records.
func (s *size) hasTwin(c *comparison) bool {
	if len(s.sinks) > 1 || s.mayBeOfDroppedTopic(string(c.row.Sink)) {
		return false
	}
	newCount, exists := c.sink.table.equalCounts[c.groupOfRow()]
	oldCount, err := strconv.ParseFloat(string(c.valueInRow("count")), 64)
	return exists && err == nil && float64(newCount) >= oldCount
}

// mayBeOfDroppedTopic reports whether the spec could give a former sink's name to another source topic. The sink may then
// not have been renamed at all, and its rows have the records of a topic that the pipeline no longer reads.
func (s *size) mayBeOfDroppedTopic(sink string) bool {
	if !planner.HasSeveralSinks(s.plan.Plan) {
		return false
	}
	template := s.plan.Spec.Sink.Topic
	if stream.Captures.MatchString(template) || strings.Count(template, stream.Placeholder) > 1 {
		return true
	}
	before, after, _ := strings.Cut(template, stream.Placeholder)
	return strings.HasPrefix(sink, before) && strings.HasSuffix(sink, after)
}

// sizeOfRow returns the size of the pipeline that has the window of a row, or else its first size.
func (s *size) sizeOfRow(r *row) *planner.Plan {
	sizes := slices.DeleteFunc(slices.Clone(s.Loaded), func(size *planner.Plan) bool { return size.Spec.Name != s.plan.Spec.Name })
	i := slices.IndexFunc(sizes, func(size *planner.Plan) bool { return planner.Open(size).StartOf(r.End) == r.Start })
	return sizes[max(i, 0)]
}
