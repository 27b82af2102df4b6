package status

import (
	"fmt"
	"time"

	"github.com/aggrun/aggrun/pipeline/internal/engine"
	"github.com/aggrun/aggrun/spec"
)

// Explain says in words why records are in no result, and what would help.
func Explain(why engine.Reason, l *engine.Loss, s *spec.Pipeline) (what, advice string) {
	switch why {
	case engine.Late:
		what = "records are late: their windows were written before they came"
		if l.Grace() == 0 {
			return what, "they are days older than the windows that are open: read them by another pipeline with a sink of its own"
		}
		grace := s.Window.Grace + time.Duration(l.Grace())
		if grace > time.Second {
			grace = (grace + time.Second - 1).Truncate(time.Second)
		}
		if l.Rows < 10 {
			return what, fmt.Sprintf("with window.grace: %v they would have been in time", grace)
		}
		return what, fmt.Sprintf("with window.grace: %v, 9 of 10 late records would have been in time", grace)
	case engine.Future:
		return "records are refused: their event time is ahead of the clock by more than max_future",
			"set the clocks of their producers, or raise max_future"
	case engine.Grouping:
		return "records are refused: there is no room for their group", fmt.Sprintf("raise max_groups (%d), or group by fewer values", s.MaxGroups)
	}
	return "records cannot be read", "on_error says what becomes of such records"
}
