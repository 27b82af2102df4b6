package openwindows

import (
	"fmt"
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file says what an edit of a lookup table does to open windows, series and revisions.

// editedTables returns the tables that may give other values now for records that have been read.
func (z size) editedTables() (tables []planner.UsedTable) {
	for _, pos := range z.positions {
		source, _ := z.SourceOf(pos.Topic)
		tables = append(tables, z.Sources[source].TablesOf(pos.EditedTables)...)
	}
	return tables
}

// editedShards returns the shards that have read records which an edit concerns.
func (z size) editedShards() map[string]bool {
	shards := map[string]bool{}
	for _, pos := range z.positions {
		if pos.EditedTables != nil && changes(pos) && pos.Takeover.OpenThrough != stream.None {
			shards[z.Shard(pos.Partition)] = true
		}
	}
	return shards
}

// differsIn reports whether a position takes over from a version that differs in one of some hashes.
func (z size) differsIn(hashes ...string) bool {
	isAsked := func(hash string) bool { return slices.Contains(hashes, hash) }
	return slices.ContainsFunc(z.positions, func(pos *checkpoint.Position) bool {
		return changes(pos) && slices.ContainsFunc(pos.Takeover.Changed, isAsked)
	})
}

// nameTables returns "the lookup table meter".
func nameTables(tables []planner.UsedTable) string {
	var names []string
	for _, t := range tables {
		names = append(names, t.Spec.Name)
	}
	names = sorted(names)
	return "the " + words.Noun(len(names), "lookup table") + " " + list(names)
}

// afterEdit returns what follows the text of a fate if a table was edited, and otherwise "".
func (z size) afterEdit(fate checkpoint.Outcome) (text string) {
	edited := z.editedTables()
	switch {
	case edited == nil:
		return ""
	case fate == checkpoint.Recomputed:
		text = ", so the edit of " + nameTables(edited) + " also applies to the records so far"
	case fate != checkpoint.OldTables:
		return ""
	default:
		text = z.lastSnapshots()
		if z.differsIn(specfields.HashMaxGroups, specfields.HashMaxFuture, specfields.HashSmallSample, specfields.HashWindow) {
			text += ". Records that the old limits rejected are still left out"
		}
	}
	if z.shortest == "" {
		return text
	}
	why := "which keep the old values if they are already written"
	if fate == checkpoint.OldTables {
		why = "in which the edit can apply from another time"
	}
	return fmt.Sprintf("%s. The results can differ from the sum of the %s windows, %s", text, z.shortest, why)
}

// lastSnapshots says from when on the new table applies in windows that continue. A worker saves no snapshot when it
// stops, so that can be hours before the deploy. The text continues a sentence that has named the last snapshot.
func (z size) lastSnapshots() string {
	var saved []int64 // clock times
	records := int64(0)
	for _, pos := range z.positions {
		if !changes(pos) || pos.Takeover.Outcome != checkpoint.OldTables {
			continue
		}
		records += pos.Offset - pos.Checkpoint.Replay
		if pos.Snapshot != nil {
			saved = append(saved, pos.Snapshot.Written)
		}
	}
	if saved == nil {
		return ". There is no snapshot yet, so the new table applies to all records that are read again"
	}
	first, last := slices.Min(saved), slices.Max(saved)
	text := ". That snapshot was saved at " + z.moment(first)
	if first != last {
		text = fmt.Sprintf(". Depending on the partition, that snapshot was saved between %s and %s", z.moment(first), z.moment(last))
	}
	if records == 0 {
		return text + ", and has all records that have been read"
	}
	return fmt.Sprintf("%s, so the new table also applies to about %s read since then", text, words.Plural(records, "record"))
}

// edits returns what an edit does to the whole pipeline. z is its first size.
func (z size) edits() []Cost {
	edited := z.editedTables()
	onlyTablesDiffer := z.differsIn(specfields.HashTables) && !z.differsIn(specfields.HashDerive)
	if edited == nil && onlyTablesDiffer {
		return []Cost{z.cost("", windows{}, "the edit of the lookup table changes nothing for the records that have been read")}
	}
	return OfEdits(z.Plan, edited)
}

// OfEdits returns what the edits of some tables do to the series and the revisions of a pipeline.
func OfEdits(plan *planner.Plan, edited []planner.UsedTable) (all []Cost) {
	z := size{Plan: plan}
	undated := slices.DeleteFunc(slices.Clone(edited), planner.UsedTable.IsDated)
	if len(undated) > 0 && z.Spec.Updates.Revise > 0 {
		all = append(all, z.cost(finding.TableEndsRevisions, windows{}, "the edit of %s ends the revisions of all windows that "+
			"were written before it or keep old values, even if it only adds keys. Their late records are dropped or become dead "+
			"letters. To keep revisions, add a column with the date from which each row applies, and name it in the lookup's "+
			"since setting", nameTables(undated)))
	}
	functions := z.CarriedFunctions()
	if !z.Carries || len(functions) == 0 {
		return all
	}
	var inWhere, inCounters []planner.UsedTable
	for _, t := range edited {
		if t.InWhere {
			inWhere = append(inWhere, t)
		}
		if t.InCounters {
			inCounters = append(inCounters, t)
		}
	}
	if inWhere != nil {
		all = append(all, z.cost(finding.TableShiftsSeries, windows{}, "the edit of %s can change which series pass where. "+
			"A series that is left out looks like a silent one to %s: within max_gap, its last value still holds, and its growth "+
			"counts when it returns. To avoid that, put the column into group_by instead, and select the results with having",
			nameTables(inWhere), list(functions)))
	}
	if inCounters != nil {
		all = append(all, z.cost(finding.TableShiftsSeries, windows{}, "the edit of %s can change a value inside increase, rate "+
			"or delta. %s", nameTables(inCounters), JumpAdvice))
	}
	return all
}

// backdated says if an edit of a dated table reaches windows that can still be revised at the clock time now.
func (z size) backdated(now int64) []Cost {
	if z.Spec.Updates.Revise == 0 {
		return nil
	}
	var tables []planner.UsedTable
	var revisable windows
	for _, pos := range z.positions {
		marks := pos.BackdatedTables
		if len(marks) == 0 {
			continue
		}
		source, _ := z.SourceOf(pos.Topic)
		tables = append(tables, z.Sources[source].TablesOf(marks)...)
		after := max(now-int64(z.Spec.Updates.Revise), pos.Checkpoint.Skipped, pos.Checkpoint.Basis().Since)
		revisable.add(z.Sink(pos.Topic), z.Pane(after), z.closedOf(pos))
	}
	return z.reachOfEdit(tables, revisable)
}

// OfBackdating says the same without a cluster, for a pipeline that has caught up with the clock time now. earliest is
// the event time from which the edit of some dated tables applies.
func OfBackdating(plan *planner.Plan, tables []planner.UsedTable, earliest, now int64) (all []Cost) {
	if plan.Spec.Updates.Revise == 0 {
		return nil
	}
	for _, p := range plan.Sizes() {
		z := size{Plan: p}
		after := max(now-int64(z.Spec.Updates.Revise), earliest)
		revisable := windows{closed: z.Pane(after), through: z.Pane(now - z.Grace)}
		all = append(all, z.reachOfEdit(tables, revisable)...)
	}
	return all
}

// reachOfEdit names the revisable windows that the edit of some tables can affect, if there are any.
func (z size) reachOfEdit(tables []planner.UsedTable, revisable windows) []Cost {
	if len(tables) == 0 || revisable.through <= revisable.closed {
		return nil
	}
	return []Cost{z.cost(finding.TableBackdated, revisable, "the edit of %s is backdated, and can affect %s, which can still "+
		"be revised. A revision applies the current rows to all records of a window, but only a late record starts one. "+
		"To apply the edit in any case, run aggrun audit, which prints the backfill for just the windows that change", nameTables(tables), z.name(revisable))}
}

// JumpAdvice explains what happens if a cell changes that is a part of a counter.
const JumpAdvice = "The whole reading of a series then jumps, and the jump counts as growth or as a reset. " +
	"If the column is a factor that rarely changes, put it into group_by, and apply it to the result of the function instead. " +
	planner.PriceAdvice
