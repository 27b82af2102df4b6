package planner

import (
	"fmt"
	"strings"

	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/core/stream"
)

// This file words the advice for a topic that differs from the others of its source.

// HasOneTopic reports whether a source can match only one topic.
func (p *Plan) HasOneTopic(source int) bool { return p.Sources[source].oneTopic() }

// OwnEntry returns a clause that says how to read one topic of a source with other fields. It returns "" if the source
// has no other topics, if they share a sink, in which the fields of two sources would conflict, or if the pipeline can
// have only one source.
func (p *Plan) OwnEntry(source int) string {
	if p.HasOneTopic(source) || !strings.Contains(p.Spec.Sink.Topic, stream.Placeholder) || p.ByPartition() {
		return ""
	}
	clause := "move this topic to its own entry in sources, with the same settings but its own list of fields"
	if !specfields.IsSet(p.Spec, "sink.topic") { // A second source has another default.
		clause += fmt.Sprintf(", and make sure that the spec sets sink.topic to %q", p.Spec.Sink.Topic)
	}
	return clause
}
