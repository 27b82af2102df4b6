package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/internal/report/words"
	"github.com/aggrun/aggrun/pipeline/internal/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file has the findings that only sessions have.

// lateRecords warns of recent records that are late however fast they are read.
func (v *version) lateRecords() []finding.Finding {
	s := v.sample
	if s.Late == 0 {
		return nil
	}
	f := finding.New(finding.LateRecords, "%d of the last %s would be late, by arriving more than window.grace (%s) "+
		"behind an earlier record of the same partition. Raise window.grace to include such records, unless a producer "+
		"has the wrong clock or time zone.",
		s.Late, words.Count(s.Records(), "record"), words.Duration(v.Spec.Window.Grace))
	if 100*s.Late < s.Records() {
		f.Severity = finding.Note
	}
	return []finding.Finding{f.At(v.Spec, "window.grace")}
}

// checkOpenSessions says what a change does to the sessions that are open during the deploy.
func (c *change) checkOpenSessions() {
	changed := c.nextFingerprint().Changed(c.base.Fingerprint)
	if c.base.Spec.Window.Kind() == spec.KindSessions && slices.ContainsFunc(changed, checkpoint.MovesSessions) {
		c.report(finding.New(finding.SessionsChanged, "This change can move the end of sessions that are open during "+
			"the deploy. Any part of such a session that now ends before the deploy will not be written."), "window")
	}
}
