package plan

import (
	"slices"
	"time"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/internal/specfields"
	"github.com/aggrun/aggrun/pipeline/startup/preflight"
	"github.com/aggrun/aggrun/spec"
)

// This file finds changes after which more records can be lost, or results can fail to come.

// limit is a way in which a field can become stricter.
type limit struct {
	path        string
	tighter     bool
	serious     bool
	consequence string
}

// limits must have every field whose effect is specfields.Limit.
func (c *change) limits() []limit {
	old, next := c.base.Spec, c.next.Spec
	// Recent records show whether max_future and max_groups matter.
	untried := c.next.sample == nil || c.next.sample.Records() == 0
	return []limit{
		{"idle", isLower(next.Idle, c.base.idleInForce()), true, "records of a partition that was silent for this long can be late"},
		{"idle", next.Idle == 0 && old.Idle != 0, true, "one silent partition will hold back all results of its sink"},
		{"max_future", next.MaxFuture < old.MaxFuture, untried, "records that are further ahead of the clock become bad records"},
		{"max_groups", next.MaxGroups < old.MaxGroups && len(next.GroupBy)+len(next.Without)+len(next.Series) > 0, untried,
			"records of groups beyond the limit become bad records"},
		{"max_samples", isLower(next.MaxSamples, old.MaxSamples) && preflight.KeepsSamples(c.next.Plan), true, "a shard will be paused if the pipeline has to keep more values"},
		{"max_replay", slices.ContainsFunc(c.next.sizes(), c.replaysLess), true, "a restart that has to read more records again will be refused"},
		{"on_error", next.OnError == spec.OnErrorFail, true, "one bad record will stop the pipeline"},
		{"on_error", next.OnError == spec.OnErrorSkip, true, "bad records will be dropped without a dead letter"},
		{"late", next.Late == spec.LateDrop, true, "late records will be dropped without a dead letter"},
	}
}

// isLower compares two limits for which 0 is none.
func isLower[N ~int64](next, old N) bool { return next != 0 && (old == 0 || next < old) }

// replaysLess reports whether a window size of the next version refuses a restart that the base would make.
func (c *change) replaysLess(size *version) bool {
	old := c.base.size(size.Spec.Window.Size)
	unlimited := old != nil && !old.Plan.LimitsReplay()
	return size.Plan.LimitsReplay() && (unlimited || size.Spec.MaxReplay < c.base.Spec.MaxReplay)
}

func (c *change) checkLimits() {
	c.checkGrace(c.base.graceInForce(c.base.Spec.Window), c.next.Spec.Window)
	for _, rollup := range c.next.sizes()[1:] { // A rollup can have a longer default than the pipeline's own window.
		if old := c.base.size(rollup.Spec.Window.Size); old != nil && !c.has(finding.LimitTightened) {
			c.checkGrace(c.base.graceInForce(old.Spec.Window), rollup.Spec.Window)
		}
	}
	c.checkOpenSessions()
	for _, l := range c.limits() {
		i := slices.IndexFunc(c.fields, func(f specfields.Change) bool { return f.Path == l.path })
		if i < 0 || !l.tighter {
			continue
		}
		f := finding.New(finding.LimitTightened, "The setting %s changes from %s to %s, so %s.",
			l.path, shown(c.fields[i].Old), shown(c.fields[i].New), l.consequence)
		if !l.serious {
			f.Severity = finding.Note
		}
		c.report(f, l.path)
	}
}

// graceInForce returns the grace period of one of the version's window sizes. A second stage has no use for the default.
func (v *version) graceInForce(w spec.Window) time.Duration {
	if v.followsAllSources() {
		return w.LeastGrace()
	}
	return w.Grace
}

// idleInForce is like graceInForce.
func (v *version) idleInForce() time.Duration {
	if v.followsAllSources() {
		return v.Spec.LeastIdle()
	}
	return v.Spec.Idle
}

// checkGrace reports if a window size of the next version has a shorter grace period than old.
func (c *change) checkGrace(old time.Duration, w spec.Window) {
	subject := "The grace period"
	if w.Size != c.next.Spec.Window.Size {
		subject += " of the rollup " + windowText(w)
	}
	if next := c.next.graceInForce(w); next < old && c.next.followsAllSources() {
		f := finding.New(finding.LimitTightened, "%s shrinks from %s to %s. The pipeline still waits for "+
			"its first stage, so this matters only if a partition of that stage gets old records after it was idle.",
			subject, words.Duration(old), words.Duration(next))
		c.report(as(finding.Note, f), "window.grace")
	} else if next < old {
		c.report(finding.New(finding.LimitTightened, "%s shrinks from %s to %s, so records that arrive "+
			"more than %[3]s after the end of their window can be late.",
			subject, words.Duration(old), words.Duration(next)), "window.grace")
	}
}
