package records

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/pipeline/internal/core/stream"
	"github.com/aggrun/aggrun/pipeline/internal/format"
)

// warnOfSeconds names the times of Kafka Connect and Debezium whose values the spec reads, each once. Other
// consumers see their ticks, so a spec may well divide by 1e6 what is in seconds already.
func (s *Serde) warnOfSeconds(t topicShard, schema *format.Schema) {
	var paths []string
	for _, c := range t.layouts[t.source].Columns {
		if c.Form == stream.Time || c.Form == stream.Presence || c.Optional || !schema.IsConnectTime(strings.ReplaceAll(c.Path, stream.Every, "[0]")) {
			continue
		}
		if _, told := s.inSeconds.LoadOrStore(c.Path, true); !told {
			paths = append(paths, c.Path)
		}
	}
	if len(paths) > 0 {
		slices.Sort(paths)
		s.log.Warn("these fields are times by their connect.name, and are read in seconds", "topic", t.name, "fields", paths,
			"advice", "nothing, if the spec expects seconds; if it expects the days, ms, us or ns that the records hold, change its factors and limits")
	}
}
