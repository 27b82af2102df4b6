package preflight_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
)

func TestChangeEventsWithASchema(t *testing.T) {
	play(t, "changes", func(s *scene) {
		envelope := avroRecord("Envelope", `before ["null",`+avroRecord("Value", "x int")+"]", `after ["null","Value"]`, "op string")
		const settings = "source: {topics: t, within: after}"
		s.avroTopic("t")
		s.put("t", time.Minute, "damaged")
		s.putAvro("t", "t-value", envelope, 0, 2, 2, 2, 'c')
		s.with(byBackfill).check("the table only grows", settings)
		s.putAvro("t", "t-value", envelope, 2, 2, 2, 4, 2, 'u')
		s.with(byBackfill).check("a row was updated", settings, finding.ChangesSummed)
	})
}
