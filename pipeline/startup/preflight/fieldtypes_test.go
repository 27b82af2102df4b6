package preflight_test

import (
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/world"
)

func TestNumbersThatChangedTheirType(t *testing.T) {
	play(t, "fieldtypes", func(s *scene) {
		number, text := avroRecord("r", "x int", "y int"), avroRecord("r", "x int", "y string")
		const all = "source: t, operations: sum"
		s.avroTopic("t", number, text)
		s.check("without records, the latest schema counts", all, finding.FieldTypeChanged)
		s.with(func(c *call) { c.Reload = true }).check("a reload does not ask", all)
		s.check("there are no operations", "source: t")
		s.putAvro("t", "t-value", number, 2, 2)
		s.putAvro("t", "t-value", text, 2, 0)
		s.check("the last record has a string", all, finding.FieldTypeChanged)
		s.putAvro("t", "t-value", number, 2, 2)
		s.check("the producer has gone back", all)

		s.wideTopic("wide", 2)
		first, second := s.Register(number, "wide"), s.Register(text, "wide")
		s.PutTexts("wide", 0, sceneTime.Add(-3*time.Minute), string(world.Framed(first, 2, 2)))
		s.PutTexts("wide", 1, sceneTime.Add(-2*time.Minute), string(world.Framed(second, 2, 0)))
		s.check("the latest partition has a string", "source: wide, operations: sum", finding.FieldTypeChanged)
		s.PutTexts("wide", 0, sceneTime.Add(-time.Minute), string(world.Framed(first, 2, 2)))
		s.check("the latest partition has a number", "source: wide, operations: sum")
	})
}
