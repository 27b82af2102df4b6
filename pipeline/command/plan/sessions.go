package plan

import (
	"slices"

	"github.com/aggrun/aggrun/internal/report/finding"
	"github.com/aggrun/aggrun/pipeline/core/checkpoint"
	"github.com/aggrun/aggrun/spec"
)

// This file has the findings that only sessions have.

// checkOpenSessions says what a change does to the sessions that are open during the deploy.
func (c *change) checkOpenSessions() {
	changed := c.nextFingerprint().Changed(c.base.Fingerprint)
	if c.base.Spec.Window.Kind() == spec.KindSessions && slices.ContainsFunc(changed, checkpoint.MovesSessions) {
		c.report(finding.New(finding.SessionsChanged, "This change can move the end of sessions that are open during "+
			"the deploy. Any part of such a session that now ends before the deploy will not be written."), "window")
	}
}
