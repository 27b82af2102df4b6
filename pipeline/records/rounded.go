package records

import (
	"math"
	"slices"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
)

// Results are doubles. This file says so once for each sink where that changes ids: a long beyond
// 2^53 comes out as a number that no record has.

// exactly are the operations whose result is one of the field's values.
var exactly = []string{"min", "max", "first", "last", "mode"}

// warnOfRounded looks at one result of a sink in each commit. Ids of one field are all alike.
func (s *Serde) warnOfRounded(sh *shard, r *stream.Result) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.Rounded && !sh.roundsAggregates {
		sh.roundsAggregates = true
		s.log.Warn("aggregates read numbers beyond 2^53, which are rounded if they are integers, since results are doubles: "+
			"subtract a constant first, as in range(at - 1798135200000000000), or group by ids", "sink", sh.sink)
	}
	if sh.rounds {
		return
	}
	var names []string
	for source, layout := range sh.layouts {
		if layout == nil {
			continue
		}
		for i, v := range r.Fields[source] {
			operations := len(s.plan.Operations)
			field := layout.Fields[i/operations]
			if math.Abs(v) >= 1<<53 && slices.Contains(exactly, s.plan.Operations[i%operations].Name) && s.isLong(sh, source, field.Path) {
				names = append(names, field.Name)
			}
		}
	}
	if names = slices.Compact(names); len(names) > 0 {
		sh.rounds = true
		s.log.Warn("these fields have whole numbers beyond 2^53, which results round, since they are doubles; group_by keeps them exact", "sink", sh.sink, "fields", names)
	}
}

// isLong reports whether a topic of the sink has a field of whole numbers at path.
func (s *Serde) isLong(sh *shard, source int, path string) bool {
	for _, t := range s.byTopic {
		if t.shard != sh || t.source != source || t.latest == nil {
			continue
		}
		if info, ok, err := t.latest.Field(path); err == nil && ok && slices.Contains(info.KeyTypes, stream.KeyInteger) {
			return true
		}
	}
	return false
}
