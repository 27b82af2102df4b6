package cluster

import (
	"strings"

	"github.com/aggrun/aggrun/pipeline/core/planner"
	"github.com/aggrun/aggrun/pipeline/core/stream"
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

// SharesShard reports whether two results with the same id, which name these shards, are versions of one result.
//
// They are not if they come from two partitions of one topic, such as orders/0 and orders/3. Their key has then moved when
// the source got more partitions, and each has a part of the window. A result that names no shard covers all partitions, or
// is from a release before 0.5.0. One that names another topic is from before the spec was given another source.
func SharesShard(a, b string) bool {
	topicOfA, _, _ := strings.Cut(a, "/")
	topicOfB, _, _ := strings.Cut(b, "/")
	return a == b || topicOfA != topicOfB
}
