package records

import (
	"slices"
	"strings"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/stream"
	"github.com/aggrun/aggrun/pipeline/format"
)

// warnOfSeconds names the times of Kafka Connect and Debezium whose values the spec reads, each once. Other
// consumers see their ticks, so a spec may well divide by 1e6 what is in seconds already.
func (s *Serde) warnOfSeconds(t topicShard, schema *format.Schema) {
	var paths []string
	for _, c := range t.layouts[t.source].Columns {
		showsUnit := c.Form != stream.Time && c.Form != stream.Presence && c.Form != stream.Quantity
		if !showsUnit || c.Optional || !schema.IsConnectTime(strings.ReplaceAll(c.Path, stream.Every, "[0]")) {
			continue
		}
		if _, told := s.inSeconds.LoadOrStore(c.Path, true); !told {
			paths = append(paths, c.Path)
		}
	}
	if len(paths) > 0 {
		slices.Sort(paths)
		f := finding.New(finding.TimesInSeconds, "According to connect.name in its schema, topic %s has times in %s. "+
			"They are read in seconds, not in the unit that the records store.", t.name, fieldList(paths)).
			Do("If the spec expects days, milliseconds, microseconds or nanoseconds, change its factors and limits. " +
				"Otherwise no action is needed.")
		s.Problems.Mention(s.atSource(t.source, f).On(t.name).Keyed(paths).With("fields", paths))
	}
}
