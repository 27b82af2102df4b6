package preflight_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/format/records"
	"github.com/twmb/franz-go/pkg/kgo"
)

func TestShiftedTimes(t *testing.T) {
	play(t, "timezone", func(s *scene) {
		shifted := func(by time.Duration) string {
			return fmt.Sprintf(`{"x":1,"at":%d}`, sceneTime.Add(by-time.Minute).Unix())
		}
		f := s.with(byBackfill).check
		s.topic("t", shifted(-2*time.Hour), shifted(-2*time.Hour))
		s.topic("u", shifted(-2*time.Hour))
		f("only the first topic of a source is named", reading("[t, u]", "time: at"), finding.TimesShifted)
		s.topic("varying", shifted(-2*time.Hour), shifted(-3*time.Hour))
		f("the shifts differ", reading("varying", "time: at"))
		s.topic("mended", shifted(-2*time.Hour), shifted(0))
		f("one record has none", reading("mended", "time: at"))
		s.topic("results")
		s.produce(withHeader(&kgo.Record{Topic: "results", Timestamp: sceneTime.Add(-time.Minute), Value: []byte(shifted(-2 * time.Hour))}, records.HeaderWindowEnd, "1"))
		f("the timestamp of a result says nothing", reading("results", "time: at"))
	})
}
