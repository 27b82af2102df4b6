package table

import (
	"slices"
	"testing"

	"github.com/aggrun/aggrun/pipeline/core/planner"
)

// The core cannot import this package, so the planner has its own list of the names that it refuses.
func TestPlannerKnowsOwnColumns(t *testing.T) {
	var names []string
	for _, c := range Own() {
		names = append(names, c.Name)
	}
	if !slices.Equal(names, planner.ExportColumns()) {
		t.Errorf("the export has the columns %v, but the planner refuses %v", names, planner.ExportColumns())
	}
	for _, name := range planner.SystemColumns() {
		if !IsSystemColumn(name) {
			t.Errorf("the planner refuses %s, which the export does not take for a system column", name)
		}
	}
}
