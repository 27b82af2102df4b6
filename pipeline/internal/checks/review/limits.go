package review

import (
	"time"

	"github.com/aggrun/aggrun/internal/finding"
	"github.com/aggrun/aggrun/internal/words"
	"github.com/aggrun/aggrun/spec"
)

// This file finds changes after which more records can be lost, or results can fail to come.

func (c *change) checkLimits() {
	old, next := c.base.Spec, c.next.Spec
	c.checkGrace(old.Window.Grace)
	c.checkOpenSessions()
	// Recent records show whether these two limits matter.
	untried := c.next.sample == nil || c.next.sample.Records() == 0
	for _, limit := range []struct {
		path        string
		tighter     bool
		serious     bool
		consequence string
	}{
		{"idle", next.Idle != 0 && (old.Idle == 0 || next.Idle < old.Idle), true, "records of a partition that was silent for this long can be late"},
		{"idle", next.Idle == 0 && old.Idle != 0, true, "one silent partition will hold back all results of its sink"},
		{"max_future", next.MaxFuture < old.MaxFuture, untried, "records that are further ahead of the clock become bad records"},
		{"max_groups", next.MaxGroups < old.MaxGroups && len(next.GroupBy)+len(next.Series) > 0, untried, "records of further groups become bad records"},
		{"on_error", next.OnError == spec.OnErrorFail && old.OnError != next.OnError, true, "one bad record will stop the pipeline"},
		{"on_error", next.OnError == spec.OnErrorSkip && old.OnError != next.OnError, true, "bad records will be kept nowhere"},
		{"late", next.Late == spec.LateDrop && old.Late != next.Late, true, "late records will be kept nowhere"},
	} {
		if !limit.tighter {
			continue
		}
		change := arrow(valuesOf(settingsOf(old))[limit.path], valuesOf(settingsOf(next))[limit.path])
		f := finding.New(finding.LimitTightened, "%s %s: %s", limit.path, change, limit.consequence)
		if !limit.serious {
			f.Severity = finding.Note
		}
		c.report(f, limit.path)
	}
}

func (c *change) checkGrace(old time.Duration) {
	if next := c.next.Spec.Window.Grace; next < old {
		c.report(finding.New(finding.LimitTightened, "grace %s: records that come more than %s after their window can be late", arrow(words.Duration(old), words.Duration(next)), words.Duration(next)), "window.grace")
	}
}
