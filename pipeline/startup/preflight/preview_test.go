package preflight_test

import (
	"testing"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/verify/program"
)

func TestWhatAStartDoesToOpenWindows(t *testing.T) {
	play(t, "preview", func(s *scene) {
		s.minutes("t", 50, 40, 30)
		hourly := reading("t") + ", window: 1h"
		s.deploy(hourly, program.KeepOpen)
		if report := s.check("nothing has changed", hourly); len(report.Positions) != 1 || report.Positions[0].Topic != "t" {
			s.T.Errorf("the positions are %v", report.Positions)
		}
		changed := hourly + ", aggregates: {n: max(x)}"
		s.check("the records are read again", changed)
		s.DeleteBefore("t", 1)
		s.check("retention has removed a record", changed, finding.TakeoverRefused)
		s.with(accepting).check("that loss is accepted", changed, finding.RecordsMissing)
		ofOldTopic := committed("g.p", s.commitsOf("g.p"))
		s.MakeAnew("t")
		s.put("t", 0, xOne)
		s.with(ofOldTopic).check("the topic was recreated", hourly, finding.OffsetsUnusable)
		s.with(ofOldTopic, accepting).check("which is accepted", hourly, finding.RecordsMissing, finding.RecordsMissing)

	})
}
