package cluster

import (
	"github.com/aggrun/aggrun/pipeline/internal/core/planner"
	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Essential drops the parts of an id in which two versions of one result may differ. A backfill uses it to tell whether
// a result is missing, and an export to tell whether it is a new row.
func Essential(id stream.ResultID, hasGroups bool, plan *planner.Plan) stream.ResultID {
	// The key of a result without groups is the name of the source topic or the id of the pipeline, and may have changed.
	if !hasGroups {
		id.Key = ""
	}

	// A sink may have a result with the same end and another length: a session that began later, or a window of an
	// earlier size. A second result beside it would repeat its records. So the length counts only if the windows are
	// spans that may overlap. A span is a window that a record of another topic declares, and only spans that overlap
	// can share their end.
	spans := plan.Spec.Window.Spans
	if spans == nil || !spans.Overlap {
		id.Length = 0
	}
	return id
}
