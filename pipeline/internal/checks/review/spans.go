package review

import (
	"cmp"
	"fmt"

	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/spec"
)

// spansText describes windows that another topic declares, with all that changes their results.
func spansText(s *spec.Spans) string {
	bound := func(t spec.TimeField) string {
		if t.Unit == spec.Seconds {
			return t.Field
		}
		return fmt.Sprintf("%s (%s)", t.Field, t.Unit)
	}
	text := fmt.Sprintf("from %s start %s end %s scale %s wait %s", s.Topic(), bound(s.Start), bound(s.End), s.Scale, words.Duration(s.Wait))
	add := func(given bool, name string, value any) {
		if given {
			text += fmt.Sprintf(" %s %v", name, value)
		}
	}
	add(len(s.Keep) > 0, "keep", sequence(s.Keep))
	add(s.Overlap, "overlap", true)
	add(s.From.Where != "", "where", s.From.Where)
	add(len(s.From.Derive) > 0, "derive", s.From.Derive)
	add(len(s.From.Map) > 0, "map", s.From.Map)
	add(s.From.Within != "", "within", s.From.Within)
	add(!s.From.NeedsRegistry(), "format", cmp.Or(s.From.Format, spec.FormatAvro))
	return text
}
